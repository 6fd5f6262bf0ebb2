/* No recheck reads the blocks before a monitor's last edit or enabling. So what it still lacks then needs a backfill. */
import { Result } from "effect"
import { automaticRecheckOf } from "../../flow/pipeline/skipped.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { SkippedRange } from "../../storage/stored.ts"
import { type MonitorEntry, trackedOf } from "../catalog/monitor-table.ts"

const UNREAD = { code: "past_unread", reason: "the monitor was edited or disabled before they were read" } as const

const isReported = ({ code }: SkippedRange): boolean =>
  code === UNREAD.code || code === "move_unread" || code === "events_undecodable" || code === "events_mismatched"

/**
 * The ranges whose events a monitor still waits for. Samples are left out, because the next one tells more. A monitor that
 * no longer fits its plugin has only its stored ranges.
 */
export const unreadRanges = (entry: MonitorEntry): ReadonlyArray<SkippedRange> =>
  Result.getOrUndefined(entry.active)?.compiled.samples === true
    ? []
    : (trackedOf(entry)?.skipped.all ?? entry.stored.skipped ?? []).filter(
        (range) => isReported(range) || automaticRecheckOf(range) === "spare",
      )

/**
 * The unread ranges that a monitor keeps when an edit makes it start afresh. Disabling and enabling it gives up those
 * that were reported as a fault.
 */
export const keptUnread = (before: MonitorEntry, next: MonitorDefinition): ReadonlyArray<SkippedRange> => {
  const { network, enabled } = before.stored.definition
  if (network !== next.network) return []
  if (!next.enabled) return unreadRanges(before)
  const ranges = unreadRanges(before).filter((range) => enabled || !isReported(range))
  if (ranges.length === 0) return []
  const from = Math.min(...ranges.map((one) => one.from))
  const to = Math.max(...ranges.map((one) => one.to))
  const count = ranges.reduce((sum, one) => sum + one.count, 0)
  return [{ from, to, count: Math.min(count, to - from + 1), ...UNREAD }]
}
