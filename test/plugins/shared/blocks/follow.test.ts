import { assert, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { TestClock } from "effect/testing"
import { endOf, type SourceRun } from "../../../../core/plugin/index.ts"
import { currentTroubles } from "../../../../core/plugin/trouble.ts"
import { watchStandstill } from "../../../../core/runtime/network/lag/standstill.ts"
import type { BlockChain } from "../../../../plugins/shared/blocks/chain.ts"
import { followBlocks } from "../../../../plugins/shared/blocks/follow.ts"

const ownMetrics = Effect.provideService(Metric.MetricRegistry, new Map())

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
