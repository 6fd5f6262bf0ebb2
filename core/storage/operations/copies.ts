/*
 * Notices that a database is not the one that was last in use, and stores a hold for that.
 *
 * - Each process keeps a sign of life, and marks it when it stops cleanly. A copy of a running server's data has a sign
 *   without that mark, and looks like the database of a crashed server. After 15 minutes, either is `left_open`.
 * - `pg_restore` creates the tables anew, so their OIDs differ from the recorded ones, however young the dump is.
 *
 * A hold is always stored before the sign or the OID that hides its cause. So a process that finds a fresh sign also finds
 * the hold of the process that wrote it, and a crash in between only makes the next start find the cause again.
 */
import { columnsOf, rowOf } from "../columns.ts"
import { SignOfLifeEntity } from "../entities/holds.ts"
import { isGone } from "../holder.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { type Sql, sql } from "../sql.ts"
import { beginHold } from "./holds.ts"
import { RESOURCES } from "./resources.ts"

/** How often a process renews its sign of life. */
export const SIGN_EVERY_MS = 30_000

/** The age from which an unmarked sign of life may be that of an old copy. */
const LEFT_OPEN_MS = 15 * 60_000

/** The age from which another process counts as dead. It allows for clocks that differ by a minute. */
const DEAD_MS = 2 * SIGN_EVERY_MS + 60_000

/** The tables that a process uses: those of the runtime, or those of the event store that some actions write to. */
export interface UsedTables {
  readonly store: string
  /** Two programs can have stores with one name in different databases, so the actions tell which store is meant. */
  readonly actions: ReadonlyArray<string>
  /** The result of `TABLE_ID` in that store. */
  readonly tableId: string | null
}

export interface CopyOperations {
  /** Looks for the causes of a hold, and then stores a process's first sign of life. */
  readonly signIn: (holder: string, now: number) => Read<void>
  /** Renews a process's sign of life. It also compares the runtime's tables, because a dump can be restored under it. */
  readonly renewSign: (holder: string, now: number) => Read<void>
  /** Marks a process's sign of life as a clean stop. */
  readonly signOut: (holder: string, now: number) => Read<void>
  /** Stores a hold if the tables of an event store are not the recorded ones, and records them. */
  readonly compareEventStore: (tables: UsedTables, now: number) => Read<void>
}

/**
 * Identifies the tables of a store, and is null on SQLite. Two new servers give out the same OIDs for the same dump, so the
 * server's identifier is a part of it. A physical replica has both.
 */
export const TABLE_ID: Sql = {
  sqlite: "SELECT NULL AS id",
  postgres: `SELECT system_identifier || ' ' || to_regclass('blockwatcher_handled_deliveries')::oid AS id
    FROM pg_control_system()`,
}

/** The key of the runtime's own tables in `blockwatcher_table_ids`. */
export const RUNTIME_TABLES = { store: "runtime", action: "" }

const SIGN = rowOf(columnsOf(SignOfLifeEntity))

export const copySql = {
  signs: sql`SELECT ${SIGN} FROM blockwatcher_signs_of_life WHERE holder > ''`,
  putSign: sql`INSERT INTO blockwatcher_signs_of_life (holder, seen_at, has_stopped) VALUES ($1, $2, $3)
    ON CONFLICT (holder) DO UPDATE SET seen_at = excluded.seen_at, has_stopped = excluded.has_stopped`,
  forgetSign: sql`DELETE FROM blockwatcher_signs_of_life WHERE holder = $1 AND seen_at = $2`,
  isUnused: sql`SELECT 1 FROM counters WHERE name = '${RESOURCES}' AND value = 0
    AND NOT EXISTS (SELECT 1 FROM blockwatcher_holds WHERE cause > '')`,
  tableIds: sql`SELECT action, table_id FROM blockwatcher_table_ids WHERE store = $1`,
  putTableId: sql`INSERT INTO blockwatcher_table_ids (store, action, table_id) VALUES ($1, $2, $3)
    ON CONFLICT (store, action) DO UPDATE SET table_id = excluded.table_id`,
  replaceTableId: sql`UPDATE blockwatcher_table_ids SET table_id = $3 WHERE store = $1 AND table_id = $2`,
  forgetTableId: sql`DELETE FROM blockwatcher_table_ids WHERE store = $1 AND table_id = $2`,
}

/** Records the tables that are in use. If others were recorded, it first runs `onReplaced`. */
function* compareTables({ store, actions, tableId }: UsedTables, onReplaced: Queries<void>): Queries<void> {
  const recorded = new Map(yield* all<[string, string]>(copySql.tableIds, store))
  const oldIds = new Set(actions.flatMap((action) => recorded.get(action) ?? []).filter((id) => id !== tableId))
  if (oldIds.size > 0) yield* onReplaced
  // This includes the actions of other processes, whose start would otherwise begin the hold again.
  for (const oldId of oldIds)
    yield* tableId === null
      ? run(copySql.forgetTableId, store, oldId)
      : run(copySql.replaceTableId, store, oldId, tableId)
  if (tableId === null) return
  for (const action of actions) if (!recorded.has(action)) yield* run(copySql.putTableId, store, action, tableId)
}

function* readNewestSign(): Queries<number | null> {
  const signs = yield* SIGN.all(copySql.signs)
  return signs.length === 0 ? null : Math.max(...signs.map(({ seenAt }) => seenAt))
}

function* compareRuntimeTables(now: number): Queries<void> {
  const [[tableId]] = (yield* all(TABLE_ID)) as [[string | null]]
  function* onReplaced() {
    yield* beginHold("tables_replaced", now, yield* readNewestSign())
  }
  yield* compareTables({ store: RUNTIME_TABLES.store, actions: [RUNTIME_TABLES.action], tableId }, onReplaced())
}

/**
 * Stores a process's sign, and deletes those of the processes that have ended. So a crash counts only until another process
 * has outlived it. The sign of a running process stays, or a short script would make its copy look cleanly stopped.
 */
function* putSign(holder: string, now: number, hasStopped: boolean): Queries<void> {
  yield* run(copySql.putSign, holder, Math.floor(now), Number(hasStopped))
  for (const other of yield* SIGN.all(copySql.signs)) {
    const hasEnded = other.hasStopped === 1 || now - other.seenAt > DEAD_MS || isGone(other.holder)
    if (other.holder !== holder && hasEnded) yield* run(copySql.forgetSign, other.holder, other.seenAt)
  }
}

export const copyOperations = ({ read }: Database): CopyOperations => ({
  signIn: (holder, now) =>
    read("signIn", function* () {
      const signs = yield* SIGN.all(copySql.signs)
      const newest = Math.max(...signs.map(({ seenAt }) => seenAt))
      if (signs.length === 0 && (yield* all(copySql.isUnused)).length > 0) yield* beginHold("new_database", now, null)
      if (signs.some(({ hasStopped }) => hasStopped === 0) && now - newest > LEFT_OPEN_MS)
        yield* beginHold("left_open", now, newest)
      yield* compareRuntimeTables(now)
      yield* putSign(holder, now, false)
    }),

  renewSign: (holder, now) =>
    read("renewSign", function* () {
      yield* compareRuntimeTables(now)
      yield* putSign(holder, now, false)
    }),

  signOut: (holder, now) => read("signOut", () => putSign(holder, now, true)),

  compareEventStore: (tables, now) =>
    read("compareEventStore", () => compareTables(tables, beginHold("event_store_replaced", now, null))),
})
