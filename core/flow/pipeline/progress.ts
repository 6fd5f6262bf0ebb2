import { compareCursors, type Cursor, formatCursor, isAfter } from "../../model/cursor.ts"
import type { Anchor, RecordId, SourceRecord } from "../../plugin/contract/source.ts"
import type { TrackedMonitor } from "./skipped.ts"

/** Monitors that take effect, each with the cursor after which it sees events. */
export type Effective = ReadonlyArray<{ readonly monitor: TrackedMonitor; readonly from: Cursor }>

/** What a commit stores apart from matches. */
export interface Progress {
  readonly upTo: Cursor
  readonly anchors: ReadonlyArray<Anchor>
  readonly records: ReadonlyArray<SourceRecord>
  readonly forget: ReadonlyArray<RecordId>
  /** Monitors that saw their first batch. */
  readonly effective: Effective
}

/**
 * Splits progress at a cursor. Each anchor and record goes with the part that contains it, so a restart between the
 * parts finds exactly those of the blocks that were stored.
 */
export const splitAt = (
  { upTo, anchors, records, forget, effective }: Progress,
  at: Cursor,
): readonly [Progress, Progress] => {
  const isLater = ({ cursor }: SourceRecord) => compareCursors(cursor, at) > 0
  const first = anchors.findIndex(({ primary }) => primary > at.primary)
  const until = first === -1 ? anchors.length : first
  return [
    {
      upTo: at,
      anchors: anchors.slice(0, until),
      records: records.filter((record) => !isLater(record)),
      forget,
      effective,
    },
    { upTo, anchors: anchors.slice(until), records: records.filter(isLater), forget: [], effective: [] },
  ]
}

const MAX_KEY = 200
const MAX_VALUE = 1000

export const isAmong = (listed: ReadonlyArray<RecordId>, { key, value }: RecordId): boolean =>
  listed.some((one) => one.key === key && one.value === value)

/** Throws for records that are too long or lie after the end of their batch. Both are bugs in the source. */
export const checkRecords = (records: ReadonlyArray<SourceRecord> = [], upTo: Cursor | null = null): void => {
  for (const { key, value, cursor } of records) {
    if (key.length > MAX_KEY || value.length > MAX_VALUE)
      throw new Error(
        `the source recorded a key of ${key.length} and a value of ${value.length} characters; ` +
          `at most ${MAX_KEY} and ${MAX_VALUE} are kept`,
      )
    if (upTo !== null && isAfter(cursor, upTo))
      throw new Error(
        `the source recorded something at ${formatCursor(cursor)} in a batch that ends at ${formatCursor(upTo)}`,
      )
  }
}
