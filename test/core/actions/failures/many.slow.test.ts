import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeQueries } from "../../../../core/actions/operate/queries.ts"
import { releaseAbandoned, releaseUnkeyed, tryUnreadableAgain } from "../../../../core/actions/runner/recovery.ts"
import { makeSweep } from "../../../../core/actions/runner/retention.ts"
import { beginClaim, readHeldKeys } from "../../../../core/actions/store/claim.ts"
import { readDue } from "../../../../core/actions/store/due.ts"
import { readOverdue } from "../../../../core/actions/store/known-actions.ts"
import { type Session, sessionsOf } from "../../../../core/actions/store/session.ts"
import { makeStore, type Store } from "../../../../core/actions/store/store.ts"
import { readKept } from "../../../../core/actions/store/sweep.ts"
import { COUNTED, readBacklog } from "../../../../core/actions/store/views.ts"
import { Action } from "../../../../core/index.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { at, batch, match } from "../../storage/builders.ts"
import { claim } from "../../storage/contract/steps.ts"
import { Noted } from "../contract/fixtures.ts"
import { aloneOn, openEmpty, WEEK_MS } from "./exchange.ts"

const FAILURES = 100_000

/** Fewer, because matches take long to store. They still fill 20 steps of pruning. */
const FAILED_MATCHES = 10_000

const ROWS_READ = `select sum(pg_stat_get_xact_tuples_returned(oid)) as total from pg_class where relname like 'blockwatcher%'`

/** A step of SQLite's plan that scans a table of actions, or searches the deliveries of an action in all states. */
const UNBOUNDED = /^SCAN ([dewr]|blockwatcher_\w+)\b|deliveries_action \(action=\?\)|AUTOMATIC/

const setUp = Effect.fnUntraced(function* (name: Parameters<typeof openEmpty>[0]) {
  const storage = yield* TestClock.withLive(openEmpty(name))
  const { database } = storage
  const orm = yield* storage.orm({ entities: [], discovery: { warnWhenNoEntities: false } })
  const sessions = sessionsOf(orm, database)
  const sql = (statement: string) => Effect.promise(() => sessions.any.run(statement))

  let rows = 0
  /** Counts the rows that PostgreSQL reads. SQLite does not tell, so there it checks the plans and counts the results. */
  const metered = async <A>(session: Session, work: (session: Session) => Promise<A>): Promise<A> => {
    if (database === "postgres") {
      const read = async () => Number((await session.all<{ total: string }>(ROWS_READ))[0]!.total)
      const [before, result, after] = [await read(), await work(session), await read()]
      rows += after - before
      return result
    }
    const all = async <Row>(...[statement, values]: Parameters<Session["all"]>) => {
      const plan = await session.all<{ detail: string }>(`explain query plan ${statement}`, values)
      assert.isNotEmpty(plan)
      for (const { detail } of plan) assert.notMatch(detail, UNBOUNDED, statement)
      const found = await session.all<Row>(statement, values)
      rows += found.length
      return found
    }
    return work({ ...session, all })
  }
  const run: Store["read"] = (_, work) => Effect.promise(() => sessions.begin((session) => metered(session, work)))
  const store = {
    ...(yield* makeStore({ name: "runtime", orm, database, tenantProperty: "tenant" })),
    read: run,
    write: run,
  }
  const rowsOf = Effect.fnUntraced(function* (work: Effect.Effect<unknown, unknown>) {
    rows = 0
    yield* work
    return rows
  })
  return { storage, store, sql, rowsOf }
})

describeEachDatabase("many failed deliveries on %s", (database) => {
  it.effect("are not read by each sweep, claim, check for faults or metric", () =>
    Effect.gen(function* () {
      const { store, sql, rowsOf } = yield* setUp(database)
      const add = Effect.fnUntraced(function* (state: string, from: number, to: number) {
        yield* sql(`insert into blockwatcher_events (id, type, version, depth, created_at)
          with recursive numbers (n) as (select ${from} union all select n + 1 from numbers where n < ${to})
          select n, 'noted', 1, 0, n from numbers`)
        yield* sql(`insert into blockwatcher_action_deliveries (event_seq, action, state, attempts, due, created_at, settled_at)
          select seq, 'withdraw', '${state}', 1, created_at, created_at, ${state === "waiting" ? "null" : "created_at"}
          from blockwatcher_events where created_at >= ${from}`)
      })
      const parts = aloneOn(store, [Action.make({ name: "withdraw", on: Noted, run: () => Effect.void })])
      const { registry } = parts
      const queries = makeQueries(parts)
      const sweep = makeSweep(store, store, WEEK_MS)
      yield* add("failed", 1, FAILURES)
      yield* add("waiting", FAILURES + 1, FAILURES + 100)
      if (database === "PostgreSQL") yield* sql("analyze")
      yield* TestClock.adjust(2 * WEEK_MS)
      assert.isBelow(yield* rowsOf(sweep), 6 * FAILURES, "the first sweep")

      yield* add("succeeded", FAILURES + 101, FAILURES + 110)
      yield* TestClock.adjust("1 hour")
      const due = { subscribers: registry.known, limit: 8, withMatches: true, withKeys: true, now: WEEK_MS }
      const jobs = {
        sweep,
        claim: store.write("claim", async (transaction) => {
          const session = await beginClaim(transaction, true)
          assert.lengthOf(await readDue(session, due), 8)
          await readHeldKeys(session)
        }),
        recovery: Effect.all([
          releaseAbandoned(store),
          releaseUnkeyed(store, registry),
          tryUnreadableAgain(store, registry),
        ]),
        overdue: store.read("overdue", (session) => readOverdue(session, { due: 0, pk: 0 }, WEEK_MS, 200)),
        metrics: store.read("backlog", readBacklog),
        stuck: queries.stuck,
      }
      // PostgreSQL may change to a generic plan at the sixth use of a statement.
      for (let round = 0; round < 7; round++) {
        for (const [name, job] of Object.entries(jobs)) assert.isBelow(yield* rowsOf(job), 1_000, name)
        assert.isBelow(yield* rowsOf(queries.overview(["failed", "parked"])), COUNTED + 1_000, "faults")
      }
      assert.strictEqual(yield* queries.count({ state: "succeeded" }), 0)

      yield* sql("update blockwatcher_action_deliveries set state = 'cancelled' where created_at = 7")
      yield* TestClock.adjust("1 hour")
      yield* Effect.andThen(sweep, sweep)
      assert.strictEqual(yield* queries.count({ state: "cancelled" }), 0)
    }),
  )

  it.effect("of matches are not read by each pruning of their network", () =>
    Effect.gen(function* () {
      const { storage, store, sql, rowsOf } = yield* setUp(database)
      const owner = yield* claim(storage, "net")
      yield* storage.begin(owner, at(0))
      const actions = new Map([["transfers", ["credit"]]])
      for (let block = 1; block <= FAILED_MATCHES / 1_000; block++) {
        const matches = Array.from({ length: 1_000 }, (_, i) => match(at(block, i), { sinks: ["actions"] }))
        yield* storage.commitBatch(owner, batch(matches, { actions }))
        yield* TestClock.adjust(1)
      }
      yield* storage.commitBatch(owner, batch([], { upTo: at(1_000), checkpoint: at(1_000) }))
      yield* sql("update blockwatcher_action_deliveries set state = 'failed', settled_at = created_at")
      if (database === "PostgreSQL") yield* sql("analyze")
      yield* TestClock.setTime(2 * WEEK_MS)

      const step = storage.prune(owner, { journalDepth: 1, feedRetention: 0, actionRetention: WEEK_MS, limit: 500 })
      while (yield* step);
      const sweep = makeSweep(store, store, WEEK_MS)
      yield* sweep
      for (let round = 0; round < 3; round++) {
        yield* TestClock.adjust("20 minutes")
        assert.isFalse(yield* step, "one step reaches the end")
        assert.isBelow(yield* rowsOf(sweep), 1_000)
      }
      yield* sql("update blockwatcher_action_deliveries set state = 'succeeded' where pk = 2")
      const keptAt = (before: number) => store.read("kept", (session) => readKept(session, [0, 1, 2], before))
      assert.deepStrictEqual([yield* keptAt(0), yield* keptAt(WEEK_MS)], [new Set([1, 2]), new Set([1])])
    }),
  )
})
