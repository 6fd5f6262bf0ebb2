import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { awaitKeys, beginClaim, claim, readHeldKeys } from "../../../core/actions/store/claim.ts"
import { readDue } from "../../../core/actions/store/due.ts"
import { sessionsOf } from "../../../core/actions/store/session.ts"
import type { Test } from "./contract/fixtures.ts"
import { start } from "./program.ts"

const BACKLOG = 4_000

const READ = `select sum(pg_stat_get_xact_blocks_fetched(oid) + pg_stat_get_xact_tuples_returned(oid)) as total
  from pg_class where relname like 'blockwatcher%' or relname like 'matches%'`

/** The plans of PostgreSQL for a queue whose statistics are out of date. */
export const plans = (test: Test): void =>
  test("a claim reads little of a backlog, whatever the statistics say", (databases) =>
    Effect.gen(function* () {
      const { orm, sql } = yield* start(databases, [])
      const claimSome = Effect.promise(() =>
        sessionsOf(orm, "postgres").begin(async (transaction) => {
          const read = async () => Number((await transaction.all<{ total: string }>(READ))[0]!.total)
          const before = await read()
          const session = await beginClaim(transaction, true)
          const query = { subscribers: [{ action: "a", type: "t" }], limit: 8, withMatches: true, now: 1 }
          const due = await readDue(session, { ...query, withKeys: true })
          await readDue(session, { ...query, withKeys: false })
          await readHeldKeys(session)
          const leases = [{ pk: 0 }, ...due].map(({ pk }) => ({ pk, key: "k", until: 1 }))
          await awaitKeys(session, leases)
          return { claimed: (await claim(session, "holder", leases)).size, read: (await read()) - before }
        }),
      )
      const analyze = sql("vacuum (analyze, truncate false) blockwatcher_events, blockwatcher_action_deliveries")
      // Three keys have long queues. The deliveries without a key come last. Every event has its own time, because
      // PostgreSQL 18 can skip through a wrong index whose first columns have few values.
      const fill = sql(`insert into blockwatcher_events (id, type, version, depth, created_at)
          select n, 't', 1, 0, n from generate_series(1, ${BACKLOG}) n;
        insert into blockwatcher_action_deliveries (event_seq, action, match_id, state, attempts, due, created_at, awaited_key)
          select seq, 'a', id, 'waiting', 0, 0, 0, nullif((created_at - 1) * 4 / ${BACKLOG}, 3) from blockwatcher_events`)
      // An empty table keeps the statistics of its columns, so these make it seem that no delivery ever runs.
      const fillWithFinished = sql(`insert into blockwatcher_events (id, type, version, depth, created_at)
          select n, 't', 1, 0, n from generate_series(1, 40) n;
        insert into blockwatcher_action_deliveries (event_seq, action, match_id, state, attempts, due, created_at)
          select seq, 'other', id, 'succeeded', 0, 0, 0 from blockwatcher_events`)
      const empty = sql("delete from blockwatcher_action_deliveries; delete from blockwatcher_events")
      const claimAfter = (...steps: ReadonlyArray<Effect.Effect<unknown>>) =>
        Effect.andThen(Effect.all(steps), claimSome)
      const outcomes = {
        "planned while empty": yield* claimAfter(fillWithFinished, analyze, empty, analyze, claimSome, fill),
        "empty statistics": yield* claimAfter(sql("discard plans")),
        "current statistics": yield* claimAfter(analyze),
        "statistics of an emptied queue": yield* claimAfter(empty, analyze, fill),
      }
      for (const [when, { claimed, read }] of Object.entries(outcomes)) {
        assert.strictEqual(claimed, 8 + 3, when)
        assert.isBelow(read, BACKLOG / 3, `pages and rows, ${when}`)
      }
    }))
