/* Reads what a rollback would retract, and what it could not. */
import type { Cursor } from "../../model/cursor.ts"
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
}

export const rewindPreviewSql = {
  matchesToRetract: sql`SELECT pk, primary_pos, secondary_pos, coalesce(kept_primary, primary_pos), monitor, revision, position
    FROM matches ${indexedBy("matches_identity")}
    WHERE network = $1 AND (primary_pos, secondary_pos) >= ($2, $3) AND ended = 0
    AND NOT (primary_pos + 0 = $2 AND secondary_pos + 0 = $3 AND pk + 0 <= $4)
    ORDER BY primary_pos, secondary_pos, pk LIMIT $5`,
  prunedMonitors: sql`SELECT monitor FROM pruned_matches WHERE network = $1 AND to_primary >= $2
    UNION ALL SELECT monitor FROM pruned_ranges WHERE network = $1 AND to_primary >= $2`,
}

type MatchTuple = readonly [
  pk: number,
  primary: number,
  secondary: number,
  keptAt: number,
  monitor: string,
  revision: string,
  position: number | null,
]

export const rewindPreviewOperations = ({ read }: Database): RewindPreviewOperations => ({
  matchesToRetract: (network, after, limit) =>
    read("matchesToRetract", function* () {
      const place = [after.cursor.primary, after.cursor.secondary, after.pk]
      const rows = yield* all<MatchTuple>(rewindPreviewSql.matchesToRetract, network, ...place, limit)
      const recipients = yield* recipientsOf(
        network,
        rows.map(([pk, , , keptAt]) => ({ pk, keptAt })),
      )
      return rows.map(([pk, primary, secondary, , monitor, revision, position]) => {
        const own = recipients(pk).filter(({ state }) => state !== "cancelled" && state !== "silenced")
        const sinks = position === null && isUnseen(own) ? null : [...new Set(own.map(({ sink }) => sink))]
        return { pk, cursor: { primary, secondary }, monitor, revision, sinks }
      })
    }),

  prunedMonitors: (network, from) =>
    read("prunedMonitors", function* () {
      return [...new Set((yield* all<[string]>(rewindPreviewSql.prunedMonitors, network, from)).flat())]
    }),
})
