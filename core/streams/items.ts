/* Turns the steps of lanes into the items of `Feed.stream`, which has retractions in place of undos. */
import { Result, Stream } from "effect"
import { matchesOf } from "../actions/define/match.ts"
import { eventReader } from "../actions/define/payload.ts"
import { StalePosition } from "../definitions/error.ts"
import { type Cursor, isAfter } from "../model/cursor.ts"
import type { TypedMonitor } from "../plugin/typed-monitor.ts"
import type { FeedEvent } from "./event.ts"
import { UnreadableMatch } from "../history/feed/typed.ts"
import type { Followed, FollowError } from "./follow.ts"
import { type Found, justBefore } from "./lane.ts"
import type { Place } from "./position.ts"

type Item = FeedEvent<unknown>

/** The most matches of one network that are remembered for their retraction. */
const MAX_REMEMBERED = 50_000

/** Returns a function that decodes the event of a match with its monitor's types. `position` is the one after the match. */
export const makeEventDecoder = (monitors: ReadonlyArray<TypedMonitor>) => {
  const readers = new Map(monitors.map((monitor) => [monitor.id, eventReader(matchesOf(monitor).schema)]))
  return ({ id: matchId, monitor, event }: Found, position: string | null): Result.Result<unknown, UnreadableMatch> => {
    const decoded = readers.get(monitor)!(event)
    if (Result.isSuccess(decoded)) return decoded as Result.Result<unknown, never>
    return Result.fail(new UnreadableMatch({ monitor, matchId, position, reason: decoded.failure }))
  }
}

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
    if (this.#matches.size <= MAX_REMEMBERED) return
    const [oldest] = this.#matches.values()
    this.#matches.delete(oldest!.id)
    if (isAfter(oldest!.cursor, this.#after)) this.#after = oldest!.cursor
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

export const itemsOf = (
  monitors: ReadonlyArray<TypedMonitor>,
  steps: Stream.Stream<Followed, FollowError>,
  after: string | null,
): Stream.Stream<Item, FollowError | UnreadableMatch> => {
  const decode = makeEventDecoder(monitors)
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
    const { network, undo, before, after: end, positionAt } = step
    const items = undo === null ? [] : retractionsOf(step, undo)
    if (items instanceof StalePosition) return Stream.fail(items)
    if (end?.scanAnchor == null && undo === null) remembered.delete(network)
    else if (!remembered.has(network)) remembered.set(network, new Remembered(before!.at))
    const memory = remembered.get(network)

    for (const [i, found] of step.items.entries()) {
      const { id, monitor, cursor, time, stored } = found
      const next = step.items[i + 1]
      const position = positionAt(next === undefined ? end : (stored?.place ?? placeAfter(end!, found, next)))
      const event = decode(found, position)
      if (Result.isFailure(event)) return Stream.concat(Stream.fromArray(items), Stream.fail(event.failure))
      const { life = 1, late = false } = stored ?? {}
      const match = {
        type: "match" as const,
        id,
        monitor,
        network,
        ...stored?.match,
        event: event.success,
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
    lastPosition = items.at(-1)?.position ?? lastPosition
    return Stream.fromArray(items)
  }

  return Stream.flatMap(steps, itemsOfStep)
}
