/*
 * A gap is a range that a source has left unread to go on at the head. Each monitor stores it among its skipped ranges,
 * because a recheck may read it for some and not for others. It is told once, as a fault of the network.
 */
import type { Skipped, SourceBatch } from "../../plugin/contract/source.ts"
import type { SkippedRange } from "../../storage/stored.ts"
import type { CompiledMonitor } from "./matcher.ts"
import type { TrackedMonitor } from "./skipped.ts"

/** How long a gap is a fault, and is rechecked. Afterwards it only stays in the network's warning. */
const CURRENT_MS = 7 * 86_400_000

const REASON = "the network went on at the head, and now rechecks them with its spare capacity"

export const isCurrent = ({ at }: Pick<SkippedRange, "at">, now: number): boolean => now - (at ?? now) < CURRENT_MS

/**
 * One skipped range for each monitor, if a batch reports a gap of blocks that its source did not read. A monitor of samples
 * gets a second that outlasts the recheck, because no recheck takes the samples of a gap.
 */
export const skippedInGap = (
  { gap }: SourceBatch,
  monitors: Iterable<CompiledMonitor>,
): ReadonlyArray<Skipped & SkippedRange> => {
  if (gap === undefined) return []
  const { from, to, time } = gap
  const range = { from, to, count: to - from + 1, reason: REASON, code: "gap", time: time ?? 0 } as const
  const unsampled = { from, to, count: range.count, reason: "they were in a gap", code: "gap_unsampled" } as const
  return [...monitors].flatMap(({ id: interest, samples }) => [
    { interest, ...range },
    ...(samples === true ? [{ interest, ...unsampled }] : []),
  ])
}

/** The chain's time, in ms, at the end of the last range that was not read for a monitor. */
export const endOfGaps = ({ skipped }: TrackedMonitor): number =>
  Math.max(-Infinity, ...skipped.all.map(({ time = -Infinity }) => time))

/**
 * What remains of a skipped range after a recheck; null if nothing does. The samples of a gap are never read, so an
 * `absence` of them still needs its time.
 */
export const afterRecheck = ({ samples, gate }: CompiledMonitor, range: SkippedRange): SkippedRange | null =>
  range.code === "gap" && samples === true && gate?.gate.type === "absence" ? { ...range, count: 0 } : null

/** Whether none of these primaries was ever read for a monitor, so that it has no match in them. */
export const wasNeverRead = ({ skipped }: TrackedMonitor, from: number, to: number): boolean =>
  skipped.all.some(
    (gap) => gap.time !== undefined && gap.count === gap.to - gap.from + 1 && gap.from <= from && to <= gap.to,
  )
