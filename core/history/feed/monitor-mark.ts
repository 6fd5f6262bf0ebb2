/*
 * Ties a position of `Feed.stream` to its monitor.
 *
 * A position counts the items of all monitors. Suppose the stream of "approvals" has reached item 90, and a program
 * passes that position to the stream of "transfers", which had only reached item 40. The transfers in between would be
 * skipped. So the position also names its monitor, and the stream of another monitor refuses it.
 *
 * The name is kept among the positions of the networks, as a mark that no network can be called. `feed.open` and GraphQL
 * therefore accept such a position like any other.
 */
import { InvalidPosition } from "../../definitions/error.ts"
import type { Positions } from "./position.ts"

const PREFIX = "@@@"

const isMonitorMark = (name: string): boolean => name.startsWith(PREFIX)

/** The same positions, marked as this monitor's. Without a monitor, they are left unmarked. */
export const markedFor = (monitor: string | undefined, positions: Positions): Positions => {
  const unmarked = new Map(positions.entries().filter(([name]) => !isMonitorMark(name)))
  return monitor === undefined ? unmarked : unmarked.set(PREFIX + monitor, 0)
}

/** Refuses positions that are marked as another monitor's. Unmarked ones, such as those of `feed.open`, pass. */
export const ofAnotherMonitor = (monitor: string | undefined, positions: Positions): InvalidPosition | null => {
  const marked = positions.keys().find(isMonitorMark)?.slice(PREFIX.length)
  if (monitor === undefined || marked === undefined || marked === monitor) return null
  return new InvalidPosition({
    reason:
      `this position comes from the stream of monitor "${marked}", so the stream of monitor "${monitor}" would skip ` +
      "items with it: save a separate position for each monitor",
  })
}
