import { assert } from "@effect/vitest"
import { Clock, Effect, Latch, Logger, Result } from "effect"
import { TestClock } from "effect/testing"
import { Action } from "../../../../core/actions/define/action.ts"
import { EmitRefused } from "../../../../core/actions/error.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { Account, SETTINGS, start, type Started } from "../program.ts"
import { Deposited, Noted, type Test } from "./fixtures.ts"

export const PAYOUT = { id: "a", amount: 1n }
export const pay = Action.make({ name: "pay", on: Deposited, run: () => Effect.void })
export const countPayouts = ({ actions }: Started) => actions.count({ action: "pay" })

/** Collects the warnings of repeats with another payload. */
export const repeatWarnings = () => {
  const lines: Array<string> = []
  const logger = Logger.make(({ message }) => String(message).includes("another payload") && lines.push(`${message}`))
  return { lines, collect: Effect.provide(Logger.layer([logger])) }
}

/** The part of the contract about the keys of events. */
export const keys = (test: Test): void => {
  test("twenty simultaneous emits of a key by two runtimes are one event, and so is one after the retention", (databases) =>
    Effect.gen(function* () {
      const clock = yield* TestClock.make()
      const starting = Effect.provideService(start(databases, [pay]), Clock.Clock, clock)
      const [one, other] = [yield* starting, yield* starting]
      const click = ({ actions }: Started) => actions.emit(Deposited, PAYOUT, { key: "request" })
      const ids = yield* Effect.all(
        Array.from({ length: 20 }, (_, i) => click(i % 2 === 0 ? one : other)),
        { concurrency: "unbounded" },
      )
      assert.strictEqual(yield* countPayouts(one), 1)
      const stored = one.sql("select id from blockwatcher_events")
      assert.deepStrictEqual([...new Set(ids)], [(yield* stored)[0].id])

      const longAgo = -2 * SETTINGS.retentionMs
      yield* one.sql(`update blockwatcher_events set created_at = ${longAgo}`)
      yield* one.sql(`update blockwatcher_handled_deliveries set handled_at = ${longAgo}`)
      yield* one.sql(`update blockwatcher_action_deliveries set due = 0, created_at = ${longAgo}`)
      yield* waitFor("the event is swept", Effect.andThen(clock.adjust(5_000), stored), (rows) => rows.length === 0)
      assert.strictEqual(yield* click(other), ids[0])
      const another = other.actions.emit(Deposited, { ...PAYOUT, amount: PAYOUT.amount + 1n }, { key: "request" })
      assert.deepInclude(yield* Effect.flip(another), { _tag: "EmitRefused", earlier: ids[0]! })
      assert.strictEqual(yield* countPayouts(one), 0)
    }))

  test("any text is a key of its own for each type and tenant, and anything else is refused", (databases) =>
    Effect.gen(function* () {
      const note = Action.make({ name: "note", on: Noted, run: () => Effect.void })
      const { actions, sql } = yield* start(databases, [pay, note])
      const huge = "k".repeat(1_000_000)
      const texts = ["a", "A", "a ", "a\0", "\ud800", "\ud801", "'?$1", huge, `${huge}k`]
      const all = [...texts.map((key) => ({ key })), ...["", "null"].map((tenant) => ({ key: "a", tenant }))]
      for (const options of [...all, ...all]) yield* actions.emit(Deposited, PAYOUT, options)
      yield* actions.emit(Noted, { text: "" }, { key: "a" })
      for (const key of ["", null, 7, 7n, {}, ["a"]]) {
        const { message } = yield* Effect.flip(actions.emit(Deposited, PAYOUT, { key: key as string }))
        assert.include(message, "its key must be a string that is not empty")
      }
      assert.lengthOf(yield* sql("select id from blockwatcher_events"), all.length + 1)
    }))

  test("a rollback frees a key, and a repeat lets its transaction commit and warns of another payload", (databases) =>
    Effect.gen(function* () {
      const { lines, collect } = repeatWarnings()
      const started = yield* start(databases, [pay])
      const lenient = { key: "k", samePayload: false }
      const request = (id: string, amount: bigint) =>
        started.orm.em.fork().transactional(async (em) => {
          await Effect.runPromise(
            collect(started.actions.emit(Deposited, { id: "secret", amount }, { ...lenient, em })),
          )
          em.create(Account, { id, balance: "0" })
          if (id === "rolled back") throw new Error(id)
        })
      yield* wait(() => request("rolled back", 9n).catch(() => {}))
      yield* wait(() => Promise.all([request("a", 1n), request("b", 1n)]))
      assert.isEmpty(lines)
      yield* wait(() => request("c", 2n))
      const id = yield* collect(started.actions.emit(Deposited, PAYOUT, lenient))
      assert.lengthOf(lines, 2)
      assert.include(lines[0], id)
      assert.notInclude(lines[0], "secret")
      assert.lengthOf(yield* started.sql("select id from accounts"), 3)
      assert.strictEqual(yield* countPayouts(started), 1)
    }))

  test("equal keys in one run and in runs that commit together give the first event, and all other writes", (databases) =>
    Effect.gen(function* () {
      const { lines, collect } = repeatWarnings()
      const allRun = yield* Latch.make()
      let runs = 0
      const refund = Action.make({
        name: "refund",
        on: Noted,
        run: ({ event, em, emit }) =>
          Effect.gen(function* () {
            em.create(Account, { id: event.payload.text, balance: "0" })
            yield* emit(Deposited, PAYOUT, { key: "k" })
            yield* emit(Deposited, { id: "a", amount: 2n }, { key: "k" })
            yield* ++runs === 4 ? allRun.open : allRun.await
          }),
      })
      const { actions, until, sql } = yield* collect(start(databases, [refund, pay]))
      for (const text of "abcd") yield* actions.emit(Noted, { text })
      yield* until("succeeded", "refund", 4)
      assert.lengthOf(yield* sql("select id from accounts"), 4)
      assert.deepStrictEqual(yield* sql("select payload from blockwatcher_events where depth = 1"), [
        { payload: '{"id":"a","amount":"1"}' },
      ])
      yield* waitFor("each run has warned", Effect.succeed(lines), ({ length }) => length === 4)
    }))

  test("samePayload refuses each changed repeat among simultaneous emits, and no other emit", (databases) =>
    Effect.gen(function* () {
      const started = yield* start(databases, [pay])
      const request = ([key, amount]: readonly [string, bigint]) =>
        Effect.result(started.actions.emit(Deposited, { id: "secret", amount }, { key, samePayload: true }))
      const requests = [
        ["ann:undefined", 10n],
        ["bob", 1n],
        ["ann:undefined", 250n],
        ["ann:undefined", 10n],
        ["eve", 1n],
      ] as const
      for (const _ of ["in one batch", "after it"]) {
        const results = yield* Effect.forEach(requests, request, { concurrency: "unbounded" })
        assert.deepStrictEqual(results.map(Result.isSuccess), [true, true, false, true, true])
        const refusal = results.find(Result.isFailure)!.failure
        assert.instanceOf(refusal, EmitRefused)
        assert.include(refusal.message, "another payload")
        assert.notMatch(refusal.message, /secret|ann:/)
        assert.strictEqual(yield* countPayouts(started), 3)
      }
    }))

  test("samePayload leaves a manager's transaction usable, and needs a key and a boolean", (databases) =>
    Effect.gen(function* () {
      const started = yield* start(databases, [pay])
      const emit = (amount: bigint, options: object) => started.actions.emit(Deposited, { id: "a", amount }, options)
      yield* wait(() =>
        started.orm.em.fork().transactional(async (em) => {
          const options = { key: "k", samePayload: true, em }
          const refusal = await Effect.runPromise(Effect.andThen(emit(1n, options), Effect.flip(emit(2n, options))))
          em.create(Account, { id: refusal._tag, balance: "0" })
        }),
      )
      assert.deepStrictEqual(yield* started.sql("select id from accounts"), [{ id: "EmitRefused" }])
      assert.include((yield* Effect.flip(emit(3n, { samePayload: true }))).message, "samePayload needs a key")
      assert.include((yield* Effect.flip(emit(3n, { key: "l", samePayload: "true" }))).message, "true or false")
      yield* emit(3n, { key: "k", samePayload: false })
      assert.strictEqual(yield* countPayouts(started), 1)
    }))

  test("samePayload fails a run with a changed repeat at once, and no run that commits with it", (databases) =>
    Effect.gen(function* () {
      const allRun = Promise.withResolvers<void>()
      let runs = 0
      const refund = Action.async({
        name: "refund",
        on: Noted,
        run: async ({ event: { payload }, em, emit }): Promise<void> => {
          em.create(Account, { id: payload.text, balance: "0" })
          const options = { key: "k", samePayload: true }
          const changed = { id: "a", amount: 2n }
          if (payload.text === "service")
            await Effect.runPromise(started.actions.emit(Deposited, changed, { ...options, em }))
          else await emit(Deposited, payload.text === "changed" ? changed : PAYOUT, options)
          if (++runs === 3) allRun.resolve()
          await allRun.promise
        },
      })
      const started: Started = yield* start(databases, [refund, pay])
      const { actions, until, sql } = started
      yield* actions.emit(Deposited, PAYOUT, { key: "k" })
      for (const text of ["changed", "same", "service"]) yield* actions.emit(Noted, { text })
      const { reason, attempts } = yield* until("failed", "refund", 2)
      assert.include(reason, "another payload")
      assert.strictEqual(attempts, 1)
      yield* until("succeeded", "refund")
      assert.deepStrictEqual(yield* sql("select id from accounts"), [{ id: "same" }])
    }))

  test("a run and its services take keys for the run's tenant, and a run with a bad key takes none", (databases) =>
    Effect.gen(function* () {
      let idInService = ""
      const refund = Action.async({
        name: "refund",
        on: Noted,
        retry: { maxAttempts: 1 },
        run: async ({ event, em, emit }): Promise<void> => {
          idInService = await Effect.runPromise(started.actions.emit(Deposited, PAYOUT, { key: "k", em }))
          await emit(Deposited, PAYOUT, { key: event.payload.text })
        },
      })
      const started: Started = yield* start(databases, [refund, pay])
      const { actions, until } = started
      yield* actions.emit(Noted, { text: "" }, { tenant: "t" })
      assert.include((yield* until("failed", "refund")).reason, "its key must be a string that is not empty")
      yield* actions.emit(Noted, { text: "k" }, { tenant: "t" })
      yield* until("succeeded", "pay")
      assert.strictEqual(yield* actions.emit(Deposited, PAYOUT, { key: "k", tenant: "t" }), idInService)
      assert.strictEqual(yield* countPayouts(started), 1)
    }))
}
