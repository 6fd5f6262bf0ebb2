/*
 * Reads a lane's next step from the feed, through the live log that all subscribers share.
 *
 * The feed does not say what it lacks. So a snapshot of the network is read after the items, and before the reader gets them.
 * If that shows an edit, a skipped block or another fork, they are dropped, and the lane goes over to the node.
 */
import { Effect } from "effect"
import { InvalidPosition, type StalePosition } from "../definitions/error.ts"
import { type Cursor, endOf, isAfter, maxCursor, minCursor, nextOf, startOf } from "../model/cursor.ts"
import type { MatchItem, StoredFeedItem } from "../storage/feed-item.ts"
import { firstNumber } from "../storage/generation.ts"
import { Storage } from "../storage/storage.ts"
import { FeedReader, type SharedFeed } from "../history/feed/feed-reader.ts"
import type { Announcements } from "../history/feed/hub.ts"
import type { ItemFilter } from "../history/feed/item-filter.ts"
import { decodePosition } from "../history/feed/position.ts"
import { awaitSlice } from "../history/feed/time-slices.ts"
import { matchView, type SharedItem } from "../history/feed/view.ts"
import { addsToScan, firstLacking, revisionsOf, runsMonitors } from "./coverage.ts"
import { type Found, justBefore, type Lane, type Snapshot } from "./lane.ts"
import type { Place } from "./position.ts"

/** The items of a step, beyond which it ends with their block. */
const STEP = 2000

/** With more unread retractions than this, a lane that leaves the feed assumes that they concern it. */
const MAX_RETRACTIONS = 2000

/** How far the feed was read. Its items are not checked yet. */
interface Unchecked {
  /** The number of the last item that was read or passed over. */
  readonly passed: number
  /** Whether that is the last that this process knows of. */
  readonly isAtEnd: boolean
  readonly stale: StalePosition | null
}

const cursorOf = (item: StoredFeedItem): Cursor => (item.kind === "match" && item.emissionCursor) || item.cursor

/** The place after an item. The next one may be another monitor's match of the same event. */
const placeAfter = (place: Place, item: StoredFeedItem, next: StoredFeedItem | undefined): Place => {
  const cursor = cursorOf(item)
  if (!isAfter(cursor, place.scanned) || (item.kind === "match" && item.late && !isAfter(cursor, place.at)))
    return place
  if (item.kind === "retracted")
    return {
      ...place,
      at: minCursor(place.at, justBefore(cursor)),
      anchor: null,
      isUnsure: true,
      wentBackAt: item.position,
    }
  const wentBackAt = isAfter(place.at, cursor) ? item.position : place.wentBackAt
  const isLastOfEvent = next?.kind !== "match" || isAfter(cursorOf(next), cursor)
  return { ...place, at: isLastOfEvent ? cursor : justBefore(cursor), anchor: null, isUnsure: false, wentBackAt }
}

/** The place of a reader that has read all items up to a snapshot. It then also has the blocks without matches. */
const placeAtEnd = (place: Place, { committed, anchor, feedPosition }: Snapshot): Place => {
  const at = minCursor(place.at, committed)
  // A rollback without retractions has no number, so it takes the next one.
  const wentBackAt = isAfter(place.at, maxCursor(committed, place.scanned)) ? feedPosition + 1 : place.wentBackAt
  const proven = anchor === null ? committed : minCursor(committed, endOf(anchor.primary))
  if (isAfter(place.scanned, proven) || isAfter(at, proven))
    return { ...place, at: maxCursor(at, place.scanned), anchor: null, wentBackAt }
  return { ...place, at: proven, anchor, isUnsure: false, wentBackAt }
}

export const makeFromFeed = Effect.fnUntraced(function* (lane: Lane, shared: SharedFeed, announcements: Announcements) {
  const storage = yield* Storage
  const { network, options } = lane
  const ids = options.own?.map(({ compiled }) => compiled.id) ?? options.ids
  const filter: ItemFilter = {
    network,
    database: storage.databaseId,
    kinds: ["match", "retracted"],
    strict: true,
    monitors: new Set(ids),
    // The pages of one monitor are read through an index.
    ...(ids.length === 1 && { monitor: ids[0]! }),
  }
  let reader: FeedReader | null = null
  /** The items that `reader` has passed, and the lane has not. */
  let pending: Array<SharedItem> = []
  /** The first snapshot that had the whole block of the last pending item. */
  let withLastBlock: Snapshot | null = null
  /** A Stream without a position takes from earlier items only those of the revisions that it began with. */
  let atStart: { readonly position: number; readonly revisions: ReadonlyMap<string, string> } | null = null

  /** Forgets what was read, so that the next read begins at the lane's place. */
  const reset = (): void => {
    reader = null
    pending = []
    withLastBlock = null
  }

  const read: Effect.Effect<Unchecked, Effect.Error<ReturnType<typeof storage.feedPage>>> = Effect.gen(function* () {
    const current = (reader ??= new FeedReader(shared, filter, lane.place.feed, (item) => pending.push(item)))
    const enough = pending.length + STEP
    do yield* Effect.andThen(awaitSlice, current.read)
    while (!current.isAtEnd && pending.length < enough)
    const passed = Math.max(
      current.positions.get(network) ?? 0,
      current.isAtEnd ? (shared.log.read.get(network) ?? 0) : 0,
    )
    const isAtEnd = passed >= (announcements.newest.get(network) ?? 0)
    return { passed, isAtEnd, stale: null }
  }).pipe(Effect.catchTag("StalePosition", (stale) => Effect.succeed({ passed: 0, isAtEnd: false, stale })))

  /** Whether all items of an item's block were read. A crowded block takes several commits, so only a snapshot can tell. */
  const isBlockRead = ({ position, cursor }: StoredFeedItem, passed: number, snapshot: Snapshot): boolean => {
    const hasBlock = ({ feedPosition, committed }: Snapshot) =>
      position <= feedPosition && cursor.primary < nextOf(committed)
    // On a busy network, the newest snapshot is always ahead of the items.
    if (withLastBlock === null || !hasBlock(withLastBlock)) withLastBlock = snapshot
    return hasBlock(withLastBlock) && passed >= withLastBlock.feedPosition
  }

  /** Takes the pending items of a step, and tells the number of the last item that it covers. */
  const takePending = ({ passed, isAtEnd }: Unchecked, snapshot: Snapshot) => {
    const last = pending.at(-1)?.stored
    // A `Feed.stream` needs only all matches of an event, and no commit splits those.
    const takesAll = last === undefined || (options.isTable ? isBlockRead(last, passed, snapshot) : isAtEnd)
    const open = takesAll ? null : last.cursor.primary
    const whole = pending.findLastIndex(({ stored }) => stored.kind === "retracted" || stored.cursor.primary !== open)
    const items = pending.splice(0, whole + 1)
    return { items, position: pending.length === 0 ? passed : pending[0]!.stored.position - 1 }
  }

  /** Whether the feed may hold, or have lost, an unread retraction of a match that the reader has. */
  const mayOweRetraction = Effect.fnUntraced(function* ({ deletedAt }: Snapshot) {
    const { at, feed } = lane.place
    const after = feed.get(network) ?? 0
    const retractions = yield* storage.feedPage({ network, kinds: ["retracted"], after, limit: MAX_RETRACTIONS })
    if (retractions.length === MAX_RETRACTIONS || retractions.some(({ cursor }) => !isAfter(cursor, at))) return true
    const [state] = yield* storage.feedStates(network, new Map([[network, after]]))
    if (state === undefined || after > state.position || after < Math.max(deletedAt, state.firstPosition ?? 0))
      return true
    return state.trims.some(({ kind, monitor }) => kind === "retracted" && options.ids.includes(monitor))
  })

  /**
   * Goes over to the node. From now on no retraction tells of a reorg, so what came from the feed needs an anchor. If that
   * cannot be had, the reader undoes as many blocks as a reorg can replace.
   * @param snapshot one that was read before this call, so that a rollback shows in its anchor or in the retractions
   * @param last the last cursor that the reader may keep
   */
  const leave = Effect.fnUntraced(function* (snapshot: Snapshot, last: Cursor = lane.place.at) {
    reset()
    const { at, anchor, isUnsure, scanned, scanAnchor } = lane.place
    if (anchor !== null || !isAfter(at, scanned)) return lane.scanAfter(last, anchor ?? scanAnchor)
    const hasReached = (snapshot.anchor ?? snapshot.committed).primary >= at.primary
    if (!isUnsure && hasReached && !(yield* mayOweRetraction(snapshot))) return lane.scanAfter(last, snapshot.anchor)
    lane.scanAfter(minCursor(last, maxCursor(lane.finalBefore(at.primary), scanned)), scanAnchor)
  })

  /** Whether a restore has lost a rollback that the reader has followed. Its reset then does not reach back far enough. */
  const hasLostRollback = Effect.gen(function* () {
    const { wentBackAt } = lane.place
    const [{ restores = [] } = {}] = yield* storage.feedStates(network)
    return restores.some(({ end, to }) => end < wentBackAt && wentBackAt < firstNumber(to))
  })

  /** Continues in the renumbered feed after a restore. The scanned blocks have their anchor, and need no reset. */
  const crossRestore = ({ resets = [] }: StalePosition, resume: string): void => {
    reset()
    const token = decodePosition(resume, filter)
    if (token instanceof InvalidPosition) throw token
    lane.place = { ...lane.place, feed: token.positions }
    const to = resets[0] && maxCursor(resets[0].after, lane.place.scanned)
    if (to === undefined) return
    lane.undo = minCursor(lane.undo ?? to, to)
    lane.place = { ...lane.place, at: minCursor(lane.place.at, to), anchor: null, isUnsure: true }
    lane.forgetHead()
  }

  /** Whether an item is of a revision that the reader wants. */
  const isWanted = (
    { monitor, revision, position }: StoredFeedItem,
    revisions: ReadonlyMap<string, string>,
  ): boolean => {
    if (options.own !== null) return revisions.get(monitor) === revision
    return atStart === null || position > atStart.position || atStart.revisions.get(monitor) === revision
  }

  /** Whether an item is news to the reader. The undo of scanned blocks stands for their retractions. */
  const isNews = (item: StoredFeedItem): boolean => {
    const cursor = cursorOf(item)
    if (isAfter(cursor, lane.place.scanned)) return true
    if (item.kind === "retracted" && cursor.primary >= lane.place.first) return false
    const isRechecked = item.kind === "match" && item.late === true && item.isBackfilled !== true
    return addsToScan(lane, { cursor, revision: item.revision, isRechecked })
  }

  /** The items as a `Feed.stream` gets them. Null if the match of a retraction was pruned meanwhile. */
  const asItems = Effect.fnUntraced(function* (items: ReadonlyArray<SharedItem>) {
    const retractions = items.flatMap(({ stored }) => (stored.kind === "retracted" ? stored : []))
    // Concurrent lookups share a query.
    const undone = yield* Effect.forEach(retractions, storage.retractedMatch, { concurrency: "unbounded" })
    if (undone.includes(null)) return null
    const matches = undone.values()
    let { place } = lane
    const found = items.map((item, i): Found => {
      const { stored } = item
      const content = stored.kind === "match" ? stored : matches.next().value!
      const match = stored.kind === "match" ? item.match : matchView(content)
      const feed = new Map(place.feed).set(network, stored.position)
      place = { ...placeAfter(place, stored, items[i + 1]?.stored), feed }
      const more = {
        match,
        life: stored.life,
        late: content.late === true,
        isRetraction: stored.kind === "retracted",
        place,
      }
      return { ...options.typing.ofStored(match), cursor: content.emissionCursor ?? match.cursor, stored: more }
    })
    return { found, place }
  })

  /**
   * The items as a table gets them. A rollback retracts all matches after a cursor, and so becomes an undo. So does a match
   * that comes again. A late match cannot be put in order, and the result is then the cursor before its block.
   */
  const asRows = (items: ReadonlyArray<SharedItem>) => {
    const found: Array<Found> = []
    let { place } = lane
    let undo: Cursor | null = null
    const isBehind = ({ cursor, late }: MatchItem) => {
      const last = found.at(-1)?.cursor
      return last === undefined || late ? !isAfter(cursor, place.at) : isAfter(last, cursor)
    }
    for (const item of items) {
      const { stored } = item
      if (stored.kind === "retracted" || isBehind(stored)) {
        if (stored.kind === "match" && stored.late) return startOf(stored.cursor.primary)
        const last = justBefore(stored.cursor)
        while (found.length > 0 && isAfter(found.at(-1)!.cursor, last)) found.pop()
        if (isAfter(lane.place.at, last)) undo = minCursor(undo ?? last, last)
      }
      if (stored.kind === "match") found.push(options.typing.ofStored(item.match))
      place = placeAfter(place, stored, undefined)
    }
    if (undo !== null) lane.undo = minCursor(lane.undo ?? undo, undo)
    return { found, place }
  }

  /** Checks what was read against a later snapshot, and gives it to the reader. Returns whether there is more at once. */
  const deliver = Effect.fnUntraced(function* (unchecked: Unchecked, snapshot: Snapshot) {
    const { isAtEnd, stale } = unchecked
    if (stale?.resume !== undefined && !(yield* hasLostRollback)) {
      crossRestore(stale, stale.resume)
      return true
    }
    const { items, position } = takePending(unchecked, snapshot)
    const before = lane.place.feed.get(network) ?? 0
    const isRenumbered =
      position > snapshot.feedPosition ||
      (before < snapshot.deletedAt && isAfter(lane.place.at, startOf(lane.place.first)))
    const lacking = firstLacking(lane, snapshot)
    if (stale !== null || isRenumbered || lacking !== null) {
      // Only a table can undo the blocks after one that turns out to be incomplete.
      yield* leave(snapshot, options.isTable && lacking !== null && lacking < Infinity ? startOf(lacking) : undefined)
      return true
    }
    const revisions = revisionsOf(lane, snapshot)
    if (options.own === null && !lane.trustsFeed && runsMonitors(lane, snapshot)) {
      atStart = { position: snapshot.feedPosition, revisions }
      lane.trustsFeed = true
    }

    const news = items.filter(({ stored }) => isWanted(stored, revisions) && isNews(stored))
    const taken = options.isTable ? asRows(news) : yield* asItems(news)
    if (taken === null || "primary" in taken) {
      yield* leave(snapshot, taken ?? undefined)
      return true
    }
    const place = { ...taken.place, feed: new Map(lane.place.feed).set(network, position) }
    const isExact = position === snapshot.feedPosition && !snapshot.isRollingBack
    // Another process may have committed more.
    announcements.published(network, snapshot.feedPosition)
    const after = isExact ? placeAtEnd(place, snapshot) : place
    // A rewind cannot retract the matches that are pruned.
    if (options.isTable && isAfter(place.at, after.at)) lane.takeBack(after.at)
    // The snapshot may be ahead of the items.
    const has = isExact ? snapshot.committed : after.at
    yield* lane.advance(taken.found, after, isAtEnd && lane.hasCaughtUp(snapshot, has))
    return reader?.isAtEnd === false
  })

  return { read, deliver, leave, reset }
})
