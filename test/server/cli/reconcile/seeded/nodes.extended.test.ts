/* The runtime has lost its database, so only the nodes can tell a standing payment from an orphan. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  noLogs,
  prunedLogs,
  shortTransactionIndex,
} from "../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { internalErrors, nullResults } from "../../../../../server/devnet/simulated/faults/transport.ts"
import { casesOf, choices } from "../../../../support/seed.ts"
import { type Exchange, makeExchange } from "./exchange.ts"
import { HARMS, mineAgainUnseen } from "./harms.ts"
import { reconcile } from "./operator.ts"

const TROUBLES = {
  "serves another fork": ({ chain, nodes }) => {
    const canonical = chain.fork()
    chain.reorg(chain.head.number - 1, { length: chain.head.number + 1 })
    nodes[0]!.chain = chain.fork()
    chain.switchTo(canonical)
  },
  lags: ({ chain, nodes }) => (nodes[0]!.lag = chain.head.number - 2),
  fails: ({ nodes }) => nodes[0]!.misbehave(internalErrors()),
  "answers null": ({ nodes }) => nodes[0]!.misbehave(nullResults()),
  "has no logs": ({ nodes }) => nodes[0]!.misbehave(noLogs()),
  "finds no old transaction": ({ nodes }) => nodes[0]!.misbehave(shortTransactionIndex(1)),
  "has pruned its receipts": ({ nodes }) => nodes[0]!.misbehave(prunedLogs(1)),
} satisfies Record<string, (exchange: Exchange) => unknown>

/** After an edit of the monitor, each credit is judged by its receipt. */
const CASES = Object.entries(TROUBLES).flatMap(([name, begin]) =>
  [1, 3].map((count) => ({
    name,
    begin,
    count,
    isEdited: count === 1 || begin === TROUBLES["has pruned its receipts"],
  })),
)

describe("no standing payment is reverted if", () => {
  for (const one of casesOf(CASES.slice(3, 4), CASES.toSpliced(3, 1))) {
    it.live(`the first of ${one.count} nodes ${one.name}`, () =>
      Effect.gen(function* () {
        const exchange = yield* makeExchange(choices(CASES.indexOf(one)), one.count)
        const { server, calls } = exchange
        yield* exchange.traffic
        yield* mineAgainUnseen(exchange)
        yield* exchange.traffic
        if (one.isEdited) yield* exchange.whileStopped(exchange.editMonitor)
        // A running network would follow its only node to the other fork.
        yield* server.resources.pauseNetwork("eth")
        one.begin(exchange)
        calls.length = 0

        const { findings } = yield* Effect.orElseSucceed(reconcile(exchange), () => ({ findings: [] }))
        const matches = (yield* exchange.rows).map(({ match }) => match)
        yield* Effect.forEach(
          matches,
          (match) => Effect.ignore(server.actions.repair("credit", { matches: [match] })),
          { concurrency: "unbounded" },
        )
        yield* exchange.settled
        assert.deepStrictEqual(
          { calls, accused: findings.filter(({ kind }) => kind !== "undecided") },
          { calls: [], accused: [] },
        )
        yield* exchange.assertRight
      }),
    )
  }
})

describe("a ledger that lacks a payment is not clean if", () => {
  const hiding = CASES.filter(({ begin }) => begin === TROUBLES.lags || begin === TROUBLES["serves another fork"])
  for (const one of casesOf(hiding.slice(-1), hiding.slice(0, -1))) {
    it.live(`the first of ${one.count} nodes ${one.name}`, () =>
      Effect.gen(function* () {
        const exchange = yield* makeExchange(choices(CASES.indexOf(one)), one.count)
        exchange.chain.mine(10)
        yield* HARMS["a cancelled delivery"].plant(exchange, exchange.paymentTo())
        exchange.chain.mine(10)
        yield* exchange.settled
        yield* exchange.server.resources.pauseNetwork("eth")
        one.begin(exchange)
        const report = yield* Effect.orElseSucceed(reconcile(exchange), () => ({ clean: false }))
        assert.isFalse(report.clean, JSON.stringify(report))
      }),
    )
  }
})
