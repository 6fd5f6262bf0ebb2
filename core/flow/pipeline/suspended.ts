/*
 * A monitor is suspended while an extension that it uses is missing, or no longer fits it. Its network goes on, and stores
 * the primaries that pass as a skipped range: the gap. A recheck reads the gap when the monitor runs again.
 */
import { type Cursor, isAfter, nextOf } from "../../model/cursor.ts"
import type { Skipped, SourceBatch } from "../../plugin/contract/source.ts"
import type { SkippedRange } from "../../storage/stored.ts"
import type { TrackedMonitor } from "./skipped.ts"

export interface SuspendedMonitor extends TrackedMonitor {
  /** The names that its selector asks for. */
  readonly extensions: ReadonlyArray<string>
}

/** Skipped ranges are stored by their reason, so this text must not change. */
const GAP =
  "the monitor lacked a plugin that fits it. They are rechecked when it runs again; if you edit its rule or this error stays, run a backfill"

export const gapOf = ({ skipped }: TrackedMonitor): SkippedRange | undefined =>
  skipped.ranges.find(({ reason }) => reason === GAP)

/** What a batch adds to the gaps. A gap also grows while the source prepares for a monitor that is back. */
export const gapsIn = (
  { upTo, pending, abandoned }: SourceBatch,
  before: Cursor,
  suspended: Iterable<string>,
  monitors: ReadonlyMap<string, TrackedMonitor>,
): ReadonlyArray<Skipped> => {
  const returning = [...(pending?.keys() ?? [])].filter((id) => monitors.has(id) && gapOf(monitors.get(id)!))
  return [...suspended, ...returning].flatMap((interest) => {
    const from = abandoned?.get(interest) ?? (isAfter(upTo, before) ? nextOf(before) : Infinity)
    const to = upTo.primary
    return from > to ? [] : [{ interest, from, to, count: to - from + 1, reason: GAP }]
  })
}

const BREACH =
  "the predicate held while the monitor lacked its plugin, and that ended before an alert could fire. Look at it in a " +
  "backtest, then disable and enable the monitor to clear this error"

/** No recheck can repair such a range. */
export const isMissedBreach = ({ reason }: SkippedRange): boolean => reason === BREACH

/** A gate cannot fire for a hit that is older than what it has seen. One in a gap must not go unnoticed. */
export const missedBreaches = (
  overtaken: ReadonlyArray<{ readonly monitor: string; readonly cursor: Cursor }>,
  monitors: ReadonlyMap<string, TrackedMonitor>,
): ReadonlyArray<Skipped> =>
  overtaken.flatMap(({ monitor, cursor: { primary } }) => {
    const gap = gapOf(monitors.get(monitor)!)
    const isInGap = gap !== undefined && gap.from <= primary && primary <= gap.to
    return isInGap ? [{ interest: monitor, from: primary, to: primary, count: 1, reason: BREACH }] : []
  })
