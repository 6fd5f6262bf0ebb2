import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { endOf, startOf } from "../../../../../../core/model/cursor.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { rawBlock } from "../../../../../../server/devnet/simulated/methods.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { live } from "../../live.ts"
import { nodeAt, pollByPoll } from "./poll-by-poll.ts"

describe("the depth of the emitted blocks", () => {
  live(
    "is not reported unless a sink waits",
    Effect.gen(function* () {
      const { url } = yield* nodeAt(10)
      const { depths, reach } = yield* pollByPoll({ url })
      yield* reach(10)
      assert.isEmpty(depths)
    }),
  )

  live(
    "is reported before the first block, and only once",
    Effect.gen(function* () {
      const { url } = yield* nodeAt(10)
      const { depths, poll } = yield* pollByPoll({ url }, { waits: [3], resume: { cursor: startOf(11) } })
      yield* poll(3)
      assert.deepStrictEqual(depths, [{ latest: 10 }])
    }),
  )

  live(
    "does not grow when the network's confirmations are raised",
    Effect.gen(function* () {
      const { chain, url } = yield* nodeAt(10)
      const resume = { cursor: endOf(10), anchors: [{ primary: 10, hash: chain.head.hash }] }
      const { depths, poll } = yield* pollByPoll({ url, confirmations: 5 }, { waits: [3], resume })
      yield* poll(1)
      assert.deepStrictEqual(depths, [{ latest: 10 }])
    }),
  )

  live(
    "leaves out a finalized block of another fork",
    Effect.gen(function* () {
      const { node, url } = yield* nodeAt(10)
      const result = rawBlock(new SimulatedChain({ seed: "fork" }).mine(8).head, false)
      node.fault = (_, [tag]) => (tag === "finalized" ? { result } : undefined)
      const { depths, reach } = yield* pollByPoll({ url }, { waits: ["finalized"] })
      yield* reach(10)
      assert.deepStrictEqual(depths, [{ latest: 10 }])
    }),
  )

  live(
    "calls a tag unknown only after several polls have lacked it",
    Effect.gen(function* () {
      const { url } = yield* nodeAt(10)
      const { depths, poll } = yield* pollByPoll({ url }, { waits: ["finalized"] })
      yield* poll(10)
      assert.deepStrictEqual(depths, [{ latest: 10 }, { latest: 10, finalized: null }])
    }),
  )

  live(
    "does not grow with a fork that lacks them, while no new block is confirmed",
    Effect.gen(function* () {
      const { chain, url } = yield* nodeAt(10, 8)
      const { depths, reach, pollAfter } = yield* pollByPoll({ url, confirmations: "finalized" }, { waits: [5] })
      yield* reach(8)
      yield* pollAfter(
        () => chain.mine(1),
        () => chain.reorg(5, { length: 10 }),
      )
      assert.deepStrictEqual(depths, [{ latest: 10 }, { latest: 11 }])
    }),
  )

  live(
    "is not reported if a fork has replaced them during a catch-up",
    Effect.gen(function* () {
      const { chain, url } = yield* nodeAt(300)
      const onEmit = (block: number) => void (block === 100 && chain.reorg(210, { length: 210 }))
      const { driven, depths } = yield* pollByPoll({ url, confirmations: 200 }, { waits: [205], onEmit })
      yield* waitUntil("the fork is found", () => driven.outcome?._tag === "Invalidated")
      assert.isEmpty(depths)
    }),
  )

  for (const [when, confirmations, blocks] of [
    ["a new block has continued them", 2, 1],
    ["the last one is the head", 0, 0],
  ] as const)
    live(
      `costs no further header if ${when}`,
      Effect.gen(function* () {
        const { chain, node, url } = yield* nodeAt(10, 4)
        const options = { waits: ["finalized"] } as const
        const { driven, depths, reach, pollAfter } = yield* pollByPoll({ url, confirmations }, options)
        yield* reach(10 - confirmations)
        let askedAgain = 0
        node.fault = (method, [block]) => {
          if (method === "eth_getBlockByNumber" && Number(block) === driven.upTo) askedAgain++
          return undefined
        }
        yield* pollAfter(() => (chain.mine(blocks).finalized = 5))
        assert.deepStrictEqual(depths.at(-1), { latest: 10 + blocks, finalized: 5 })
        assert.strictEqual(askedAgain, 0)
      }),
    )
})
