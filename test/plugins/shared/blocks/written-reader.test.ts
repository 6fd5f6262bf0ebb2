import { assert, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import { chainReader } from "../../../../plugins/shared/blocks/written/reader.ts"
import type { Reads } from "../../../../plugins/shared/blocks/written/reads.ts"
import { makeNodes, type RpcClient, RpcFailure } from "../../../../plugins/shared/json-rpc/index.ts"

const failure: RpcClient["failure"] = (kind, reason) => new RpcFailure({ kind, reason })

/** Reads with two confirmations from nodes that have these heads, after one poll. */
const reading = Effect.fnUntraced(function* (heads: Record<string, number>) {
  const reads: Reads = {
    identify: () => Effect.succeed("main"),
    latest: ({ label }) => Effect.sync(() => heads[label]!),
    block: (_, number) => Effect.succeed({ number, hash: `${number}`, parent: `${number - 1}`, time: 0, events: [] }),
  }
  const nodes = yield* makeNodes(
    Object.keys(heads).map((label) => ({ label, failure }) as RpcClient),
    { id: "main" as string | number, identify: reads.identify, head: reads.latest },
    (node) => node,
  )
  const chain = chainReader({ nodes, reads, select: () => [], confirmations: 2, standstillMs: 60_000 })
  const read = (from: number, to: number) =>
    Effect.map(chain.read(from, to, { version: 1, interests: [] }), (blocks) => blocks.map(({ primary }) => primary))
  return { head: yield* chain.head, read }
})

it.effect("the node that is furthest sets the confirmed head, and is read first", () =>
  Effect.gen(function* () {
    const { head, read } = yield* reading({ lagging: 18, furthest: 20 })
    assert.deepInclude(head, { latest: 20, confirmed: 18 })
    assert.deepStrictEqual(yield* read(16, 18), [16, 17, 18])
  }),
)

it.effect.each([
  { where: "with its range", from: 1, to: 3, last: 3 },
  { where: "after eight blocks", from: 1, to: 18, last: 8 },
  { where: "with the last block that its node has confirmed", from: 16, to: 20, last: 18 },
])("a read ends $where", ({ from, to, last }) =>
  Effect.gen(function* () {
    const { read } = yield* reading({ only: 20 })
    assert.deepStrictEqual(yield* read(from, to), Array.range(from, last))
  }),
)

it.effect("a block is refused until its node has confirmed it, and is then read without another poll", () =>
  Effect.gen(function* () {
    const heads = { only: 20 }
    const { read } = yield* reading(heads)
    assert.include((yield* Effect.flip(read(19, 19))).message, "it is only at block 20")
    heads.only++
    assert.deepStrictEqual(yield* read(19, 19), [19])
  }),
)
