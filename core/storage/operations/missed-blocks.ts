/*
 * Keeps the blocks that a network read before one of its monitors was added, so that the feed lacks their matches.
 *
 * A new monitor has missed everything: `missed_from` is 0, and `missed_to` is null. When it first takes effect, `missed_to`
 * becomes the last block before that. A rollback lowers it, because the network then reads those blocks with the monitor.
 * A finished backfill cuts its blocks off either end, and the first one keeps `missed_to` in `first_missed_to`. Edits change
 * nothing, so a monitor that took effect after that block has been edited or disabled.
 *
 * For example, a network starts at block 1, and a monitor is added after block 100. It has missed 1 to 100. After a
 * backfill from block 60, it has missed 1 to 59.
 */
import { nextOf } from "../../model/cursor.ts"
import { holds, type PrimaryRange } from "../../model/ranges.ts"
import { columnsOf, rowOf } from "../columns.ts"
import { MonitorEntity } from "../entities/resources.ts"
import { PipelineEntity } from "../entities/rows.ts"
import { cursorOf } from "../network-row.ts"
import { type Queries, run } from "../queries.ts"
import { LEAST, sql } from "../sql.ts"

export interface MissedBlocks {
  /** The blocks from the network's start on that the monitor has missed so far, or null if there are none. */
  readonly range: PrimaryRange | null
  /** Whether it can still miss more, because it has not taken effect yet. */
  readonly mayGrow: boolean
  /** The block after which it first took effect. Null until it has, and if a release before 0.13.0 has stored it. */
  readonly hadEffectAfter: number | null
}

const m = columnsOf(MonitorEntity, "m")
const p = columnsOf(PipelineEntity, "p")
const MISSED = rowOf({
  from: m.missedFrom,
  to: m.missedTo,
  firstTo: m.firstMissedTo,
  startPrimary: p.startPrimary,
  startSecondary: p.startSecondary,
  lastRead: p.committedPrimary,
})

export const missedBlockSql = {
  missedBlocks: sql`SELECT ${MISSED} FROM monitors m LEFT JOIN pipelines p ON p.network = m.network WHERE m.id = $1`,
  setMissedBlocks: sql`UPDATE monitors SET missed_from = $2, missed_to = $3,
    first_missed_to = coalesce(first_missed_to, missed_to) WHERE id = $1`,
  lowerMissedBlocks: sql`UPDATE monitors SET missed_to = ${LEAST}(missed_to, $2),
    first_missed_to = CASE WHEN first_missed_to IS NOT NULL THEN $2 END
    WHERE network = $1 AND coalesce(first_missed_to, missed_to) > $2`,
}

export function* readMissedBlocks(monitor: string): Queries<MissedBlocks> {
  const [row] = yield* MISSED.all(missedBlockSql.missedBlocks, monitor)
  if (row === undefined || row.from === null) return { range: null, mayGrow: false, hadEffectAfter: null }
  const effect = { mayGrow: row.to === null, hadEffectAfter: row.firstTo ?? row.to }
  const start = cursorOf(row.startPrimary, row.startSecondary)
  const to = row.to ?? row.lastRead
  if (start === null || to === null || to <= start.primary) return { range: null, ...effect }
  const from = Math.max(row.from, nextOf(start))
  return { range: from <= to ? { from, to } : null, ...effect }
}

/** Notes that a backfill has read these blocks. If they are in the middle of the missed ones, those stay as they are. */
export function* noteBackfilled(monitor: string, read: PrimaryRange): Queries<void> {
  const { range: missed } = yield* readMissedBlocks(monitor)
  if (missed === null) return
  if (holds(read, missed.from)) yield* run(missedBlockSql.setMissedBlocks, monitor, read.to + 1, missed.to)
  else if (holds(read, missed.to)) yield* run(missedBlockSql.setMissedBlocks, monitor, missed.from, read.from - 1)
}
