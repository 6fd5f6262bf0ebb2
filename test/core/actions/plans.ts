import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { awaitKeys, beginClaim, claim, readHeldKeys } from "../../../core/actions/store/claim.ts"
import { readDue } from "../../../core/actions/store/due.ts"
import { sessionsOf } from "../../../core/actions/store/session.ts"
import type { Test } from "./contract/support.ts"
import { start } from "./program.ts"

const BACKLOG = 4_000

const READ = `select sum(pg_stat_get_xact_blocks_fetched(oid) + pg_stat_get_xact_tuples_returned(oid)) as total
  from pg_class where relname like 'blockwatcher%' or relname like 'matches%'`

/** The plans of PostgreSQL for a queue whose statistics are out of date. */
export const plans = (test: Test): void =>
  test("a claim reads little of a backlog, whatever the statistics say", (world) =>
    Effect.gen(function* () {
      const { orm, sql } = yield* start(world, [])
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
      const analyze = sql("vacuum analyze blockwatcher_events, blockwatcher_action_deliveries")
      yield* analyze
      yield* claimSome
      // Three keys have long queues. The deliveries without a key come last.
      yield* sql(`insert into blockwatcher_events (id, type, version, depth, created_at)
          select generate_series(1, ${BACKLOG}), 't', 1, 0, 0;
        insert into blockwatcher_action_deliveries (event_seq, action, match_id, state, attempts, due, created_at, awaited_key)
          select seq, 'a', id, 'waiting', 0, 0, 0, nullif((seq - 1) * 4 / ${BACKLOG}, 3) from blockwatcher_events`)
      const outcomes = {
        "planned while empty": yield* claimSome,
        "empty statistics": yield* Effect.andThen(sql("discard plans"), claimSome),
        "current statistics": yield* Effect.andThen(analyze, claimSome),
      }
      for (const [when, { claimed, read }] of Object.entries(outcomes)) {
        assert.strictEqual(claimed, 8 + 3, when)
        assert.isBelow(read, BACKLOG / 2, `pages and rows, ${when}`)
      }
    }))
