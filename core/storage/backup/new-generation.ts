import { type Cursor, minCursor, startOf } from "../../model/cursor.ts"
import { columnsOf, cursorIn, rowOf } from "../columns.ts"
import { PipelineEntity, SourceRecordEntity } from "../entities/rows.ts"
import { firstNumber, GENERATION, generationOfEpoch, RESET_RECORD, RESTORED_RECORD } from "../generation.ts"
import { RESTORED } from "../operations/pruned-ranges.ts"
import { type FeedRestore, restoresOf } from "../restores.ts"
import { type Native, rows } from "../sqlite/native.ts"
import { recordEndOfGeneration } from "./lineage.ts"
import { column, raiseLastKey } from "./sqlite-file.ts"
import { COUNTERS, GENERATED_KEYS } from "./tables.ts"

const [p, r] = [columnsOf(PipelineEntity), columnsOf(SourceRecordEntity)]
const PIPELINE = rowOf({ network: p.network, epoch: p.epoch, end: p.feedPosition, deleted: p.deleted })
const RECORD = rowOf({ key: r.key, value: r.value, cursor: cursorIn(r) })

/** Renumbers a network's feed so that its oldest item comes right after `first`. Returns by how much. */
const moveFeed = (native: Native, network: string, first: number): number => {
  const [oldest] = column<number>(
    native,
    `SELECT min(oldest) FROM (SELECT feed_position + 1 AS oldest FROM pipelines WHERE network = ?
      UNION ALL SELECT min(coalesce(position, ended_position)) FROM matches WHERE network = ?
      UNION ALL SELECT min(position) FROM spared_matches WHERE network = ?)`,
    network,
    network,
    network,
  )
  const by = first + 1 - oldest!
  for (const update of [
    `UPDATE matches SET position = position + ${by}, ended_position = ended_position + ${by}`,
    `UPDATE spared_matches SET position = position + ${by}`,
    `UPDATE feed_trims SET position = position + ${by}`,
    `UPDATE pipelines SET feed_position = feed_position + ${by}`,
  ]) {
    native.prepare(`${update} WHERE network = ?`).run(network)
  }
  return by
}

/** Adds a record that no rollback removes. */
const putRecord = (native: Native, network: string, key: string, value = ""): void => {
  const { primary, secondary } = startOf(0)
  native
    .prepare("INSERT OR IGNORE INTO source_records VALUES (?, ?, ?, ?, ?)")
    .run(network, key, value, primary, secondary)
}

/** Keeps what subscribers need to continue from their old positions. */
const recordRestore = (native: Native, network: string, restore: FeedRestore): void => {
  const records = rows(native, `SELECT ${RECORD.sqlite} FROM source_records WHERE network = ? AND record_key IN (?, ?)`)
    .all(network, RESTORED_RECORD, RESET_RECORD)
    .map((tuple) => RECORD.decode(tuple))
  // The earlier ones are written again, because they take up the cursor of the last reset, whose record is about to go.
  native.prepare("DELETE FROM source_records WHERE network = ? AND record_key = ?").run(network, RESTORED_RECORD)
  for (const one of [...restoresOf(records, restore.from), restore])
    putRecord(native, network, RESTORED_RECORD, JSON.stringify(one))
  // Only `markRestored` makes a reset due.
  if (records.length === 0) putRecord(native, network, RESET_RECORD, "none due")
}

/** Moves all numbers above those of earlier generations. `lost` names the networks that read again. */
export const startGeneration = (native: Native, generation: number, lost: ReadonlyArray<string>): void => {
  recordEndOfGeneration(native)
  const first = firstNumber(generation)
  const setCounter = native.prepare("INSERT OR REPLACE INTO counters (name, value) VALUES (?, ?)")
  setCounter.run(GENERATION, generation)
  for (const name of COUNTERS) setCounter.run(name, first)
  for (const { table } of GENERATED_KEYS) raiseLastKey(native, table, first)
  for (const tuple of rows(native, `SELECT ${PIPELINE.sqlite} FROM pipelines`).all()) {
    const { network, epoch, end, deleted } = PIPELINE.decode(tuple)
    const shift = moveFeed(native, network, first)
    const after = lost.includes(network) ? resumeCursor(native, network) : null
    if (deleted === 0)
      recordRestore(native, network, { from: generationOfEpoch(epoch), to: generation, end, shift, after })
  }
  // Lives in a journal gap grow with `invalidations`, and must stay below those of the next generation.
  native.exec(`UPDATE pipelines SET epoch = ${first}, invalidations = min(invalidations, 1)`)
}

/** Records that a network may have delivered more than the database knows. */
export const markRestored = (native: Native, network: string): void => {
  // These may have been sent since, so a reorganisation must retract them.
  native
    .prepare("UPDATE deliveries SET state = 'offered' WHERE network = ? AND settled_at IS NULL AND state = 'pending'")
    .run(network)
  // These may have been resolved since, by a change that is lost.
  native
    .prepare(
      `UPDATE alert_states SET firing = '{"unsent":"repeat",' || substr(json_remove(firing, '$.unsent'), 2)
      WHERE network = ? AND status = 'firing'`,
    )
    .run(network)
  // No reset covers what these have delivered since, because it is before the network's cursor.
  native
    .prepare(
      `UPDATE rereads SET state = 'failed', reason = 'the database was restored, and its sinks may have got later matches'
      WHERE network = ? AND state = 'running' AND (sinks <> '[]' OR recheck IS NOT NULL)`,
    )
    .run(network)
  // The same holds for rereads that began after the backup, so a missing delivery no longer proves anything there.
  native
    .prepare(
      `INSERT INTO pruned_ranges (network, monitor, period, from_primary, to_primary)
      SELECT network, id, ${RESTORED}, 0, minted_primary FROM monitors JOIN pipelines USING (network)
      WHERE network = ? AND minted_primary IS NOT NULL
      ON CONFLICT DO UPDATE SET to_primary = max(to_primary, excluded.to_primary)`,
    )
    .run(network)
  native.prepare("DELETE FROM source_records WHERE network = ? AND record_key = ?").run(network, RESET_RECORD)
  putRecord(native, network, RESTORED_RECORD)
}

/** The cursor after which a network continues to read. Null if it has not started. */
export const resumeCursor = (native: Native, network: string): Cursor | null => {
  const cursors = rows<readonly [number, number]>(
    native,
    `SELECT minted_primary, minted_secondary FROM pipelines WHERE network = ? AND minted_primary IS NOT NULL
      UNION ALL SELECT from_primary, from_secondary FROM invalidations WHERE network = ?`,
  )
    .all(network, network)
    .map(([primary, secondary]) => ({ primary, secondary }))
  return cursors.length === 0 ? null : cursors.reduce(minCursor)
}
