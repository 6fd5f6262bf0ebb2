import { type Cursor, isAfter } from "../../model/cursor.ts"
import type { SourceBatch } from "../../plugin/source.ts"
import type { CompiledMonitor } from "../matcher.ts"

/**
 * The primary at whose time a monitor's clocks start in a batch: the one before the batch. If the monitor takes effect
 * with the batch and its first samples were skipped, it is the last of those, because smaller batches would have kept the
 * monitor pending until then.
 */
export const clockStart = (
  { batch: { events, skipped = [] }, before }: { readonly batch: SourceBatch; readonly before: Cursor },
  { id, samples }: CompiledMonitor,
  effectiveFrom: Cursor | null,
): number => {
  if (effectiveFrom !== null && isAfter(before, effectiveFrom)) return before.primary
  const first = events.find(({ interests }) => interests.includes(id))
  if (samples !== true && first?.sample !== true) return before.primary
  const until = first?.cursor.primary ?? Infinity
  return skipped.reduce(
    (last, { interest, to }) => (interest === id && to < until ? Math.max(last, to) : last),
    before.primary,
  )
}
