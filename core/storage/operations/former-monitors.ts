/*
 * The id of a monitor is part of the ids of its matches. So after a rename, a sink may hold an event under the id that
 * the former monitor gave it. Nothing records a rename, so any monitor that the network no longer runs may be that one,
 * and so may one that is left over.
 */
import { type Cursor, formatCursor } from "../../model/cursor.ts"
import { columnsOf, cursorIn, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import { all, type Queries } from "../queries.ts"
import { sql } from "../sql.ts"
import { type PrunedHistory, readPrunedHistory } from "./pruned-ranges.ts"
import { rewindPreviewSql } from "./rewind-preview.ts"

const m = columnsOf(MatchEntity)
const MATCH = rowOf({ monitor: m.monitor, id: m.id, cursor: cursorIn(m) })

export const formerMonitorSql = {
  definitionOnNetwork: sql`SELECT definition FROM monitors WHERE network = $1 AND id = $2`,
  matchesAtCursors: {
    sqlite: `SELECT ${MATCH.sqlite} FROM matches INDEXED BY matches_identity
      WHERE network = $1 AND primary_pos = $2 AND secondary_pos = $3`,
    postgres: `SELECT n.* FROM unnest($2::bigint[], $3::bigint[]) u(p, s)
      CROSS JOIN LATERAL (SELECT ${MATCH.postgres} FROM matches
        WHERE network = $1 AND primary_pos = u.p AND secondary_pos = u.s OFFSET 0) n`,
  },
}

interface FormerMonitor {
  readonly pruned: PrunedHistory
  /** Its stored matches, by their formatted cursor. */
  readonly matches: ReadonlyMap<string, ReadonlyArray<{ readonly id: string; readonly cursor: Cursor }>>
}

/** The deleted, disabled, moved and left over monitors that may have matched at these cursors. */
export function* readFormerMonitors(
  network: string,
  at: ReadonlyArray<Cursor>,
  leftOver: ReadonlyArray<string>,
): Queries<ReadonlyArray<FormerMonitor>> {
  const cursors = [...new Map(at.map((cursor) => [formatCursor(cursor), cursor])).values()]
  const primaries = cursors.map(({ primary }) => primary)
  const secondaries = cursors.map(({ secondary }) => secondary)
  const rows = yield* MATCH.all(formerMonitorSql.matchesAtCursors, network, primaries, secondaries)
  const stored = Map.groupBy(rows, ({ monitor }) => monitor)
  const first = primaries.reduce((a, b) => Math.min(a, b))
  const pruned = yield* all<[monitor: string]>(rewindPreviewSql.prunedMonitors, network, first)

  const former: Array<FormerMonitor> = []
  for (const monitor of new Set([...stored.keys(), ...pruned.flat()])) {
    const [row] = yield* all<[definition: string]>(formerMonitorSql.definitionOnNetwork, network, monitor)
    if (row !== undefined && JSON.parse(row[0]).enabled && !leftOver.includes(monitor)) continue
    const own = (stored.get(monitor) ?? []).map(({ id, cursor }) => ({ id, cursor }))
    former.push({
      pruned: yield* readPrunedHistory(network, monitor),
      matches: Map.groupBy(own, ({ cursor }) => formatCursor(cursor)),
    })
  }
  return former
}
