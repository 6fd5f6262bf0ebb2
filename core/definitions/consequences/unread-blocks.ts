/* No recheck reads the blocks before a monitor's last edit or enabling. So what it still lacks then needs a backfill. */
import { Result } from "effect"
import { codeOf } from "../../flow/pipeline/skipped.ts"
import type { SkipCode } from "../../model/causes.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { SkippedRange } from "../../storage/stored.ts"
import { type MonitorEntry, trackedOf } from "../catalog/monitor-table.ts"

const UNREAD = { code: "past_unread", reason: "the monitor was edited or disabled before they were read" } as const

/** The faults that keep their code and text through an edit, because a plain backfill may not repair them. */
const WITH_OWN_ADVICE: ReadonlyArray<SkipCode> = ["events_lost", "breach_missed", "edit_reorged", "maybe_missed"]

/** The faults that the operator dismisses by disabling and enabling the monitor. Any other outlasts that. */
const DISMISSIBLE: ReadonlyArray<SkipCode> = [
  ...WITH_OWN_ADVICE,
  "past_unread",
  "move_unread",
  "events_undecodable",
  "events_mismatched",
]

const LEFT_OUT: ReadonlyArray<SkipCode> = ["start_unsampled", "gap_unsampled", "disabled_unread"]

const isAmong = (codes: ReadonlyArray<SkipCode>, range: SkippedRange): boolean => codes.includes(codeOf(range, false))

/**
 * The ranges whose events a monitor still lacks. Samples are left out, because the next one tells more. A monitor that
 * no longer fits its plugin has only its stored ranges. The times that it was disabled are left out too, because
 * disabled-monitors.ts keeps those through every edit.
 */
export const unreadRanges = (entry: MonitorEntry): ReadonlyArray<SkippedRange> =>
  Result.getOrUndefined(entry.active)?.compiled.samples === true
    ? []
    : (trackedOf(entry)?.skipped.all ?? entry.stored.skipped ?? []).filter(
        (range) => range.subject === undefined && range.count > 0 && !isAmong(LEFT_OUT, range),
      )

/** The unread ranges that a monitor keeps when an edit makes it start afresh. */
export const keptUnread = (before: MonitorEntry, next: MonitorDefinition): ReadonlyArray<SkippedRange> => {
  const { network, enabled } = before.stored.definition
  if (network !== next.network) return []
  if (!next.enabled) return unreadRanges(before)
  const kept = unreadRanges(before).filter((range) => enabled || !isAmong(DISMISSIBLE, range))
  const unchanged = kept.filter((range) => isAmong(WITH_OWN_ADVICE, range))
  const ranges = kept.filter((range) => !unchanged.includes(range))
  if (ranges.length === 0) return unchanged
  const from = Math.min(...ranges.map((one) => one.from))
  const to = Math.max(...ranges.map((one) => one.to))
  const count = ranges.reduce((sum, one) => sum + one.count, 0)
  return [...unchanged, { from, to, count: Math.min(count, to - from + 1), ...UNREAD }]
}
