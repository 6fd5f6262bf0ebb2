import type { NetworkRow } from "../network-row.ts"
import { all, type Queries } from "../queries.ts"
import { sql } from "../sql.ts"
import type { CommitResult, CommitInput } from "./committing.ts"

export const listFenceSql = {
  newerFixedRemoval: sql`SELECT 1 FROM list_marks m
    WHERE m.network = $1 AND m.seq > $2 AND m.adds_from > m.removes_from AND m.removes_from <= $3
      AND (SELECT e.kind FROM list_entries e WHERE e.seq = m.seq) = 'remove' LIMIT 1`,
}

/**
 * Refuses a batch that was matched without a removal after the head, and reaches beyond that head. Otherwise a moved value
 * would match in its old list now, and in its new one when the blocks are read again. Null if the batch may be committed.
 */
export function* refuseOvertaken(
  network: NetworkRow,
  { listRevision, matches, upTo }: CommitInput,
): Queries<CommitResult | null> {
  if (listRevision === undefined || matches.length === 0) return null
  const removals = yield* all(listFenceSql.newerFixedRemoval, network.id, listRevision, upTo.primary)
  if (removals.length === 0) return null
  return { rows: [], silenced: [], feedPosition: network.feedPosition, published: 0, isRefused: true }
}
