/*
 * A journal gap is a reorg that a rollback could not follow to its beginning, so receivers may hold orphaned
 * matches and lack canonical ones. It is stored among the source's records, in the last transaction of that rollback.
 */
import { type Cursor, isAfter, nextOf } from "../../model/cursor.ts"
import type { NetworkRow, Owner } from "../network-row.ts"
import { all, type Database, type Queries, type Read, run, type Write } from "../queries.ts"
import { anyOf, sql } from "../sql.ts"
import { keepRecords, networkSql } from "./networks.ts"
import { rewindPreviewSql } from "./rewind-preview.ts"

export const JOURNAL_GAP_KEY = "blockwatcher:journal-gap"

/** The cause of an operator's invalidation. All releases store this text, so it must not change. */
export const BY_OPERATOR = "rewound by an operator"

export interface JournalGap {
  readonly network: string
  /** The primary to which the network was rolled back. */
  readonly primary: number
  /** The time of that rollback, in ms since 1970. */
  readonly since: number
}

export interface JournalGapOperations {
  readonly journalGaps: (networks: ReadonlyArray<string>) => Read<ReadonlyArray<JournalGap>>
  readonly forgetJournalGaps: (owner: Owner) => Write<void>
}

export const journalGapSql = {
  journalGaps: sql`SELECT network, primary_pos, value FROM source_records WHERE network ${anyOf("$1", "text")} AND record_key = $2`,
  // The sum keeps the database from walking the records of all keys in the order of their cursors.
  deleteJournalGaps: sql`DELETE FROM source_records WHERE network = $1 AND record_key = $2 AND primary_pos + 0 >= $3`,
}

/**
 * Stores the gap that a rollback leaves, or ends the gaps that an operator's rewind repairs. It must run before the
 * rollback moves the network and deletes its anchors.
 */
export function* noteJournalGap(
  network: NetworkRow,
  { from, cause }: { readonly from: Cursor; readonly cause: string },
  journalDepth: number,
  now: number,
): Queries<void> {
  const { id, start } = network
  const next = nextOf(from)
  const swept = network.sweptPrimary ?? -Infinity
  const passesGap = (yield* run(journalGapSql.deleteJournalGaps, id, JOURNAL_GAP_KEY, from.primary)) > 0
  const isFork = cause !== BY_OPERATOR
  // What was pruned before an earlier rollback beyond the journal was dealt with then.
  const countsPruned = passesGap || (isFork && swept > (network.prunedPrimary ?? -Infinity))
  const leavesPruned =
    countsPruned && next < swept && (yield* all(rewindPreviewSql.prunedMonitors, id, next)).length > 0

  // A source that finds none of its anchors on the chain invalidates from the oldest one on.
  const anchors = (yield* all<[primary: number]>(networkSql.anchors, id, next, 2)).map(([primary]) => primary)
  const isUnanchored =
    anchors.every((primary) => primary > from.primary) &&
    (anchors.length > 0 || from.primary < network.history(journalDepth).journalFrom)
  const mayBeginEarlier = isFork && (passesGap || isUnanchored) && (start === null || isAfter(from, start))

  if (leavesPruned || mayBeginEarlier)
    yield* keepRecords(id, { records: [{ key: JOURNAL_GAP_KEY, value: `${now}`, cursor: from }] })
}

export const journalGapOperations = ({ read, write }: Database): JournalGapOperations => ({
  journalGaps: (networks) =>
    read("journalGaps", function* () {
      const rows = yield* all<[string, number, string]>(journalGapSql.journalGaps, networks, JOURNAL_GAP_KEY)
      return rows.map(([network, primary, since]) => ({ network, primary, since: Number(since) }))
    }),

  forgetJournalGaps: (owner) =>
    write("forgetJournalGaps", owner, function* ({ id }) {
      yield* run(journalGapSql.deleteJournalGaps, id, JOURNAL_GAP_KEY, Number.MIN_SAFE_INTEGER)
    }),
})
