/*
 * The queries that start a new generation, so that no id or position of a lost database is used again. A restore runs
 * them on its copy of the backup, and a server on a PostgreSQL database that has lost commits.
 *
 * Deliveries that were waiting keep their ids. Matches that were waiting for a digest are then sent one by one.
 */
import { type Cursor, minCursor, startOf } from "../../model/cursor.ts"
import { isNewDatabase } from "../../model/hold/record.ts"
import { FEED_LEDGER } from "../../model/set-aside.ts"
import { columnsOf, cursorIn, rowOf } from "../columns.ts"
import { PipelineEntity, SourceRecordEntity } from "../entities/rows.ts"
import { firstNumber, GENERATION, generationOfEpoch, RESET_RECORD, RESTORED_RECORD } from "../generation.ts"
import { isSetAsideSql } from "../letter-reason.ts"
import { beginHold, holdSql, readHolds } from "../operations/holds.ts"
import { keepRecords } from "../operations/networks.ts"
import { RESTORED } from "../operations/pruned-ranges.ts"
import { all, type Queries, run } from "../queries.ts"
import { type FeedRestore, restoresOf } from "../restores.ts"
import { GREATEST, LEAST, type Sql, sql } from "../sql.ts"
import { reachedSql } from "./lineage.ts"
import { HOLD_TABLES } from "./tables.ts"

const p = columnsOf(PipelineEntity)
const r = columnsOf(SourceRecordEntity)
const PIPELINE = rowOf({ network: p.network, epoch: p.epoch, end: p.feedPosition, deleted: p.deleted })
const RECORD = rowOf({ key: r.key, value: r.value, cursor: cursorIn(r) })

const REPLACING = "ON CONFLICT (name) DO UPDATE SET value = excluded.value"

export const setCounter = (name: string, value: number): Queries<number> =>
  run(sql`INSERT INTO counters (name, value) VALUES ($1, $2) ${REPLACING}`, name, value)

/** Renumbers a network's feed so that its oldest item comes right after `first`. Returns by how much. */
function* moveFeed(network: string, first: number): Queries<number> {
  const [oldest] = yield* all<[number]>(
    sql`SELECT min(oldest) FROM (SELECT feed_position + 1 AS oldest FROM pipelines WHERE network = $1
      UNION ALL SELECT min(coalesce(position, ended_position)) FROM matches WHERE network = $1
      UNION ALL SELECT min(position) FROM spared_matches WHERE network = $1) positions`,
    network,
  )
  const by = first + 1 - oldest![0]
  for (const update of [
    "UPDATE matches SET position = position + $2, ended_position = ended_position + $2",
    "UPDATE spared_matches SET position = position + $2",
    "UPDATE feed_trims SET position = position + $2",
    "UPDATE pipelines SET feed_position = feed_position + $2",
  ]) {
    yield* run(sql`${update} WHERE network = $1`, network, by)
  }
  return by
}

/** Adds a record that no rollback removes. */
const putRecord = (network: string, key: string, value = "") =>
  keepRecords(network, { records: [{ key, value, cursor: startOf(0) }] })

const deleteRecords = (network: string, key: string) =>
  run(sql`DELETE FROM source_records WHERE network = $1 AND record_key = $2`, network, key)

/** Keeps what subscribers need to continue from their old positions. */
function* recordRestore(network: string, restore: FeedRestore): Queries<void> {
  const select = sql`SELECT ${RECORD} FROM source_records WHERE network = $1 AND record_key IN ($2, $3)`
  const records = yield* RECORD.all(select, network, RESTORED_RECORD, RESET_RECORD)
  // The earlier ones are written again, because they take up the cursor of the last reset, whose record is about to go.
  yield* deleteRecords(network, RESTORED_RECORD)
  for (const one of [...restoresOf(records, restore.from), restore])
    yield* putRecord(network, RESTORED_RECORD, JSON.stringify(one))
  // Only `markRestored` makes a reset due.
  if (records.length === 0) yield* putRecord(network, RESET_RECORD, "none due")
}

/**
 * Moves feed positions and epochs above those of earlier generations. Afterwards, the caller does the same with the row
 * numbers, which each database keeps in its own way. `lost` names the networks that read again.
 */
export function* startGeneration(generation: number, lost: ReadonlyArray<string>): Queries<void> {
  yield* run(sql`INSERT INTO counters ${reachedSql} WHERE true ${REPLACING}`)
  yield* setCounter(GENERATION, generation)
  const first = firstNumber(generation)
  for (const { network, epoch, end, deleted } of yield* PIPELINE.all(sql`SELECT ${PIPELINE} FROM pipelines`)) {
    const shift = yield* moveFeed(network, first)
    const after = lost.includes(network) ? yield* resumeCursor(network) : null
    if (deleted === 0)
      yield* recordRestore(network, { from: generationOfEpoch(epoch), to: generation, end, shift, after })
  }
  // Lives in a journal gap grow with `invalidations`, and must stay below those of the next generation.
  yield* run(sql`UPDATE pipelines SET epoch = $1, invalidations = ${LEAST}(invalidations, 1)`, first)
}

/**
 * The column `firing` without its key `unsent`. PostgreSQL's JSON type refuses some escapes, so there the text is cut:
 * `unsent` is always the first key.
 */
const WITHOUT_UNSENT: Sql = {
  sqlite: "json_remove(firing, '$.unsent')",
  postgres: `regexp_replace(firing, '^[{]"unsent":"[a-z]+",', '{')`,
}

/**
 * Records that a network may have delivered more than the database knows. A delivery that waited for confirmations, or
 * was set aside, may have been sent since, so a reorg retracts it, even at a sink that never got it.
 */
export function* markRestored(network: string): Queries<void> {
  for (const statement of [
    // These may have been sent since, so a reorg must retract them.
    sql`UPDATE deliveries SET state = 'offered' WHERE network = $1 AND settled_at IS NULL AND state = 'pending'`,
    sql`UPDATE deliveries SET attempts = 1 WHERE network = $1 AND state = 'unconfirmed'`,
    sql`UPDATE deliveries SET attempts = 1
      WHERE network = $1 AND state = 'dead' AND sink <> '${FEED_LEDGER}' AND ${isSetAsideSql("reason")}`,
    // These may have been resolved since, by a change that is lost.
    sql`UPDATE alert_states SET firing = '{"unsent":"repeat",' || substr(${WITHOUT_UNSENT}, 2)
      WHERE network = $1 AND status = 'firing'`,
    // No reset covers what these have delivered since, because it is before the network's cursor.
    sql`UPDATE rereads SET state = 'failed', reason = 'the database was restored, and its sinks may have got later matches'
      WHERE network = $1 AND state = 'running' AND (sinks <> '[]' OR recheck IS NOT NULL)`,
    // The same holds for rereads that began after the backup, so a missing delivery no longer proves anything there.
    sql`INSERT INTO pruned_ranges AS r (network, monitor, period, from_primary, to_primary)
      SELECT network, id, ${`${RESTORED}`}, 0, minted_primary FROM monitors JOIN pipelines USING (network)
      WHERE network = $1 AND minted_primary IS NOT NULL
      ON CONFLICT (network, monitor, period) DO UPDATE SET to_primary = ${GREATEST}(r.to_primary, excluded.to_primary)`,
  ]) {
    yield* run(statement, network)
  }
  yield* deleteRecords(network, RESET_RECORD)
  yield* putRecord(network, RESTORED_RECORD)
}

/**
 * Leaves the dead letters that a network has got back to the operator, who may have discarded one since and credited it by
 * hand. Returns how many were to be replayed automatically.
 */
export const cancelAutoReplays = (network: string): Queries<number> =>
  run(sql`UPDATE deliveries SET auto_replay = NULL WHERE network = $1 AND auto_replay = 1`, network)

/**
 * Replaces any hold, and all that could start one, with the hold of a restore. If the backup is of a copy on which a process
 * has already run, its own time is too late, so the earlier hold tells since when records may be missing.
 */
export function* holdAfterRestore(now: number, timeOfBackup: number | null): Queries<void> {
  const { records } = yield* readHolds()
  const earlier = records.filter((one) => !isNewDatabase(one))
  const times = [timeOfBackup, ...earlier.map(({ missingSince }) => missingSince)]
  const hasReadOn = earlier.some((one) => one.hasReadOn)
  for (const table of HOLD_TABLES) yield* run(sql`DELETE FROM ${table}`)
  yield* run(holdSql.resetHeldNetworks)
  yield* beginHold("restored", now, times.every((time) => time !== null) ? Math.min(...times) : null, hasReadOn)
}

/** The cursor after which a network continues to read. Null if it has not started. */
export function* resumeCursor(network: string): Queries<Cursor | null> {
  const found = yield* all<readonly [number, number]>(
    sql`SELECT minted_primary, minted_secondary FROM pipelines WHERE network = $1 AND minted_primary IS NOT NULL
      UNION ALL SELECT from_primary, from_secondary FROM invalidations WHERE network = $1`,
    network,
  )
  const cursors = found.map(([primary, secondary]) => ({ primary, secondary }))
  return cursors.length === 0 ? null : cursors.reduce(minCursor)
}
