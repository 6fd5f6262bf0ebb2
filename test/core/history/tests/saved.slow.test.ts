import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { readTestFile } from "../../../../core/history/tests/file.ts"
import { assertMonitor, type Match, type MonitorTest, type Resources } from "../../../../core/index.ts"
import type { GateDefinition } from "../../../../core/model/policy.ts"
import { testFileText } from "../../../../server/cli/commands/backtest/test-file.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import * as bitcoin from "../../../plugins/sources/bitcoin-rpc/support.ts"
import * as solana from "../../../plugins/sources/solana-rpc/watch.ts"
import { extended, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { choices, seed } from "../../../support/seed.ts"
import { SOL, SolanaLedger, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { randomChain, SELECTORS } from "../backtest/every-selector.ts"
import { networkOf, sortItems, startNetwork, transfers } from "../backtest/support.ts"
import { failureOf } from "./support.ts"

type Gate = typeof GateDefinition.Encoded

const url = "env:NOT_SET"

const save = (resources: Resources["Service"], monitors: unknown, to: number) =>
  Effect.map(Stream.runCollect(resources.backtest(monitors, { from: 2, to }, { saveTest: true })), sortItems)

const throughFile = (path: string, test: MonitorTest) =>
  Effect.map(readTestFile(path, testFileText(path, [test])), ([read]) => read!.input as MonitorTest)

/** Each gate, and a change of the monitor that breaks it. */
const gatesOf = (
  amount: string,
  by: string | null,
  window: string,
): ReadonlyArray<readonly [gate: Gate | null, broken: object]> => {
  const changed = (gate: Gate, change: object) => [gate, { gate: { ...gate, ...change } }] as const
  const never = { predicate: `${amount} > 100` }
  return [
    [null, never],
    changed({ type: "threshold", count: 2, window: "1d", by }, { count: 3 }),
    [{ type: "max_once", window, by }, never],
    changed({ type: "sum", of: amount, above: 9, window: "1d", by }, { above: 9999 }),
    [{ type: "edge", repeat: "5m", by }, never],
    changed({ type: "absence", window, by }, { window: "9d" }),
  ]
}

const REASON =
  /^events\.\d+: expected (match|firing), but got none\. The (predicate is false: `|gate holds it: |absence )/

const checkAll = Effect.fnUntraced(function* (
  resources: Resources["Service"],
  network: { readonly id: string; readonly module: string; readonly config: object },
  selectors: typeof SELECTORS,
  { to, window }: { readonly to: number; readonly window: string },
) {
  // The first selector gets every gate, and the others two each, which change with the seed.
  const cases = Object.entries(selectors).flatMap(([name, [selector, amount, key]], n) =>
    gatesOf(amount, key, window)
      .filter((_, i) => n === 0 || i % 3 === (n + seed) % 3)
      .map(([gate, broken], i) => ({
        monitor: { id: `${name}-${i}`, network: network.id, selector, predicate: `${amount} >= 4`, gate },
        broken,
      })),
  )
  const { last, matches } = yield* save(
    resources,
    cases.map(({ monitor }) => monitor),
    to,
  )
  for (const [i, { monitor, broken }] of cases.entries()) {
    const { test, problem } = last.tests![i]!
    assert.isNull(problem, monitor.id)
    const read = yield* throughFile(i % 5 === 0 ? "saved.json" : "saved.yaml", test!)
    const found = matches.map(({ match }) => match).filter((match) => match.monitor === monitor.id)
    const sent = yield* Effect.promise(() => assertMonitor({ ...read, monitor, network }))
    assert.deepStrictEqual(sent.flatMap((one) => one.matches).map(essenceOf), found.map(essenceOf), monitor.id)
    if (seed === 1) assert.isNotEmpty(found, monitor.id)
    if (found.length === 0) continue
    assert.match(
      yield* Effect.promise(() => failureOf({ ...read, monitor: { ...monitor, ...broken }, network })),
      REASON,
      monitor.id,
    )
  }
})

/** Ids, and the blocks of absences, are made up in a test. */
const essenceOf = ({ event, alert, sum }: Match) => [
  event["kind"] === "absence" ? event["since"] : event,
  alert?.status,
  alert?.key,
  alert?.reminder,
  sum,
]

const AMOUNTS = [5, 9, 1, 2, 1, 1, 3, 1, 8, 7, 1, 1, 1, 1, 6, 2]

describe("a saved test gives the matches of its backtest, and fails readably once the monitor is broken", () => {
  it.live("for every selector and gate of evm-rpc", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(randomChain(choices(3100), 60))
      const values = Array.from({ length: 200 }, (_, i) => addressOf(2 + i))
      const { resources } = yield* startNetwork({ url: node.url }, { lists: [{ id: "wallets", values }] })
      const { codes: _, nonces: __, timed: ___, ...selectors } = SELECTORS
      const each = [1, 2].map((n) => ({ key: addressOf(n) }))
      const members = [
        { kind: "state", every: 9, window: "5m", each, reads: { x: { balance: "$key" } } },
        "reads.x",
        "key",
      ] as const
      const details = [{ ...transfers.selector, include: ["token"] }, "args.value", "args.to"] as const
      yield* checkAll(resources, networkOf({ url }), { ...selectors, members, details }, { to: 60, window: "20s" })
    }),
  )

  it.live("for those of bitcoin-rpc", () =>
    Effect.gen(function* () {
      const chain = extended(undefined, [], ...AMOUNTS.map((amount) => bitcoin.paying(amount)))
      const { resources } = yield* bitcoin.watch([yield* startBitcoinNode(chain)])
      const selectors = {
        output: [{ kind: "output", to: bitcoin.WATCHED }, "value", "to"],
        block: [{ kind: "block" }, "block.number % 10", null],
      } as const
      const network = { id: "btc", module: "bitcoin-rpc", config: { chain: "bitcoin", url } }
      yield* checkAll(resources, network, selectors, { to: chain.length - 1, window: "15m" })
    }),
  )

  it.live("for those of solana-rpc", () =>
    Effect.gen(function* () {
      const { alice, bob } = solana
      const ledger = new SolanaLedger()
      const mint = ledger.createMint("token", 2)
      const [own, other] = yield* Effect.forEach([alice, bob], (owner) =>
        Effect.promise(() => ledger.mintTo(mint, owner, 100n)),
      )
      for (const owner of [alice, bob]) ledger.setBalance(owner, SOL)
      ledger.mine()
      for (const amount of AMOUNTS.map(BigInt)) {
        ledger.send([transferSol(alice, bob, amount), transferTokens(mint, own!, alice, other!, amount)])
        ledger.mine()
      }
      const { config } = yield* solanaNode(ledger)
      const { resources } = yield* solana.watch(config, {})
      const selectors = {
        native: [{ kind: "native_balance", address: bob }, "value", "address"],
        token: [{ kind: "token_balance", owner: bob }, "value", "mint"],
        funds: [{ kind: "funds", owner: alice, mint: mint.address, account: own, window: "1h" }, "loss", null],
      } as const
      yield* checkAll(resources, { id: "sol", module: "solana-rpc", config }, selectors, {
        to: ledger.head,
        window: "3s",
      })
    }),
  )
})

describe("a saved test", () => {
  it.live("keeps a rare match among many events, and says where and why it ends", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(new SimulatedChain().mine(600, (block) => [transfer(1, 2, 3, block)]))
      const { resources } = yield* startNetwork({ url: node.url })
      const monitors = [
        ...["args.value == 590", "true", "9 / (args.value - 7) < 0"].map((predicate, i) => ({
          ...transfers,
          id: `m${i}`,
          predicate,
        })),
        { ...transfers, selector: { ...transfers.selector, address: addressOf(9) } },
      ]
      assert.deepStrictEqual(
        (yield* save(resources, monitors, 600)).last.tests!.map(({ test, problem }) => [test?.events.length, problem]),
        [
          [51, null],
          [500, "it ends in block 502, because a saved test has at most 500 events and 4 MiB"],
          [5, "it ends in block 7, because the monitor fails on an event there"],
          [undefined, "the selector selected nothing in these blocks"],
        ],
      )
    }),
  )

  it.live.each(["saved.yaml", "saved.json"])("keeps a chain's text as text in %s", (path) =>
    Effect.gen(function* () {
      const texts = ["", "null", "1e3", "007", "a ", "*a", "a\n- b: #c", "\u001b[2J\u009b\u202e\u{e0041}", "<<"]
      const test = { monitor: "m", events: texts.map((text) => ({ text, args: { [text]: [text] } })) }
      assert.deepStrictEqual(yield* throughFile(path, test), test)
      assert.match(testFileText(path, [test]), /^[\n -~]+$/)
    }),
  )
})
