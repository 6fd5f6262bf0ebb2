import { assert, describe, it } from "@effect/vitest"
import { Effect, Semaphore } from "effect"
import { TestClock } from "effect/testing"
import { type Attempt, makeAttempts } from "../../../core/alarms/watches/attempts.ts"

type Rank = Map<string, Attempt<never>>

/** Gives some work the timeout of an inspection. */
const limited = (work: Effect.Effect<unknown>) => Effect.timeout(work, "90 seconds")

/** A backtest reads what it can in 12 s, and does so twice if it widens a limit. */
const backtestWith = (call: Effect.Effect<unknown>) => Effect.timeoutOption(Effect.forever(call), "24 seconds")

/** Makes a rank with this many attempts, each of which leaves it when it succeeds. */
const rankOf = (name: string, count: number, work: Attempt<never>): Rank => {
  const rank: Rank = new Map()
  for (let i = 0; i < count; i++) {
    const leave = Effect.sync(() => rank.delete(`${name} ${i}`))
    rank.set(`${name} ${i}`, Effect.andThen(work, leave))
  }
  return rank
}

/** Returns the function that gives new attempts a turn in each second, for some seconds. */
const makeRunner = Effect.map(
  makeAttempts(() => {}),
  ({ advance }) =>
    Effect.fnUntraced(function* (seconds: number, ...ranks: ReadonlyArray<Rank>) {
      for (let i = 0; i < seconds; i++) yield* Effect.andThen(advance<never>(...ranks), TestClock.adjust("1 second"))
    }),
)

/** Makes a node that answers one call every 2 s, and returns the function that makes some calls in a row. */
const makeSlowNode = Effect.map(Semaphore.make(1), (node) => {
  const call = Effect.andThen(node.withPermit(Effect.sleep("2 seconds")), Effect.yieldNow)
  return (calls: number) => Effect.replicateEffect(call, calls)
})

describe("the attempts of a watch", () => {
  it.effect("inspect all addresses on a node too slow for several at once", () =>
    Effect.gen(function* () {
      const [run, ask] = [yield* makeRunner, yield* makeSlowNode]
      // An inspection takes 40 s alone, so 30 take 20 minutes, after 12 for the first tries that fail.
      const inspections = rankOf("inspect", 30, limited(ask(20)))
      yield* run(35 * 60, inspections, rankOf("backtest", 300, backtestWith(ask(1))))
      assert.isEmpty([...inspections.keys()])
    }),
  )

  it.effect("inspect an address that is added during many backtests, and then go on with those", () =>
    Effect.gen(function* () {
      const [run, ask] = [yield* makeRunner, yield* makeSlowNode]
      const backtests = rankOf("backtest", 300, backtestWith(ask(1)))
      yield* run(60, new Map(), backtests)
      const inspections = rankOf("inspect", 1, limited(ask(20)))
      yield* run(20 * 60, inspections, backtests)
      assert.isEmpty([...inspections.keys()])
      yield* run(105 * 60, inspections, backtests)
      assert.isEmpty([...backtests.keys()])
    }),
  )

  it.effect("inspect all addresses on a slow node that has first hung for an hour", () =>
    Effect.gen(function* () {
      const [run, ask] = [yield* makeRunner, yield* makeSlowNode]
      let hangs = true
      const inspections = rankOf("inspect", 10, limited(Effect.suspend(() => (hangs ? Effect.never : ask(20)))))
      yield* run(60 * 60, inspections)
      hangs = false
      yield* run(20 * 60, inspections, rankOf("backtest", 300, backtestWith(ask(1))))
      assert.isEmpty([...inspections.keys()])
    }),
  )

  it.effect("inspect a new address within 30 s at any moment, although others always hang", () =>
    Effect.gen(function* () {
      const run = yield* makeRunner
      const hanging = rankOf("hang", 8, limited(Effect.never))
      yield* run(5 * 60, hanging)
      for (let round = 0; round < 60; round++) {
        const added = rankOf("inspect", 1, Effect.void)
        for (let i = 0; i < 30; i++) yield* run(1, new Map([...hanging, ...added]))
        assert.isEmpty([...added.keys()])
      }
    }),
  )

  it.effect("inspect an address, and repeat that, although four inspections go on for an hour", () =>
    Effect.gen(function* () {
      const run = yield* makeRunner
      let tries = 0
      const hangingOnce = limited(Effect.suspend(() => (tries++ === 0 ? Effect.never : Effect.void)))
      const long = rankOf("long", 4, Effect.sleep("1 hour"))
      const added = rankOf("inspect", 1, hangingOnce)
      for (let i = 0; i < 300; i++) yield* run(1, new Map([...long, ...added]))
      assert.isEmpty([...added.keys()])
    }),
  )

  it.effect("run backtests although some addresses always hang", () =>
    Effect.gen(function* () {
      const run = yield* makeRunner
      const backtests = rankOf("backtest", 30, Effect.sleep("12 seconds"))
      yield* run(40 * 60, rankOf("hang", 8, limited(Effect.never)), backtests)
      assert.isEmpty([...backtests.keys()])
    }),
  )

  it.effect("repeat an inspection that has hung for hours in turn with those that have just begun to", () =>
    Effect.gen(function* () {
      const run = yield* makeRunner
      let hangs = true
      const old = rankOf("inspect", 1, limited(Effect.suspend(() => (hangs ? Effect.never : Effect.void))))
      yield* run(2 * 60 * 60, old)
      for (const [key, attempt] of rankOf("hang", 5, limited(Effect.never))) old.set(key, attempt)
      yield* run(10 * 60, old)
      hangs = false
      yield* run(15 * 60, old)
      assert.isFalse(old.has("inspect 0"))
    }),
  )

  it.effect("repeat a failed inspection without waiting for a long backtest", () =>
    Effect.gen(function* () {
      const run = yield* makeRunner
      let tries = 0
      const failingOnce = Effect.suspend(() => (tries++ === 0 ? Effect.fail({ message: "refused" }) : Effect.void))
      const inspections = rankOf("inspect", 1, failingOnce)
      yield* run(20, inspections, rankOf("backtest", 1, Effect.never))
      assert.deepStrictEqual([tries, inspections.size], [2, 0])
    }),
  )
})
