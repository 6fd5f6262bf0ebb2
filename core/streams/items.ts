/* Turns the steps of lanes into the items of `Feed.stream`, which has retractions in place of undos. */
import { Stream } from "effect"
import { StalePosition } from "../definitions/error.ts"
import { type Cursor, isAfter, maxCursor } from "../model/cursor.ts"
import type { FeedEvent } from "./event.ts"
import type { UnreadableMatch } from "../history/feed/typed.ts"
import type { Followed, FollowError } from "./follow.ts"
import { type Found, justBefore } from "./lane.ts"
import type { Place } from "./position.ts"
import { unreadableOf } from "./typed-match.ts"

type Item = FeedEvent<unknown>

/** The most matches of one network that are remembered for their retraction. */
const MAX_REMEMBERED = 50_000

/** The matches of one network that a reader holds, from where a reorg can replace blocks that came from the node. */
class Remembered {
  /** It has all that the reader holds after this cursor. */
  #after: Cursor
  readonly #matches = new Map<string, Item>()

  constructor(after: Cursor) {
    this.#after = after
  }

  note(item: Item): void {
    if (item.type === "retracted") this.#matches.delete(item.id)
    else this.#matches.set(item.id, item)
  }

  /** Forgets all but the newest matches. Call it once for many, because a new iterator steps over all deleted entries. */
  keepNewest(count: number): void {
    for (const { id, cursor } of this.#matches.values()) {
      if (this.#matches.size <= count) return
      this.#matches.delete(id)
      this.#after = maxCursor(this.#after, cursor)
    }
  }

  /** Forgets the matches after a cursor, and returns them. Null if the reader may hold others there. */
  takeBack(cursor: Cursor): ReadonlyArray<Item> | null {
    if (isAfter(this.#after, cursor)) return null
    const undone = [...this.#matches.values()].filter((match) => isAfter(match.cursor, cursor))
    for (const { id } of undone) this.#matches.delete(id)
    return undone
  }
}

/** The place after a scanned match. The next one may be another monitor's match of the same event. */
const placeAfter = (end: Place, { cursor }: Found, next: Found): Place => {
  const at = isAfter(next.cursor, cursor) ? cursor : justBefore(cursor)
  return { ...end, at, scanned: at }
}

/** The items of a Stream that began with the saved position `after`. */
export const itemsOf = (
  steps: Stream.Stream<Followed, FollowError>,
  after: string | null,
): Stream.Stream<Item, FollowError | UnreadableMatch> => {
  const remembered = new Map<string, Remembered>()
  let lastPosition = after

  /**
   * The retractions for an undo. Only the last has the position after it, so a crash in between skips none. Without the
   * matches, the undo is the error of a restore, which a reader with a saved position handles anyway.
   */
  const retractionsOf = ({ network, before, positionAt }: Followed, undo: Cursor) => {
    const position = positionAt(before)
    const undone = remembered.get(network)?.takeBack(undo)
    if (undone == null) {
      const resets = [{ network, after: undo, position }]
      return new StalePosition({ oldest: position, networks: [network], resets, resume: position })
    }
    const positionOf = (i: number) => (i === undone.length - 1 ? position : lastPosition!)
    return undone.map((match, i): Item => ({
      ...match,
      type: "retracted",
      match_id: match.id,
      position: positionOf(i),
    }))
  }

  const itemsOfStep = (step: Followed): Stream.Stream<Item, StalePosition | UnreadableMatch> => {
    const { network, undo, hadUpTo, after: end, positionAt } = step
    const memory = hadUpTo === null ? undefined : remembered.getOrInsertComputed(network, () => new Remembered(hadUpTo))
    const items = undo === null ? [] : retractionsOf(step, undo)
    if (items instanceof StalePosition) return Stream.fail(items)

    for (const [i, found] of step.items.entries()) {
      const { id, monitor, event, cursor, time, stored } = found
      const next = step.items[i + 1]
      const position = positionAt(next === undefined ? end : (stored?.place ?? placeAfter(end!, found, next)))
      const unreadable = unreadableOf(found, position)
      if (unreadable !== null) return Stream.concat(Stream.fromArray(items), Stream.fail(unreadable))
      const { life = 1, late = false } = stored ?? {}
      const match = {
        type: "match" as const,
        id,
        monitor,
        network,
        ...stored?.match,
        event,
        cursor,
        time,
        position,
        life,
        late,
      }
      const item: Item = stored?.isRetraction ? { ...match, type: "retracted", match_id: id } : match
      memory?.note(item)
      items.push(item)
    }
    // The feed retracts what a reorg drops, unless that was scanned.
    memory?.keepNewest(end?.scanAnchor == null ? 0 : MAX_REMEMBERED)
    lastPosition = items.at(-1)?.position ?? lastPosition
    return Stream.fromArray(items)
  }

  return Stream.flatMap(steps, itemsOfStep)
}
