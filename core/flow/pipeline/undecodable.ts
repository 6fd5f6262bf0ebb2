/*
 * An event is undecodable if its `fields` throws, or returns a value that does not fit the declared kind. The network goes
 * on without it, so each monitor that selected it stores its position among its skipped ranges. A recheck reads it again,
 * and starts by itself when the plugin has been reloaded or the process restarted.
 */
import { inWords } from "../../base/text.ts"
import type { SkippedRange } from "../../storage/stored.ts"
import type { PositionNoun } from "../../model/position-noun.ts"
import { byStart, holds } from "../../model/ranges.ts"

/** The most ranges of undecodable events that a monitor keeps apart. Beyond that, the closest two are joined. */
const KEPT_RANGES = 12

export const isUndecodable = ({ code }: Pick<SkippedRange, "code">): boolean =>
  code === "events_undecodable" || code === "events_lost"

const joinClosest = (ranges: ReadonlyArray<SkippedRange>): ReadonlyArray<SkippedRange> => {
  const distances = ranges.slice(1).map(({ from }, i) => from - ranges[i]!.to)
  const at = distances.indexOf(Math.min(...distances))
  const first = ranges[at]!
  const second = ranges[at + 1]!
  return ranges.toSpliced(at, 2, { ...first, to: second.to, count: first.count + second.count })
}

/**
 * Adds the range of one primary to a monitor's ranges of undecodable events, which are in order. If they hold it already,
 * as when a recheck meets the event again, only the reason is renewed.
 */
export const withUndecodable = (
  ranges: ReadonlyArray<SkippedRange>,
  added: SkippedRange,
): ReadonlyArray<SkippedRange> => {
  const at = ranges.findIndex((range) => holds(range, added.from))
  if (at !== -1)
    return ranges[at]!.from === added.from ? ranges.with(at, { ...ranges[at]!, reason: added.reason }) : ranges
  const all = [...ranges, added].toSorted(byStart)
  return all.length > KEPT_RANGES ? joinClosest(all) : all
}

/**
 * Describes a monitor's ranges of undecodable events, with the reason of the first. Null if there are none.
 *
 * For example: "events at positions 3 and 7 to 9 did not decode and were skipped, one of them because …"
 */
export const undecodableText = (ranges: ReadonlyArray<SkippedRange>, noun: PositionNoun): string | null => {
  const [first] = ranges
  if (first === undefined) return null
  if (first.from === ranges.at(-1)!.to)
    return `an event at ${noun} ${first.from} did not decode and was skipped: ${first.reason}`
  const places = inWords(ranges.map(({ from, to }) => (from === to ? `${from}` : `${from} to ${to}`)))
  return `events at ${noun}s ${places} did not decode and were skipped, one of them because ${first.reason}`
}
