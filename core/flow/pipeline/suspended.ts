/*
 * A monitor is suspended while an extension that it uses is missing, or no longer fits it. Its network goes on, and stores
 * the primaries that pass as a skipped range: the gap. A recheck reads the gap when the monitor runs again.
 */
import { type Cursor, isAfter, nextOf } from "../../model/cursor.ts"
import { holds } from "../../model/ranges.ts"
import type { Skipped, SourceBatch } from "../../plugin/contract/source.ts"
import type { SkippedRange } from "../../storage/stored.ts"
import { automaticRecheckOf, REASONS, type TrackedMonitor } from "./skipped.ts"
import { isUndecodable } from "./undecodable.ts"

export interface SuspendedMonitor extends TrackedMonitor {
  /** The names of the extensions that the monitor's selector asks for. */
  readonly extensions: ReadonlyArray<string>
}

const GAP = { code: "plugin_missing", reason: REASONS.plugin_missing } as const

export const gapOf = ({ skipped }: TrackedMonitor): SkippedRange | undefined =>
  skipped.ranges.find(({ code }) => code === GAP.code)

/**
 * The ranges of a batch that suspended monitors miss. A monitor that is back also misses them while the source prepares
 * for it.
 */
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
    return from > to ? [] : [{ interest, from, to, count: to - from + 1, ...GAP }]
  })
}

const BREACH = { code: "breach_missed", reason: REASONS.breach_missed } as const

const BREACH_IN_GAP = {
  ...BREACH,
  reason: "the predicate held in a gap of the network, and that ended before an alert could fire",
} as const

const UNDECODABLE_BREACH = {
  ...BREACH,
  reason: "the predicate held for an event that did not decode, and that ended before an alert could fire",
} as const

/**
 * The skipped ranges that report hits which a recheck found too late. A gate cannot fire for a hit that is older than
 * what it has seen, but one in a gap must not go unnoticed.
 */
export const missedBreaches = (
  overtaken: ReadonlyArray<{ readonly monitor: string; readonly cursor: Cursor }>,
  monitors: ReadonlyMap<string, TrackedMonitor>,
): ReadonlyArray<Skipped> =>
  overtaken.flatMap(({ monitor, cursor: { primary } }) => {
    const range = monitors
      .get(monitor)!
      .skipped.all.find((one) => (automaticRecheckOf(one) !== undefined || isUndecodable(one)) && holds(one, primary))
    if (range === undefined) return []
    const breach = isUndecodable(range) ? UNDECODABLE_BREACH : range.code === GAP.code ? BREACH : BREACH_IN_GAP
    return [{ interest: monitor, from: primary, to: primary, count: 1, ...breach }]
  })
