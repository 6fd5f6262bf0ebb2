import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Action, faults, Provider, type Storage } from "../../../../core/index.ts"
import { waitForEnd } from "../../../support/network.ts"
import { transfer } from "../../../support/scripted-network.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { claim } from "../../storage/contract/steps.ts"
import { Noted } from "../contract/fixtures.ts"
import { jumpingClock } from "../provider/clock.ts"
import { ONCE, setUpExchange, WEEK_MS } from "./exchange.ts"

const afterWeeks = <A, E, R>(weeks: number, effect: Effect.Effect<A, E, R>) =>
  Effect.flatMap(jumpingClock, ({ jump, use }) => {
    jump(weeks * WEEK_MS)
    return use(Effect.scoped(effect))
  })

const pruneAll = Effect.fnUntraced(function* (storage: Storage["Service"]) {
  const owner = yield* claim(storage, "test")
  while (yield* storage.prune(owner, { journalDepth: 0, feedRetention: 0, actionRetention: 0, limit: 500 }));
  yield* storage.release(owner)
})

describeEachDatabase("a failed delivery on %s", (database) => {
  it.live("outlasts the retention with its fault, and its retry repeats no call", () =>
    Effect.gen(function* () {
      const { start, ledger } = yield* setUpExchange(database)
      const paid: Array<string> = []
      const pay = Provider.operation({
        name: "bank.pay",
        repeat: "keyed",
        input: Schema.String,
        output: Schema.Number,
        refusal: Schema.Never,
        call: (to) => Effect.sync(() => paid.push(to)),
      })
      const withdraw = Action.async({
        name: "withdraw",
        on: Noted,
        calls: { pay },
        retry: ONCE,
        run: async ({ event, calls }) => {
          await calls.pay(event.payload.text)
          if (ledger.isDown) throw new Error("the ledger is down")
        },
      })
      yield* Effect.gen(function* () {
        const { actions, untilStates } = yield* start({ actions: [withdraw] })
        for (const text of ["alice", "bob"]) yield* actions.emit(Noted, { text })
        yield* untilStates("withdraw failed", "withdraw failed")
        yield* actions.cancel((yield* actions.list()).deliveries[1]!.id)
      }).pipe(Effect.scoped)

      const retry = Effect.gen(function* () {
        const { runtime, actions, states, untilStates } = yield* start({ actions: [withdraw] })
        const left = yield* waitFor("the cancelled one is removed", states, ({ length }) => length < 2)
        assert.deepStrictEqual(left, ["withdraw failed"])
        assert.isTrue((yield* Effect.provide(faults, runtime)).some(({ cause }) => cause === "action_failed"))
        ledger.isDown = false
        yield* actions.retryAll({ states: ["failed"] })
        yield* untilStates("withdraw succeeded")
      })
      yield* afterWeeks(2, retry)
      assert.sameMembers(paid, ["alice", "bob"])
      yield* afterWeeks(
        4,
        Effect.flatMap(start({ actions: [withdraw] }), ({ untilStates }) => untilStates()),
      )
    }),
  )

  /** Leaves a failed credit of one match, and a failed credit and revert of another. */
  const withFailures = Effect.gen(function* () {
    const exchange = yield* setUpExchange(database)
    const { start, feed, watching } = exchange
    yield* Effect.gen(function* () {
      feed.append([transfer(1)], [transfer(2)])
      const { runtime, untilStates } = yield* start(watching({ id: "all" }))
      yield* untilStates("match failed", "match failed")
      feed.fork(1, "other", [], [])
      yield* untilStates("match failed", "match failed", "retracted failed")
      yield* waitForEnd(runtime, 3)
    }).pipe(Effect.scoped)
    return exchange
  })

  it.live("outlasts the journal, and a late revert still learns that its match has returned", () =>
    Effect.gen(function* () {
      const { start, storage, feed, ledger, watching } = yield* withFailures
      ledger.isDown = false
      yield* Effect.gen(function* () {
        const { runtime, actions, states } = yield* start(watching({ id: "all" }))
        feed.fork(1, "", [transfer(2)], [transfer(3)], [], [])
        yield* waitForEnd(runtime, 5)
        yield* waitFor("both are credited", actions.count({ state: "succeeded" }), (count) => count === 2)
        assert.lengthOf(yield* states, 5)
      }).pipe(Effect.scoped)
      yield* afterWeeks(2, pruneAll(storage))

      const { actions, states } = yield* start(watching({ id: "all" }))
      assert.deepStrictEqual(yield* states, ["match failed", "match failed", "retracted failed", "match succeeded"])
      const { matchId } = (yield* actions.list()).deliveries[2]!
      assert.deepStrictEqual(yield* storage.matchState(matchId!), { canonical: true, life: 2 })
      yield* actions.retryAll({ states: ["failed"] })
      yield* waitFor("all have run", actions.count({ state: "succeeded" }), (count) => count === 4)
    }),
  )

  it.live.each(["deleted", "discarded", "deleted by a process without actions", "pruned"])(
    "stays under its fault when its monitor is %s, and can still be retried",
    (way) =>
      Effect.gen(function* () {
        const { start, ledger, watching } = yield* withFailures
        const program = watching(way === "pruned" ? { id: "large", predicate: "args.value > 9" } : { id: "all" })
        yield* Effect.gen(function* () {
          const { runtime, resources, states } = yield* start(way.endsWith("without actions") ? {} : program)
          if (way !== "pruned") yield* resources.deleteMonitor("all", { discard: way === "discarded" })
          assert.deepStrictEqual(yield* states, ["match failed", "match failed", "retracted failed"])
          const fault = (yield* Effect.provide(faults, runtime)).find(({ cause }) => cause === "action_failed")
          assert.include(fault?.text, "3 failed deliveries")
        }).pipe(Effect.scoped)

        ledger.isDown = false
        const { actions, untilStates } = yield* start(watching({ id: "all", enabled: false }))
        yield* actions.retryAll({ states: ["failed"] })
        yield* untilStates("match succeeded", "match succeeded", "retracted succeeded")
      }),
  )

  it.live("stays when another monitor is deleted or its own is renamed, and can be retried", () =>
    Effect.gen(function* () {
      const { start, ledger, watching } = yield* withFailures
      const program = watching({ id: "renamed" }, { id: "large", predicate: "args.value > 9" })
      const { actions, resources, states, untilStates } = yield* start(program)
      yield* resources.deleteMonitor("large")
      assert.deepStrictEqual(yield* states, ["match failed", "match failed", "retracted failed"])
      ledger.isDown = false
      yield* actions.retryAll({ states: ["failed"] })
      yield* untilStates("match succeeded", "match succeeded", "retracted succeeded")
    }),
  )

  it.live("can be retried at a later start, if the action subscribes to a disabled copy of its monitor", () =>
    Effect.gen(function* () {
      const { start, ledger, watching } = yield* withFailures
      yield* Effect.scoped(start(watching({ id: "renamed" })))
      ledger.isDown = false
      const { actions, untilStates } = yield* start(watching({ id: "renamed" }, { id: "all", enabled: false }))
      yield* actions.retryAll({ states: ["failed"] })
      yield* untilStates("match succeeded", "match succeeded", "retracted succeeded")
    }),
  )

  it.live("keeps its network from being deleted without discard", () =>
    Effect.gen(function* () {
      const { start, watching } = yield* withFailures
      const { resources, states } = yield* start(watching({ id: "all" }))
      yield* resources.deleteMonitor("all")
      assert.include((yield* Effect.flip(resources.deleteNetwork("test"))).message, "3 unfinished action deliver")
      yield* resources.deleteNetwork("test", { discard: true })
      assert.isEmpty(yield* states)
    }),
  )
})
