import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Action } from "../../../../core/actions/define/action.ts"
import { EventType } from "../../../../core/actions/define/event-type.ts"
import { Match } from "../../../../core/actions/define/match.ts"
import { Provider } from "../../../../core/actions/define/provider.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { start } from "../program.ts"
import { Deposited, Noted, type Test, Transfers, writeMatch } from "./fixtures.ts"

const run = () => Effect.void

/** The part of the contract about two releases of a program on one database. */
export const releases = (test: Test): void => {
  test("an older release leaves new actions and subscriptions alone until no process has had them for ten minutes", (databases) =>
    Effect.gen(function* () {
      const { actions, until, sql } = yield* start(databases, [Action.make({ name: "kept", on: Noted, run })])
      yield* Effect.scoped(
        Effect.gen(function* () {
          const kept = Action.make({ name: "kept", on: [Noted, Deposited], run })
          const added = Action.make({ name: "added", on: Noted, run })
          const newer = yield* start(databases, [kept, added], { settings: { concurrency: 0 } })
          yield* newer.actions.emit(Deposited, { id: "a", amount: 1n })
          yield* newer.actions.emit(Noted, { text: "a" })
          const known = Effect.map(
            sql("select * from blockwatcher_known_actions where action in ('kept', 'added')"),
            (rows) => rows.length === 3,
          )
          yield* waitUntil("the newer release has announced its actions", known)
        }),
      )
      yield* until("succeeded", "kept")
      assert.strictEqual(yield* actions.count({ state: "waiting" }), 2)

      // Both are long overdue, but a process had one of them until a moment ago.
      yield* sql("update blockwatcher_action_deliveries set due = 0")
      yield* sql("update blockwatcher_known_actions set known_until = known_until - 660000 where type = 'deposited'")
      assert.deepInclude(yield* until("failed", "kept"), {
        code: "unknown_action",
        reason:
          "no running process has declared action kept on deposited for 10m; deploy the action and retry the delivery, or cancel it",
      })
      assert.strictEqual(yield* actions.count({ state: "waiting", action: "added" }), 1)
    }))

  test("a worker that is down for long still gets its events, and so does the old name of an undeclared rename", (databases) =>
    Effect.gen(function* () {
      const { actions, sql } = yield* start(databases, [])
      const named = (name: string) =>
        start(databases, [Action.make({ name, on: Noted, run })], { settings: { concurrency: 0 } })
      const emit = Effect.gen(function* () {
        const id = yield* actions.emit(Noted, { text: "a" })
        const { deliveries } = yield* actions.list({})
        return deliveries.flatMap(({ event, action, state }) => (event === id ? `${action} ${state}` : []))
      })
      const passYear = sql(`update blockwatcher_known_actions set known_until = known_until - 31536000000
        where type in (select type from blockwatcher_known_actions where action = 'process stopped')`)
      yield* Effect.andThen(Effect.scoped(named("pay")), passYear)
      assert.deepStrictEqual(yield* emit, ["pay waiting"])

      yield* named("payout")
      assert.deepStrictEqual(yield* emit, ["payout waiting", "pay parked"])
      yield* actions.cancelAll({ states: ["parked"], action: "pay" })
      assert.deepInclude(yield* actions.retryAll({ states: ["cancelled"], action: "pay" }), { changed: 0, skipped: 1 })
    }))

  test("an emit waits for an action that a later release lacks, and restarts leave no rows", (databases) =>
    Effect.gen(function* () {
      // Their declaration is longer than a key of PostgreSQL may be.
      const many = Array.from({ length: 50 }, () => Action.make({ name: crypto.randomUUID(), on: Deposited, run }))
      const pay = Action.make({ name: "pay", on: Noted, run })
      yield* Effect.scoped(start(databases, [...many, pay]))
      const { actions, sql, until } = yield* start(databases, many)
      yield* actions.emit(Noted, { text: "a" })
      yield* start(databases, [...many, pay])
      yield* until("succeeded", "pay")
      const left = sql("select 1 from blockwatcher_known_actions where action in ('process lease', 'process stopped')")
      yield* waitUntil(
        "only the running processes are announced",
        Effect.map(left, ({ length }) => length === 2),
      )
    }))

  test("a renamed action repeats its old name's unanswered call with the same key, and retiring spares that call", (databases) =>
    Effect.gen(function* () {
      const keys: Array<string> = []
      const payOut = (isAnswered: boolean) =>
        Provider.operation({
          name: "pay-out",
          repeat: "keyed",
          input: Schema.Null,
          output: Schema.Null,
          refusal: Schema.Never,
          call: async (_, { key }) => {
            keys.push(key)
            if (!isAnswered) throw new Error("the answer is lost")
            return null
          },
        })
      const payer = (isAnswered: boolean, names: { name: string; formerly?: Array<string> }) =>
        Action.make({
          ...names,
          on: Noted,
          retry: { maxAttempts: 2, initialBackoffMs: 3_600_000, maxBackoffMs: 3_600_000 },
          calls: { payOut: payOut(isAnswered) },
          run: ({ calls }) => calls.payOut(null),
        })
      const { actions, until } = yield* start(databases, [])
      yield* Effect.gen(function* () {
        yield* (yield* start(databases, [payer(false, { name: "pay" })])).actions.emit(Noted, { text: "a" })
        yield* waitFor("it has tried", until("waiting", "pay"), ({ attempts }) => attempts === 1)
      }).pipe(Effect.scoped)
      yield* actions.emit(Noted, { text: "b" })
      assert.deepInclude(yield* actions.retire("pay", { dryRun: true }), { cancelled: 1, spared: 1 })

      yield* start(databases, [payer(true, { name: "payout", formerly: ["pay"] })])
      yield* until("succeeded", "pay")
      yield* actions.retryAll({ states: ["waiting"], action: "pay" })
      yield* until("succeeded", "pay", 2)
      assert.deepStrictEqual([keys.length, keys[2]], [3, keys[0]])
    }))

  test("retiring parks a waiting delivery that has called a provider", (databases) =>
    Effect.gen(function* () {
      const payOut = Provider.operation({
        name: "bank.payOut",
        repeat: "keyed",
        input: Schema.Null,
        output: Schema.Null,
        refusal: Schema.Never,
        call: () => Promise.reject<null>(new Error("the answer is lost")),
      })
      const pay = Action.make({
        name: "pay",
        on: Noted,
        retry: { maxAttempts: 2, initialBackoffMs: 3_600_000, maxBackoffMs: 3_600_000 },
        calls: { payOut },
        run: ({ calls }) => calls.payOut(null),
      })
      const { actions, until } = yield* start(databases, [])
      yield* Effect.gen(function* () {
        yield* (yield* start(databases, [pay])).actions.emit(Noted, { text: "a" })
        yield* waitFor("it has tried", until("waiting", "pay"), ({ attempts }) => attempts === 1)
      }).pipe(Effect.scoped)
      assert.deepInclude(yield* actions.retire("pay"), { cancelled: 0, spared: 1 })
      assert.strictEqual(yield* actions.count({ state: "parked" }), 1)
    }))

  test("a run's event that reaches nobody leaves its key free", (databases) =>
    Effect.gen(function* () {
      const request = [Noted, { text: "a" }, { key: "a" }] as const
      const ask = Action.make({ name: "ask", on: Deposited, run: ({ emit }) => emit(...request) })
      const { actions, until } = yield* start(databases, [ask])
      yield* actions.emit(Deposited, { id: "a", amount: 1n })
      yield* until("succeeded", "ask")
      yield* start(databases, [Action.make({ name: "pay", on: Noted, run })])
      yield* Effect.replicateEffect(actions.emit(...request), 2)
      assert.strictEqual(yield* actions.count({ action: "pay" }), 1)
    }))

  test("neither a shared action nor another subscriber takes the place of a worker that is down", (databases) =>
    Effect.gen(function* () {
      const mail = Action.make({ name: "mail", on: Deposited, run })
      const { actions, sql } = yield* start(databases, [mail])
      yield* start(databases, [Action.make({ name: "audit", on: Noted, run })])
      yield* Effect.scoped(start(databases, [mail, Action.make({ name: "pay", on: Noted, run })]))
      yield* sql(`update blockwatcher_known_actions set known_until = known_until - 3600000
        where type in (select type from blockwatcher_known_actions where action = 'process stopped')`)
      yield* actions.emit(Noted, { text: "a" })
      assert.strictEqual(yield* actions.count({ state: "parked" }), 1)
    }))

  test("cancelling possible duplicates spares other codes, and those whose twin has not run", (databases) =>
    Effect.gen(function* () {
      const named = (name: string) =>
        start(databases, [Action.make({ name, on: Noted, run })], { settings: { concurrency: 0 } })
      const { actions, sql } = yield* Effect.tap(named("pay"), named("payout"))
      yield* Effect.replicateEffect(actions.emit(Noted, { text: "a" }), 3)
      yield* sql("update blockwatcher_action_deliveries set state = 'succeeded' where pk in (1, 3)")
      yield* sql("update blockwatcher_action_deliveries set code = 'crashed' where pk = 4")
      yield* actions.cancelAll({ states: ["parked"], action: "payout", code: "maybe_duplicate" })
      const { deliveries } = yield* actions.list({ action: "payout" })
      assert.deepStrictEqual(
        deliveries.map(({ state }) => state),
        ["cancelled", "parked", "parked"],
      )
    }))

  test("cancelling possible duplicates spares a match whose twin of another monitor has not run", (databases) =>
    Effect.gen(function* () {
      const program = yield* start(databases, [])
      for (const id of ["a", "b"]) yield* writeMatch(program, ["credit"], { id })
      const set = (id: string, state: string, code: string) =>
        program.runtimeSql(
          `update blockwatcher_action_deliveries set state = '${state}', code = '${code}' where match_id = '${id}'`,
        )
      yield* program.runtimeSql("update blockwatcher_events set type = 'match:former' where match_id = 'a'")
      yield* Effect.andThen(set("a", "failed", "unknown_action"), set("b", "parked", "maybe_duplicate"))
      const cancel = program.actions.cancelAll({ states: ["parked"], code: "maybe_duplicate" })
      assert.deepInclude(yield* cancel, { changed: 0 })
      assert.deepInclude(yield* Effect.andThen(set("a", "succeeded", ""), cancel), { changed: 1 })
    }))

  test("a possible duplicate is not retried if the action that is gone has called its provider", (databases) =>
    Effect.gen(function* () {
      const pay = Provider.operation({
        name: "pay",
        repeat: "never",
        input: Schema.Null,
        output: Schema.Null,
        refusal: Schema.Never,
        call: async () => null,
      })
      const named = (name: string) =>
        start(databases, [Action.make({ name, on: Noted, calls: { pay }, run: ({ calls }) => calls.pay(null) })])
      const { actions, sql, until } = yield* Effect.tap(named("pay"), named("payout"))
      yield* Effect.andThen(actions.emit(Noted, { text: "a" }), until("succeeded", "pay"))
      yield* sql(
        "update blockwatcher_action_deliveries set state = 'cancelled', code = 'unknown_action' where action = 'pay'",
      )
      const { id } = yield* until("parked", "payout")
      assert.match((yield* Effect.flip(actions.retry(id))).message, /"pay" has called a provider/)
    }))

  test("what was running in a backup can be cancelled at a process that runs nothing", (databases) =>
    Effect.gen(function* () {
      const idle = start(databases, [Action.make({ name: "pay", on: Noted, run })], { settings: { concurrency: 0 } })
      const { actions, sql } = yield* idle
      yield* actions.emit(Noted, { text: "a" })
      yield* sql("update blockwatcher_action_deliveries set state = 'running', holder = 'elsewhere', lease_until = 1")
      assert.deepInclude(yield* (yield* idle).actions.cancelAll({ states: ["waiting"] }), { changed: 1 })
    }))

  test("an action gets the retractions of a monitor that it no longer names, but not its matches", (databases) =>
    Effect.gen(function* () {
      yield* Effect.scoped(
        Effect.gen(function* () {
          const older = yield* start(databases, [Action.make({ name: "books", on: Transfers, run })])
          yield* writeMatch(older, ["books"], { id: "a", value: "7" })
          yield* older.until("succeeded", "books")
          // Release 7fd116e did not announce its actions.
          yield* older.runtimeSql("delete from blockwatcher_known_actions")
        }),
      )
      const seen: Array<unknown> = []
      const books = Action.make({
        name: "books",
        on: [Match.of("fees", Schema.Struct({ fee: Schema.String })), Match.of("payments", Transfers.schema)],
        run: ({ event }) => Effect.sync(() => seen.push([event.type, event.monitor, event.payload])),
      })
      const newer = yield* start(databases, [books])
      yield* writeMatch(newer, ["books"], { id: "b" })
      yield* writeMatch(newer, ["books"], { id: "a", value: "7", kind: "retracted" })
      yield* newer.until("succeeded", "books", 2)
      assert.strictEqual((yield* newer.until("failed", "books")).code, "unknown_action")
      assert.deepStrictEqual(seen, [["retracted", "transfers", { value: "7" }]])
    }))

  test("after a rollback, what the newer release could not read runs again; an unknown outcome stays parked", (databases) =>
    Effect.gen(function* () {
      const Renamed = EventType.make({ name: "noted", version: 2, schema: Schema.Struct({ note: Schema.String }) })
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { actions, until, sql } = yield* start(databases, [Action.make({ name: "reads", on: Renamed, run })])
          for (const text of ["a", "b"]) yield* actions.emit(Noted, { text })
          yield* until("parked", "reads", 2)
          yield* sql(`update blockwatcher_action_deliveries set code = 'outcome_unknown'
            where pk = (select min(pk) from blockwatcher_action_deliveries)`)
        }),
      )
      const { until } = yield* start(databases, [Action.make({ name: "reads", on: Noted, run })])
      yield* until("succeeded", "reads")
      assert.strictEqual((yield* until("parked", "reads")).code, "outcome_unknown")
    }))
}
