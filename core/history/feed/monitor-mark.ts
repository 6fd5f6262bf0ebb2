/*
 * Ties a position of `Feed.stream` to its monitors.
 *
 * A position counts the items of all monitors. Suppose the stream of "approvals" has reached item 90, and a later release
 * adds "transfers" to that stream. The transfers before item 90 would be skipped. So the position also names its monitors,
 * and a stream with any other monitor refuses it.
 *
 * Each name is kept among the positions of the networks, as a mark that no network can be called. `feed.open` and GraphQL
 * therefore accept such a position like any other.
 */
import { firstFew } from "../../base/text.ts"
import { InvalidPosition } from "../../definitions/error.ts"
import type { Positions } from "./position.ts"

const PREFIX = "@@@"

/** The value of a mark whose stream relied on a running backfill, which may yet fail. Other marks have 0. */
const AWAITS_BACKFILL = 1

const isMonitorMark = (name: string): boolean => name.startsWith(PREFIX)

/** The same positions, marked as those of these monitors and no others. */
export const markedFor = (
  monitors: ReadonlyArray<string>,
  backfilling: ReadonlyArray<string>,
  positions: Positions,
): Positions => {
  const marked = new Map(positions.entries().filter(([name]) => !isMonitorMark(name)))
  for (const monitor of monitors) marked.set(PREFIX + monitor, backfilling.includes(monitor) ? AWAITS_BACKFILL : 0)
  return marked
}

export const awaitsBackfill = (monitor: string, positions: Positions): boolean =>
  positions.get(PREFIX + monitor) === AWAITS_BACKFILL

const named = (monitors: ReadonlyArray<string>): string => firstFew(monitors, 5, (id) => `"${id}"`)

/** Refuses positions that were saved without one of these monitors. Unmarked ones, such as those of `feed.open`, pass. */
export const ofOtherMonitors = (monitors: ReadonlyArray<string>, positions: Positions): InvalidPosition | null => {
  const marked = [...positions.keys()].filter(isMonitorMark).map((name) => name.slice(PREFIX.length))
  const added = monitors.filter((monitor) => !marked.includes(monitor))
  if (marked.length === 0 || added.length === 0) return null
  return new InvalidPosition({
    reason:
      `this position was saved for ${named(marked)}, so it would skip the earlier items of ${named(added)}. To read ` +
      'them, drop the saved position once, start from "beginning", and ignore the matches whose ids you hold. Or follow ' +
      `${named(added)} in another Stream, with a separate position`,
  })
}
