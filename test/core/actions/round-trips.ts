import { assert } from "@effect/vitest"
import { Clock, Deferred, Effect, Latch } from "effect"
import { TestClock } from "effect/testing"
import { Action } from "../../../core/actions/define/action.ts"
import { EventStore } from "../../../core/actions/event-store.ts"
import { waitUntil } from "../../support/wait.ts"
import { watch, type Watcher } from "../../support/watched-orm.ts"
import { Noted, type Test } from "./contract/fixtures.ts"
import { Account, Credit, type Databases, entities, prepare, start } from "./program.ts"

const CLAIM = "set state = 'running'"
const COMMIT = "state = 'succeeded'"

/**
 * Stores a backlog for the action before the runner starts, so that its first claim finds all of it. Then records the
 * statements of each transaction, without its begin and commit.
 */
const recorded = (
  databases: Databases,
  action: string,
  texts: ReadonlyArray<string>,
  ends: (statements: ReadonlyArray<string>) => Promise<void> = async () => {},
) => {
  const all = new Map<object, Array<string>>()
  const watcher: Watcher = {
    statement: (sql, on) => void (on !== null && all.set(on, [...(all.get(on) ?? []), sql])),
    ends: (on) => ends(all.get(on) ?? []),
  }
  const store = EventStore.layerRuntime({
    entities,
    prepare: async (orm) => {
      await prepare(orm)
      await orm.em.getConnection().execute(`insert into accounts (id, balance) values ('a', '0');
        insert into blockwatcher_events (id, type, version, encoding, payload, depth, created_at)
          values ${texts.map((text, i) => `('${i}', 'noted', 1, 1, '{"text":"${text}"}', 0, 0)`).join()};
        insert into blockwatcher_action_deliveries (event_seq, action, state, attempts, due, created_at)
          select seq, '${action}', 'waiting', 0, 0, 0 from blockwatcher_events order by seq`)
      watch(orm, watcher)
    },
  })
  return {
    databases: { ...databases, store },
    statements: (part: string) => [...all.values()].flat().filter((sql) => sql.includes(part)),
    transactions: (part: string) => [...all.values()].filter((own) => own.some((sql) => sql.includes(part))),
  }
}

/** What claims, commits and conflicts cost on PostgreSQL. */
export const roundTrips = (test: Test): void => {
  test("keys that commit one after another are claimed together again, in few statements", (empty) =>
    Effect.gen(function* () {
      const [aCommits, bHasRun] = [yield* Latch.make(), yield* Latch.make()]
      const { databases, transactions } = recorded(empty, "keyed", [..."ababab"], async (statements) => {
        if (!statements.some((sql) => sql.includes(COMMIT))) return
        aCommits.openUnsafe()
        await Effect.runPromise(bHasRun.await)
      })
      const keyed = Action.make({
        name: "keyed",
        on: Noted,
        oneAtATime: ({ payload }) => payload.text,
        run: ({ event }) => (event.payload.text === "a" ? Effect.void : Effect.andThen(aCommits.await, bHasRun.open)),
      })
      // The clock stands still, so that no wait for a batch runs out on a slow machine.
      const clock = yield* TestClock.make()
      const { until } = yield* Effect.provideService(start(databases, [keyed]), Clock.Clock, clock)
      yield* until("succeeded", "keyed", 6)
      // The first claim also puts four deliveries in the queues of their keys.
      assert.deepStrictEqual(
        transactions(CLAIM).map(({ length }) => length),
        [6, 5, 5],
      )
      assert.lengthOf(transactions(COMMIT)[0]!, 2)
    }))

  test("an emit without a key takes the two statements that it took in 0.9.0", (empty) =>
    Effect.gen(function* () {
      const { databases, transactions } = recorded(empty, "acts", ["a"])
      const acts = Action.make({ name: "acts", on: Noted, run: () => Effect.void })
      const { actions } = yield* start(databases, [acts], { settings: { concurrency: 0 } })
      // The first emits may share a transaction with the writes of the start.
      yield* Effect.replicateEffect(actions.emit(Noted, { text: "b" }), 5)
      assert.strictEqual(Math.min(...transactions("insert into blockwatcher_events").map(({ length }) => length)), 2)
    }))

  test("the new rows of runs that commit together are inserted by one statement", (empty) =>
    Effect.gen(function* () {
      const { databases, statements } = recorded(empty, "open", [..."bcde"])
      const open = Action.make({
        name: "open",
        on: Noted,
        run: ({ em, event }) => Effect.sync(() => em.create(Account, { id: event.payload.text, balance: "0" })),
      })
      yield* (yield* start(databases, [open])).until("succeeded", "open", 4)
      assert.lengthOf(statements('insert into "accounts"'), 1)
    }))

  test("runs that commit together write to the schema of their manager", (empty) =>
    Effect.gen(function* () {
      const hasSchema = yield* Latch.make()
      const open = Action.make({
        name: "open",
        on: Noted,
        run: ({ em, event }) =>
          Effect.map(hasSchema.await, () => {
            em.schema = "branch"
            em.create(Account, { id: event.payload.text, balance: "0" })
          }),
      })
      const { sql, until } = yield* start(recorded(empty, "open", [..."bcde"]).databases, [open])
      yield* Effect.acquireRelease(
        sql("create schema branch; create table branch.accounts (like accounts including all)"),
        () => sql("drop schema branch cascade"),
      )
      yield* Effect.andThen(hasSchema.open, until("succeeded", "open", 4))
      assert.lengthOf(yield* sql("select id from branch.accounts"), 4)
    }))

  test("a run whose new row is refused fails none of the runs that commit with it", (empty) =>
    Effect.gen(function* () {
      const open = Action.make({
        name: "open",
        on: Noted,
        retry: { maxAttempts: 1 },
        run: ({ em, event: { payload } }) =>
          Effect.sync(() => em.create(Account, { id: payload.text, balance: payload.text === "c" ? "\0" : "0" })),
      })
      const { sql, until } = yield* start(recorded(empty, "open", [..."bcde"]).databases, [open])
      yield* Effect.andThen(until("succeeded", "open", 3), until("failed", "open"))
      assert.lengthOf(yield* sql("select id from accounts where id <> 'a'"), 3)
    }))

  test("a run with too many rows to lock one by one commits", (databases) =>
    Effect.gen(function* () {
      const many = Action.async({
        name: "many",
        on: Noted,
        run: async ({ em }) => Array.from({ length: 300 }, (_, i) => em.create(Credit, { id: `${i}`, amount: "1" })),
      })
      const { actions, sql, until } = yield* start(databases, [many])
      yield* actions.emit(Noted, { text: "a" })
      yield* until("succeeded", "many")
      assert.lengthOf(yield* sql("select id from credits"), 300)
    }))

  test("reruns that would conflict again are not flushed, and cost no transaction of their own", (empty) =>
    Effect.gen(function* () {
      const { databases, statements } = recorded(empty, "credit", [..."aaaa"])
      // In each round, all that are left read the account and then commit together.
      const rounds = [4, 3, 2, 1].flatMap((size) => {
        const round = { left: size, allHaveRead: Deferred.makeUnsafe<void>() }
        return Array.from({ length: size }, () => round)
      })
      const credit = Action.make({
        name: "credit",
        on: Noted,
        run: ({ em }) =>
          Effect.gen(function* () {
            const account = yield* Effect.promise(() => em.findOneOrFail(Account, "a"))
            account.balance = `${Number(account.balance) + 1}`
            const round = rounds.shift()!
            if (--round.left === 0) yield* Deferred.succeed(round.allHaveRead, undefined)
            yield* Deferred.await(round.allHaveRead)
          }),
      })
      const clock = yield* TestClock.make()
      const { sql } = yield* Effect.provideService(start(databases, [credit]), Clock.Clock, clock)
      const balance = Effect.map(sql("select balance from accounts"), ([account]) => account.balance)
      // Time passes only in small steps for the pauses, so that the leases stay fresh.
      yield* waitUntil(
        "all are credited",
        Effect.andThen(
          clock.adjust(5),
          Effect.map(balance, (now) => now === "4"),
        ),
      )
      assert.lengthOf(statements('update "accounts"'), 4 + 1 + 1 + 1)
      assert.isEmpty(statements("set lease_until"))
    }))
}
