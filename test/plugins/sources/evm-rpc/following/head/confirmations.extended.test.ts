import { assert, describe } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { inventedHead, pruned, standsStill } from "../../../../../../server/devnet/simulated/faults/chain.ts"
import { rawBlock } from "../../../../../../server/devnet/simulated/methods.ts"
import { type FaultHook, simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { makeSource, quick } from "../../driver.ts"
import { live } from "../../live.ts"
import { following } from "./following.ts"
import { nodeAt, pollByPoll } from "./poll-by-poll.ts"

/** Answers these tags with an invented block. */
const claiming = (block: number, ...tags: ReadonlyArray<string>): FaultHook => {
  const result = rawBlock(new SimulatedChain({ seed: "invented" }).mine(block).head, false)
  return (method, [tag]) => (method === "eth_getBlockByNumber" && tags.includes(tag) ? { result } : undefined)
}

const honest: FaultHook = () => undefined

const headOf = Effect.fnUntraced(function* (config: object) {
  const source = yield* makeSource({ ...quick, ...config })
  const { latest, confirmed } = yield* source.head!
  return { latest, confirmed }
})

describe("the confirmed head, where a scan may end,", () => {
  live(
    "is that of the preferred node if that lags",
    Effect.gen(function* () {
      const { chain, node, url } = yield* nodeAt(100)
      node.lag = 10
      const urls = [url, (yield* simulatedNode(chain)).url]
      assert.deepStrictEqual(yield* headOf({ urls, confirmations: 5 }), { latest: 100, confirmed: 85 })
    }),
  )

  live(
    "does not count from a false head",
    Effect.gen(function* () {
      const { chain, node, url } = yield* nodeAt(100)
      node.misbehave(inventedHead())
      const urls = [url, (yield* simulatedNode(chain)).url]
      assert.deepStrictEqual(yield* headOf({ urls, confirmations: 5 }), { latest: 100, confirmed: 95 })
    }),
  )

  for (const [what, fault, confirmed] of [
    ["is the finalized block", claiming(80, "finalized"), 80],
    ["is never above the newest block", claiming(120, "finalized"), 100],
    ["is 64 blocks deep if none is finalized", honest, 36],
  ] as const)
    live(
      what,
      Effect.gen(function* () {
        const { node, url } = yield* nodeAt(100)
        node.fault = fault
        assert.deepStrictEqual(yield* headOf({ url, confirmations: "finalized" }), { latest: 100, confirmed })
      }),
    )
})

describe("a network that waits for finality", () => {
  const confirmations = "finalized"

  live(
    "waits for 64 blocks if its node rejects the tag, and warns once",
    Effect.gen(function* () {
      const { node, url } = yield* nodeAt(70)
      node.tags = false
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
      const { driven, reach } = yield* Effect.provide(pollByPoll({ url, confirmations }), logger)
      yield* reach(6)
      assert.strictEqual(driven.upTo, 6)
      assert.strictEqual(lines.filter((line) => line.includes("64 confirmations are used instead")).length, 1)
    }),
  )

  live(
    "keeps waiting for a tag that an earlier run has seen once",
    Effect.gen(function* () {
      const { node, url } = yield* nodeAt(70, 2)
      node.fault = (_, [tag]) => {
        if (tag !== "finalized" || !node.tags) return undefined
        node.tags = false
        return { result: rawBlock(node.chain.at(2)!, false) }
      }
      const earlier = yield* pollByPoll({ url, confirmations })
      yield* Effect.andThen(earlier.reach(2), earlier.stop)
      const records = earlier.driven.batches.flatMap((batch) => batch.records ?? [])
      const { driven, poll } = yield* pollByPoll({ url, confirmations }, { resume: { records } })
      yield* poll(12)
      assert.isEmpty(driven.batches)
      assert.include(driven.trouble, "does not report the finalized block any more")
    }),
  )

  live(
    "keeps waiting while a node that may know the tag is down",
    Effect.gen(function* () {
      const { chain, node, url } = yield* nodeAt(70, 2)
      const down = yield* simulatedNode(chain)
      node.tags = false
      down.fault = () => "drop"
      const { driven, poll } = yield* pollByPoll({ urls: [down.url, url], confirmations })
      yield* poll(14)
      assert.isEmpty(driven.batches)
    }),
  )

  live(
    "reports the time of the highest finalized block",
    Effect.gen(function* () {
      const { chain, url } = yield* nodeAt(10, 4)
      const { polls, pollAfter } = yield* pollByPoll({ url, confirmations })
      yield* pollAfter(
        () => (chain.finalized = 8),
        () => (chain.finalized = 6),
      )
      assert.strictEqual(polls.at(-1)!.finality?.time, chain.at(8)!.timestamp * 1000)
    }),
  )

  live(
    "does not count blocks as finalized that were called so before they existed",
    Effect.gen(function* () {
      const { chain, node, url } = yield* nodeAt(10, 10)
      const { driven, reach, pollAfter } = yield* pollByPoll({ url, confirmations })
      yield* reach(10)
      yield* pollAfter(
        () => (node.fault = claiming(15, "finalized")),
        () => {
          node.fault = honest
          chain.mine(5)
        },
      )
      assert.strictEqual(driven.upTo, 10)
    }),
  )

  for (const tags of [true, false])
    live(
      `forgets the finality of a false head, if the next answers ${tags ? "have" : "lack"} the tag`,
      Effect.gen(function* () {
        const { node, url } = yield* nodeAt(10, 4)
        const { driven, reach, pollAfter, poll } = yield* pollByPoll({ url, confirmations })
        yield* reach(4)
        yield* pollAfter(
          () => (node.fault = claiming(500, "latest", "finalized")),
          () => Object.assign(node, { fault: honest, tags }),
        )
        yield* poll(2)
        assert.strictEqual(driven.upTo, 4)
      }),
    )
})

live(
  "blocks that were fetched ahead on a fast chain stay unconfirmed when it halts",
  Effect.gen(function* () {
    const { chain, node, driven, pass } = yield* following({ blockMs: 250, config: { confirmations: 10 } })
    yield* pass(20_000)
    // The next poll expects several blocks, and finds one.
    const last = chain.mine(1).head.number
    node.misbehave(standsStill())
    yield* pass(10_000)
    assert.strictEqual(driven.upTo, last - 10)
  }),
)

for (const [where, oldest, end] of [
  ["where the catch-up was to end, if the node has that block", 290, 295],
  ["with the newest confirmed block otherwise", 300, 305],
] as const)
  live(
    `a gap of head_first ends ${where}`,
    Effect.gen(function* () {
      const { chain, node, url } = yield* nodeAt(300)
      node.misbehave(pruned(oldest, "an error"))
      node.fault = (method) => {
        // The chain grows once the catch-up has begun.
        if (method === "eth_getLogs") chain.mine(310 - chain.head.number)
        return method === "eth_getBalance" ? { result: "0x0" } : undefined
      }
      const { driven, reach } = yield* pollByPoll({ url, confirmations: 5, head_first: true })
      yield* reach(305)
      assert.deepStrictEqual(
        driven.batches.flatMap(({ gap }) => gap?.to ?? []),
        [end],
      )
    }),
  )

describe("a number of confirmations does not count from a false head that is a few blocks ahead", () => {
  for (const [when, jumps] of [
    ["of a quiet chain", []],
    ["right after the chain has really jumped", [40]],
    ["of a fast chain", [3, 3, 3]],
  ] as const)
    live(
      when,
      Effect.gen(function* () {
        const { chain, node, url } = yield* nodeAt(20)
        const { driven, depths, pollAfter, reach } = yield* pollByPoll({ url, confirmations: 10 }, { waits: [15] })
        yield* reach(10)
        const growth = jumps.map((blocks) => () => chain.mine(blocks))
        yield* pollAfter(
          ...growth,
          () => node.misbehave(inventedHead(8)),
          () => {},
          () => node.faults.clear(),
        )
        const head = chain.head.number
        yield* reach(head - 10)
        assert.deepStrictEqual([driven.upTo, Math.max(...depths.map(({ latest }) => latest))], [head - 10, head])
      }),
    )
})
