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
  "the monitor lacked a plugin that fits it. They are rechecked when it runs again; if this error stays, run a backfill"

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
