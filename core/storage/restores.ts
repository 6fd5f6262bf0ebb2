/* What restores did to a network's feed. Each is the value of a source record that is hidden from sources. */
import { type Cursor, minCursor } from "../model/cursor.ts"
import type { SourceRecord } from "../plugin/contract/source.ts"
import { RESET_RECORD, RESTORED_RECORD } from "./generation.ts"

/** A restore that started a new generation. */
export interface FeedRestore {
  /** The generation of the backup, and the new one. */
  readonly from: number
  readonly to: number
  /** The backup's newest position. */
  readonly end: number
  /** What was added to the backup's positions. */
  readonly shift: number
  /** The lowest cursor from which the network has read again. Null if it lost nothing, or had not started. */
  readonly after: Cursor | null
}

/** The restores that led to a generation, oldest first. They start after the last one that left no record. */
export const restoresOf = (records: ReadonlyArray<SourceRecord>, generation: number): ReadonlyArray<FeedRestore> => {
  const newestFirst = records
    .filter(({ key, value }) => key === RESTORED_RECORD && value !== "")
    .map(({ value }) => JSON.parse(value) as FeedRestore)
    .toSorted((a, b) => b.to - a.to)
  const restores: Array<FeedRestore> = []
  for (const restore of newestFirst) if (restore.to === (restores[0]?.from ?? generation)) restores.unshift(restore)

  const resets = records.filter(({ key }) => key === RESET_RECORD).map(({ cursor }) => cursor)
  const lastLost = restores.findLast(({ after }) => after !== null)
  return restores.map((one) =>
    one === lastLost && one.after ? { ...one, after: resets.reduce(minCursor, one.after) } : one,
  )
}
