import { assert } from "@effect/vitest"
import { Clock, Effect, Latch, Metric } from "effect"
import { Action } from "../../../../core/actions/define/action.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { Credit, type Databases, start, type Started } from "../program.ts"
import { Noted, type Test, Transfers, writeMatch } from "./fixtures.ts"

const HOUR_MS = 3_600_000

/** Leaves all deliveries as a process on another host does when it dies with them. */
const abandonAll = ({ sql, runtimeSql }: Started) =>
  Effect.forEach([sql, runtimeSql], (execute) =>
    execute("update blockwatcher_action_deliveries set state = 'running', lease_until = 1"),
  )

const expireLeases = ({ sql }: Started) =>
  sql("update blockwatcher_action_deliveries set lease_until = 1 where state = 'running'")

const polls = Effect.map(Metric.snapshot, (all) => {
  const found = all.find(
    ({ attributes }) => attributes?.["task"] === "run_actions" && attributes["outcome"] === "succeeded",
  )
  return found?.type === "Counter" ? Number(found.state.count) : 0
})

/** A program whose runs wait until they are released. Its time moves only by `skip`, however slow the machine is. */
const setUp = Effect.fnUntraced(function* (databases: Databases, isFirstRunStuck = false) {
  const real = yield* Clock.Clock
  let now = real.currentTimeMillisUnsafe()
  const clock: Clock.Clock = Object.create(real, {
    currentTimeMillisUnsafe: { value: () => now },
    currentTimeMillis: { value: Effect.sync(() => now) },
  })
  const timed = Effect.provideService(Clock.Clock, clock)
  const runs: Array<{ readonly at: number; readonly mayEnd: Latch.Latch }> = []
  const action = Action.make({
    name: "book",
    on: [Noted, Transfers],
    timeoutMs: HOUR_MS,
    run: ({ event, em }) =>
      Effect.suspend(() => {
        const run = { at: now, mayEnd: Latch.makeUnsafe() }
        runs.push(run)
        em.create(Credit, { id: event.id, amount: "1" })
        return isFirstRunStuck && runs.length === 1 ? Effect.uninterruptible(run.mayEnd.await) : run.mayEnd.await
      }),
  })
  const host = yield* timed(start(databases, [action], { settings: { concurrency: 0 } }))
  return {
    host,
    runs,
    timed,
    emit: (text: string) => timed(host.actions.emit(Noted, { text })),
    work: timed(start(databases, [action], { settings: { drainTimeoutMs: 0 } })),
    skip: (ms: number) => void (now += ms),
    /** Waits until the runner has looked for work twice more, so that one look has begun after this call. */
    untilPolled: Effect.flatMap(polls, (before) => waitFor("it has polled", polls, (count) => count >= before + 2)),
    untilRuns: (count: number) => waitUntil(`${count} runs have begun`, () => runs.length >= count),
  }
})

/** The part of the contract about deliveries whose runs have ended without a result. */
export const crashes = (test: Test): void => {
  test("a delivery is parked when its lease has expired three times while it ran alone, and clean stops do not count", (databases) =>
    Effect.gen(function* () {
      const { host, runs, emit, work, timed, untilRuns } = yield* setUp(databases, true)
      yield* emit("a")
      yield* abandonAll(host)
      for (let stops = 1; stops <= 4; stops++) {
        yield* Effect.scoped(Effect.andThen(work, untilRuns(stops)))
        // The first stop cannot interrupt its run, and leaves its delivery running.
        yield* expireLeases(host)
      }
      yield* work
      for (let deaths = 1; deaths <= 3; deaths++) {
        yield* untilRuns(4 + deaths)
        yield* expireLeases(host)
      }
      const parked = yield* host.until("parked", "book")
      assert.deepInclude(parked, { code: "crashed", attempts: 0 })
      assert.lengthOf(runs, 7)

      yield* timed(host.actions.retry(parked.id))
      yield* untilRuns(8)
      yield* runs[7]!.mayEnd.open
      yield* host.until("succeeded", "book")
      assert.lengthOf(yield* host.sql("select id from credits"), 1)
    }))

  test("a suspect waits until other runs have ended, and a moment longer for a crash that they may still cause", (databases) =>
    Effect.gen(function* () {
      const { host, runs, emit, work, skip, untilRuns, untilPolled } = yield* setUp(databases)
      yield* work
      yield* emit("a")
      yield* untilRuns(1)
      yield* emit("b")
      yield* untilRuns(2)
      yield* host.sql("update blockwatcher_action_deliveries set lease_until = 1 where pk = 2")
      yield* host.until("waiting", "book")
      yield* untilPolled
      skip(1_000)
      yield* runs[0]!.mayEnd.open
      yield* host.until("succeeded", "book")
      yield* waitUntil("the suspect runs", () => {
        skip(1)
        return runs.length === 3
      })
      assert.isAtLeast(runs[2]!.at - runs[0]!.at, 1_100)
    }))

  test("suspects hold up other deliveries for ten seconds, and for a minute if they die among others again", (databases) =>
    Effect.gen(function* () {
      const { host, runs, emit, work, skip, untilRuns, untilPolled } = yield* setUp(databases)
      for (const name of ["a", "b", "c"]) yield* emit(name)
      yield* writeMatch(host, ["book"], { id: "m" })
      for (const [round, holdMs] of [10_000, 60_000].entries()) {
        runs.length = 0
        yield* abandonAll(host)
        yield* Effect.gen(function* () {
          yield* work
          yield* untilRuns(1)
          skip(holdMs - 1)
          yield* emit("new")
          yield* untilPolled
          skip(1)
          yield* untilRuns(5 + round)
          assert.strictEqual(runs[1]!.at - runs[0]!.at, holdMs)
        }).pipe(Effect.scoped)
      }
    }))
}
