import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { noTimestamps, otherStatus, otherTimestamps } from "../../../server/devnet/simulated/faults/shapes.ts"
import { hiddenStateSyncs, neverRan, repeatedHashes } from "../../../server/devnet/simulated/faults/transactions.ts"
import { makeNodePool, scenario } from "./scenario.ts"
import { PAYMENTS, type Traffic, TRANSFERS } from "./traffic.ts"

const TIMED: Traffic = {
  ...TRANSFERS,
  expected: (block) => TRANSFERS.expected(block).map((value) => `${value} at ${block.timestamp}`),
  contentOf: (event) => `${event.args.value} at ${event.block.timestamp}`,
}

const WITH_STATUS: Traffic = {
  ...PAYMENTS,
  transactions: (block, fork) =>
    PAYMENTS.transactions!(block, fork).map((one, i) => ({ ...one, status: i === 0 ? "success" : "reverted" })),
  expected: ({ transactions }) => transactions.map(({ value, status }) => `${value} ${status}`),
  contentOf: ({ value, status }) => `${value} ${status}`,
}

const blocks = 70

scenario("a node that sends timestamps as numbers in nanoseconds", {
  blocks,
  traffic: TIMED,
  fault: () => otherTimestamps("number", 9),
})

scenario("a node that sends no timestamps", { blocks, fault: () => noTimestamps() })

scenario("a node that lists transactions that never ran, repeats hashes and sends status as a number", {
  blocks,
  traffic: WITH_STATUS,
  fault: () => [neverRan(), repeatedHashes(), otherStatus("number")],
})

describe("a node that has state-sync logs in receipts only", () => {
  it.live("has them delivered by the audit", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { blocks: 71, config: { audit: "receipts" } })
      pool.nodes[0]!.misbehave(hiddenStateSyncs())
      const runtime = yield* pool.start
      yield* pool.caughtUp(runtime)
      pool.reorganise(4, 8)
      yield* pool.caughtUp(runtime)
      const order = pool.held().map((match) => Number.parseInt(match))
      assert.isTrue(
        order.some((block, i) => block < (order[i - 1] ?? 0)),
        "some matches came late",
      )
    }),
  )
})
