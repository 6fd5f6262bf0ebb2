/* Reads what a rollback would retract, and what it could not. */
import { Struct } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import { columnsOf, computed, cursorIn, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import { actionOf, MAKES_CHANGING_CALLS } from "../events.ts"
import { all, type Database, type Read } from "../queries.ts"
import { indexedBy, sql } from "../sql.ts"
import { isUnseen, recipientsOf } from "./recipients.ts"

export interface MatchToRetract {
  readonly pk: number
  readonly cursor: Cursor
  readonly monitor: string
  /** The `matchRevision` of the definition that made it. */
  readonly revision: string
  /** The sinks that have it or are to get it. Null if it only records that the predicate failed. */
  readonly sinks: ReadonlyArray<string> | null
}

export interface RewindPreviewOperations {
  /** A page of the stored canonical matches, ordered by cursor and key. */
  readonly matchesToRetract: (
    network: string,
    after: Pick<MatchToRetract, "cursor" | "pk">,
    limit: number,
  ) => Read<ReadonlyArray<MatchToRetract>>
  /** The monitors, also deleted ones, of which rows from this primary on were pruned. */
  readonly prunedMonitors: (network: string, from: number) => Read<ReadonlyArray<string>>
  /** Whether any process has ever announced a call that is not `safe`. A worker may be stopped for the rewind. */
  readonly hasChangingCalls: () => Read<boolean>
}

const m = columnsOf(MatchEntity)
const MATCH = rowOf({
  ...Struct.pick(m, ["pk", "monitor", "revision", "position"]),
  cursor: cursorIn(m),
  keptAt: computed<number>("coalesce(kept_primary, primary_pos)"),
})

export const rewindPreviewSql = {
  matchesToRetract: sql`SELECT ${MATCH} FROM matches ${indexedBy("matches_identity")}
    WHERE network = $1 AND (primary_pos, secondary_pos) >= ($2, $3) AND ended = 0
    AND NOT (primary_pos + 0 = $2 AND secondary_pos + 0 = $3 AND pk + 0 <= $4)
    ORDER BY primary_pos, secondary_pos, pk LIMIT $5`,
  prunedMonitors: sql`SELECT monitor FROM pruned_matches WHERE network = $1 AND to_primary >= $2
    UNION ALL SELECT monitor FROM pruned_ranges WHERE network = $1 AND to_primary >= $2`,
  // It steps from action to action, because each has a row for every monitor that it ever had.
  changingCalls: sql`WITH RECURSIVE names (action) AS (
      SELECT (SELECT action FROM blockwatcher_known_actions WHERE action > '' ORDER BY action LIMIT 1)
      UNION ALL SELECT (SELECT action FROM blockwatcher_known_actions WHERE action > names.action ORDER BY action LIMIT 1)
      FROM names WHERE action IS NOT NULL)
    SELECT 1 FROM names WHERE (SELECT 1 FROM blockwatcher_known_actions WHERE action = names.action AND type = $1) = 1`,
}

export const rewindPreviewOperations = ({ read }: Database): RewindPreviewOperations => ({
  matchesToRetract: (network, after, limit) =>
    read("matchesToRetract", function* () {
      const place = [after.cursor.primary, after.cursor.secondary, after.pk]
      const rows = yield* MATCH.all(rewindPreviewSql.matchesToRetract, network, ...place, limit)
      const recipients = yield* recipientsOf(network, rows)
      return rows.map(({ pk, cursor, monitor, revision, position }) => {
        const own = recipients(pk).filter(
          ({ state, sink }) => state !== "cancelled" && state !== "silenced" && actionOf(sink) === null,
        )
        const sinks = position === null && isUnseen(own) ? null : [...new Set(own.map(({ sink }) => sink))]
        return { pk, cursor, monitor, revision, sinks }
      })
    }),

  prunedMonitors: (network, from) =>
    read("prunedMonitors", function* () {
      return [...new Set((yield* all<[string]>(rewindPreviewSql.prunedMonitors, network, from)).flat())]
    }),

  hasChangingCalls: () =>
    read("hasChangingCalls", function* () {
      return (yield* all(rewindPreviewSql.changingCalls, MAKES_CHANGING_CALLS)).length > 0
    }),
})
