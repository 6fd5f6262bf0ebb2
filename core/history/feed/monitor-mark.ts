/*
 * Ties a position of a Stream to its monitors.
 *
 * A position counts the items of all monitors. Suppose the stream of "approvals" has reached item 90, and a later release
 * adds "transfers" to that stream. The transfers before item 90 would be skipped. So the position also names its monitors,
 * and a stream with any other monitor refuses it. It also names their revisions, which show an edit.
 *
 * Each name is kept among the positions of the networks, as a mark that no network can be called. `feed.open` and GraphQL
 * therefore accept such a position like any other.
 */
import { firstFew } from "../../base/text.ts"
import { InvalidPosition } from "../../definitions/error.ts"
import type { Positions } from "./position.ts"

const MONITOR = "@@@"
/** It is followed by a monitor's id, a space and its revision. */
const REVISION = "@="
/** The start of the mark that says which blocks a reader has (streams/position.ts). */
export const BLOCKS = "@!"

/** The value of a mark whose stream relied on a running backfill, which may yet fail. Other marks have 0. */
const AWAITS_BACKFILL = 1

/** The match revisions of a Stream's monitors, by their ids. One is undefined if the monitor is not stored. */
export type Revisions = ReadonlyMap<string, string | undefined>

/** What follows a prefix in the marks that have it. */
export const marksWith = (prefix: string, positions: Positions): ReadonlyArray<string> =>
  [...positions.keys()].flatMap((name) => (name.startsWith(prefix) ? name.slice(prefix.length) : []))

const isOfStream = (name: string): boolean => [MONITOR, REVISION, BLOCKS].some((prefix) => name.startsWith(prefix))

/** The same positions, marked as those of these monitors and no others. */
export const markedFor = (
  monitors: Revisions,
  backfilling: ReadonlyArray<string>,
  positions: Positions,
): Map<string, number> => {
  const marked = new Map(positions.entries().filter(([name]) => !isOfStream(name)))
  for (const [monitor, revision] of monitors) {
    marked.set(MONITOR + monitor, backfilling.includes(monitor) ? AWAITS_BACKFILL : 0)
    if (revision !== undefined) marked.set(`${REVISION}${monitor} ${revision}`, 0)
  }
  return marked
}

export const awaitsBackfill = (monitor: string, positions: Positions): boolean =>
  positions.get(MONITOR + monitor) === AWAITS_BACKFILL

/** The revisions that positions were saved for. Those of release 0.13.0 have none. */
export const revisionsIn = (positions: Positions): Revisions =>
  new Map(marksWith(REVISION, positions).map((mark) => mark.split(" ") as [string, string]))

export const namesOf = (monitors: Iterable<string>): string => firstFew([...monitors], 5, (id) => `"${id}"`)

/** Refuses positions that were saved without one of these monitors. Unmarked ones, such as those of `feed.open`, pass. */
export const ofOtherMonitors = (monitors: ReadonlyArray<string>, positions: Positions): InvalidPosition | null => {
  const marked = marksWith(MONITOR, positions)
  const added = monitors.filter((monitor) => !marked.includes(monitor))
  if (marked.length === 0 || added.length === 0) return null
  return new InvalidPosition({
    reason:
      `this position was saved for ${namesOf(marked)}, so it would skip the earlier items of ${namesOf(added)}. To read ` +
      'them, drop the saved position once, start from "beginning", and ignore the matches whose ids you hold. Or follow ' +
      `${namesOf(added)} in another Stream, with a separate position. For a table, use Feed.batches with \`ifChanged\``,
  })
}

/** What a Stream logs if it continues although some of its monitors were edited since these positions. Null if none was. */
export const warningOfEdits = (monitors: Revisions, positions: Positions): string | null => {
  const edited = revisionsIn(positions)
    .entries()
    .flatMap(([id, revision]) => ((monitors.get(id) ?? revision) === revision ? [] : [id]))
    .toArray()
  if (edited.length === 0) return null
  return (
    `a Stream continues from a position that was saved before an edit of ${namesOf(edited)}, so you lack the earlier ` +
    'matches of the new definition. Pass `ifChanged: "continue"` if you mean that, or `ifChanged: "rebuild"` to read them all again'
  )
}
