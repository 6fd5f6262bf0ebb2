import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { onBlocks } from "../../../server/devnet/simulated/faults/answers.ts"
import { lacksBlock, nullRounds } from "../../../server/devnet/simulated/faults/heights.ts"
import { omitsLogs, zeroBlooms } from "../../../server/devnet/simulated/faults/logs.ts"
import { makeNodePool, playLifecycle, scenario } from "./scenario.ts"
import { PAYMENTS, type Traffic } from "./traffic.ts"

/** Single heights, the first one among them, and a gap that is longer than a range. */
const chain = { skips: (number: number) => number % 5 === 1 || (number > 17 && number < 44) }
const config = { max_block_range: 10 }

const BLOCKS: Traffic = {
  selector: { kind: "block" },
  expected: ({ isSkipped }) => (isSkipped ? [] : ["block"]),
  contentOf: () => "block",
}

scenario("a chain with gaps in its block numbers", { chain, config, fault: nullRounds })

for (const [what, traffic] of Object.entries({ transactions: PAYMENTS, blocks: BLOCKS }))
  it.live(`${what} are read across gaps`, () =>
    Effect.flatMap(makeNodePool(1, { chain, config, traffic, blocks: 80 }), playLifecycle),
  )

it.live("the audit reads across gaps", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(1, { chain, config: { ...config, audit: "receipts", confirmations: 4 } })
    pool.nodes[0]!.misbehave(nullRounds(), zeroBlooms(), omitsLogs(1, 0.3))
    yield* pool.caughtUp(yield* pool.start)
  }),
)

it.live("a reorg may empty a height or fill one", () =>
  Effect.gen(function* () {
    const skipped = new Set<number>()
    const pool = yield* makeNodePool(1, { blocks: 20, chain: { skips: (number) => skipped.has(number) } })
    const runtime = yield* pool.start
    yield* pool.caughtUp(runtime)
    const before = pool.held().length
    skipped.add(20)
    pool.reorganise(1, 1)
    yield* pool.caughtUp(runtime)
    assert.isBelow(pool.held().length, before)
    skipped.clear()
    pool.reorganise(2, 2)
    yield* pool.caughtUp(runtime)
    assert.strictEqual(pool.held().length, before)
  }),
)

scenario("a node that lacks a block which the chain has", {
  fault: () => lacksBlock(80),
  aloneStops: { before: 80, error: /does not have block 80/ },
})

scenario("a node whose next block names an unknown parent", {
  blocks: 40,
  fault: () => ({
    name: "wrong-parent",
    says: "names an unknown parent for block 33",
    answer: onBlocks((block) =>
      block["number"] === "0x21" ? { ...block, parentHash: `0x${"77".repeat(32)}` } : block,
    ),
  }),
  lineups: ["alone", "before a good node"],
  aloneStops: { before: 33, error: /block 33 (is not a child|does not follow block 32)/ },
})
