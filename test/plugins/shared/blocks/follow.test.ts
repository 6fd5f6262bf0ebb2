import { assert, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { TestClock } from "effect/testing"
import { endOf, type SourceRun } from "../../../../core/plugin/index.ts"
import { currentTroubles } from "../../../../core/plugin/trouble.ts"
import { watchStandstill } from "../../../../core/runtime/network/lag/standstill.ts"
import type { BlockChain, ReadBlock } from "../../../../plugins/shared/blocks/chain.ts"
import { followBlocks } from "../../../../plugins/shared/blocks/follow.ts"

const ownMetrics = Effect.provideService(Metric.MetricRegistry, new Map())

const emptyBlock = (primary: number): ReadBlock => ({
  primary,
  hash: `${primary}`,
  time: 0,
  parent: { primary: primary - 1, hash: `${primary - 1}` },
  events: [],
})

/** Follows a chain whose nodes report this head, and whose limit is a minute. */
const following = Effect.fnUntraced(function* (latest: () => number) {
  const errors: Array<string | null> = []
  const chain: BlockChain<unknown> = {
    head: Effect.sync(() => ({ latest: latest(), confirmed: 5, standstillMs: 60_000, orphanedFrom: undefined })),
    read: () => Effect.die("no block is confirmed"),
    blockAt: () => Effect.die("no time is needed"),
    findsMissed: false,
    noteEmitted: undefined,
    isOrphaned: undefined,
  }
  const standstill = yield* watchStandstill({}, (error) => errors.push(error))
  const run: Partial<SourceRun<unknown>> = {
    resume: { cursor: endOf(5), anchors: [], depth: 10 } as unknown as SourceRun<unknown>["resume"],
    interests: Effect.succeed({ version: 1, interests: [] }),
    head: () => Effect.void,
    polled: (poll) => standstill.polled(poll, null),
    trouble: (reason) => Effect.sync(() => void errors.push(reason)),
  }
  const causesAfter = (ms: number) =>
    Effect.andThen(
      TestClock.adjust(ms),
      Effect.map(currentTroubles, (troubles) => troubles.map(({ cause }) => cause)),
    )
  yield* Effect.forkChild(
    followBlocks({ list: [], confirmChain: () => Effect.void }, chain, 1000, run as SourceRun<unknown>),
  )
  return { errors, causesAfter }
})

it.effect("a head that stands still is the network's error and an alert, until it moves", () =>
  Effect.gen(function* () {
    let latest = 5
    const { errors, causesAfter } = yield* following(() => latest)
    assert.isEmpty(yield* causesAfter(59_000))
    assert.deepStrictEqual(yield* causesAfter(2000), ["chain_silent"])
    latest++
    assert.isEmpty(yield* causesAfter(2000))
    assert.match(errors[0]!, /^no node has had a new block since 1970.*; the newest is 5;/)
    assert.deepStrictEqual(errors.slice(1), [null])
  }).pipe(ownMetrics),
)

it.effect("so is one that nodes which are stuck at different heights report in turns", () =>
  Effect.gen(function* () {
    let polls = 0
    const { causesAfter } = yield* following(() => 8 - (polls++ % 2))
    assert.isEmpty(yield* causesAfter(59_000))
    assert.deepStrictEqual(yield* causesAfter(2000), ["chain_silent"])
  }).pipe(ownMetrics),
)

it.effect("a chain that moves below a false head does not stand still", () =>
  Effect.gen(function* () {
    let polls = 0
    const { errors, causesAfter } = yield* following(() => (polls++ === 0 ? 1_000_000 : 5 + (polls >> 4)))
    assert.isEmpty(yield* causesAfter(200_000))
    assert.isEmpty(errors)
  }).pipe(ownMetrics),
)

it.effect.each([
  { what: "a block beyond the confirmed head is not emitted", last: 6, emitted: [7], depths: [10] },
  { what: "the depth grows only with the blocks that were read", last: 1, emitted: [3, 5, 7], depths: [6, 8, 10] },
  { what: "the depth does not grow when the confirmations are raised", last: 9, emitted: [], depths: [10] },
])("$what", ({ last, emitted, depths }) =>
  Effect.gen(function* () {
    const got = { emitted: [] as Array<number>, depths: [] as Array<number> }
    const chain: BlockChain<unknown> = {
      head: Effect.succeed({ latest: 10, confirmed: 7, standstillMs: 60_000, orphanedFrom: undefined }),
      read: (from) => Effect.succeed([emptyBlock(from), emptyBlock(from + 1)]),
      blockAt: () => Effect.die("no time is needed"),
      findsMissed: false,
      noteEmitted: undefined,
      isOrphaned: undefined,
    }
    const run: Partial<SourceRun<unknown>> = {
      resume: { cursor: endOf(last), anchors: [], depth: 10, records: [], start: endOf(0) },
      interests: Effect.succeed({ version: 1, interests: [] }),
      head: () => Effect.void,
      trouble: () => Effect.void,
      waits: () => [5],
      emit: ({ upTo }) => Effect.sync(() => void got.emitted.push(upTo.primary)),
      confirm: ({ latest }) => Effect.sync(() => void got.depths.push(latest)),
    }
    yield* Effect.forkChild(
      followBlocks({ list: [], confirmChain: () => Effect.void }, chain, 1000, run as SourceRun<unknown>),
    )
    yield* TestClock.adjust(500)
    assert.deepStrictEqual<object>(got, { emitted, depths })
  }).pipe(ownMetrics),
)
