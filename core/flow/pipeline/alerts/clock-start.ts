import { type Cursor, isAfter, maxCursor } from "../../../model/cursor.ts"
import type { SourceBatch } from "../../../plugin/contract/source.ts"
import type { CompiledMonitor } from "../matcher.ts"

/** Where the new clocks of an absence start: they are stored at `cursor`, and run from the time of `primary`. */
export interface ClockStart {
  readonly cursor: Cursor
  readonly primary: number
}

/**
 * Where a monitor's clocks start in a batch: before it, or where the monitor takes effect in it. If the source does not
 * tell that, the clocks of a new monitor run from the last of its first samples that were skipped. For a
 * `state` selector, the clocks start at the block before the first sample.
 */
export const clockStart = (
  { batch: { events, skipped = [], begins, gap }, before }: { readonly batch: SourceBatch; readonly before: Cursor },
  { id, samples }: CompiledMonitor,
  effectiveFrom: Cursor | null,
): ClockStart => {
  const cursor = maxCursor(before, effectiveFrom ?? before)
  const start = { cursor, primary: gap?.to ?? cursor.primary }
  if (gap !== undefined || begins !== undefined || isAfter(before, effectiveFrom ?? before)) return start
  const first = events.find(({ interests }) => interests.includes(id))
  if (samples !== true && first?.sample !== true) return start
  const until = first?.cursor.primary ?? Infinity
  const primary = skipped.reduce(
    (last, { interest, to }) => (interest === id && to < until ? Math.max(last, to) : last),
    cursor.primary,
  )
  return { cursor, primary }
}
