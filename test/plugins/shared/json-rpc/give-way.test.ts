import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { makeGiveWay } from "../../../../plugins/shared/json-rpc/give-way.ts"

/** Counts the turns of the event loop that work takes, on a clock which a neighbour advances by `msPerTurn` in each. */
const turnsBeside = Effect.fnUntraced(function* (msPerTurn: number, work: Effect.Effect<void>) {
  let turns = 0
  const now = () => BigInt(turns * msPerTurn * 1e6)
  const turn = () => {
    turns++
    next = setImmediate(turn)
  }
  const clock: Clock.Clock = Object.assign(Object.create(yield* Clock.Clock), {
    monotonicTimeNanos: Effect.sync(now),
    monotonicTimeNanosUnsafe: now,
  })
  let next = setImmediate(turn)
  yield* Effect.provideService(work, Clock.Clock, clock).pipe(Effect.ensuring(Effect.sync(() => clearImmediate(next))))
  return turns
})

it.live.each([
  { bytes: 100_000, neighbourMs: 0, turns: 0 },
  { bytes: 7_000_000, neighbourMs: 0, turns: 16 },
  { bytes: 7_000_000, neighbourMs: 25, turns: 4 },
  { bytes: 7_000_000, neighbourMs: 100, turns: 1 },
])("a block of $bytes bytes waits $turns turns beside a neighbour that needs $neighbourMs ms in each", (one) =>
  Effect.gen(function* () {
    assert.strictEqual(yield* turnsBeside(one.neighbourMs, makeGiveWay()(Effect.void, one.bytes)), one.turns)
  }),
)

it.live("large blocks are worked on one at a time, even if that takes long, and a small answer passes them", () =>
  Effect.gen(function* () {
    const giveWay = makeGiveWay()
    const steps: Array<string> = []
    const work = Effect.fnUntraced(function* (name: string) {
      steps.push(`begin ${name}`)
      yield* Effect.replicateEffect(Effect.yieldNow, name === "small" ? 0 : 40)
      steps.push(`end ${name}`)
    })
    yield* Effect.all([giveWay(work("a")), giveWay(work("b")), giveWay(work("small"), 100)], { concurrency: 3 })
    assert.deepStrictEqual(steps, ["begin small", "end small", "begin a", "end a", "begin b", "end b"])
  }),
)
