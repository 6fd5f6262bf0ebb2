/*
 * Reads a lane's blocks from the node, as far as its network has read. They are matched by the code of the network, so the
 * matches equal stored ones, but nothing is stored or sent.
 *
 * The source is a secondary one, which gets only the requests that the network can spare. It waits while no node answers, and
 * fails with `MissingHistory` where the network would have skipped a block.
 */
import { Clock, Effect, Stream } from "effect"
import { Conflict } from "../definitions/error.ts"
import { withReadOnlyAnswers } from "../flow/pipeline/answers.ts"
import { interestOf } from "../flow/pipeline/interest-versions.ts"
import { emptyReport, failureText, matchEvents, type MatchReport } from "../flow/pipeline/matcher.ts"
import { compareCursors, type Cursor, endOf, isAfter, minCursor, nextOf, startOf } from "../model/cursor.ts"
import { contains, type PrimaryRange } from "../model/ranges.ts"
import type { Anchor, Source, SourceBatch } from "../plugin/contract/source.ts"
import { eventAnchorsOf, scanOnFork } from "../runtime/network/past-blocks/read.ts"
import type { StorageError } from "../storage/error.ts"
import type { LateMatch } from "../storage/operations/streams.ts"
import { Storage } from "../storage/storage.ts"
import { scanAll } from "../history/backtest/scan.ts"
import { MissingHistory } from "../history/feed/missing-history.ts"
import { awaitSlice } from "../history/feed/time-slices.ts"
import { matchView } from "../history/feed/view.ts"
import { addsToScan, revisionsOf, runsMonitors, skippedRanges } from "./coverage.ts"
import type { Found, Lane, Snapshot } from "./lane.ts"
import type { LaneSource } from "./lane-source.ts"
import { Chains, noLongerScannable, type Scannable, storedMonitor } from "./monitors.ts"

/** The events of a step, beyond which it ends with their block. */
const STEP = 5000

/** The events that are matched without a pause. In the pauses, the reader's transaction for the last step goes on. */
const SLICE = 100

/** How often a scan that finds nothing gives the reader a position to save, in ms. */
const EMPTY_STEP_MS = 1000

const NO_SINKS: ReadonlyArray<string> = []

const otherFork = (primary: number) =>
  new Conflict({ reason: `its node has another block ${primary} than the network has read` })

/** The end of the piece of a batch's events that begins at an index. */
const endOfPiece = ({ events }: SourceBatch, begin: number): number => {
  let end = Math.min(events.length, begin + STEP)
  while (end < events.length && events[end]!.cursor.primary === events[end - 1]!.cursor.primary) end++
  return end
}

/** Returns the function that takes a lane's next step on the node. */
export const makeFromNode = Effect.fnUntraced(function* (
  lane: Lane,
  { currentSource, withSource, noteStall }: LaneSource,
) {
  const storage = yield* Storage
  const chains = yield* Chains
  const { network, options } = lane

  const wantedAmong = (all: ReadonlyArray<LateMatch>, snapshot: Snapshot) => {
    const revisions = revisionsOf(lane, snapshot)
    return all.filter(({ monitor, revision }) => revisions.get(monitor) === revision)
  }

  /** Reads up to a cursor. `fork` has the network's hashes, newest first, if a reorg can still replace these blocks. */
  const scan = Effect.fnUntraced(function* (
    monitors: ReadonlyArray<Scannable>,
    snapshot: Snapshot,
    to: Cursor,
    fork: ReadonlyArray<Anchor> | null,
  ) {
    const compiled = new Map(monitors.map((one) => [one.compiled.id, one.compiled]))
    // The network has a fault for each of these, and a recheck brings their matches late.
    const excused = lane.trustsFeed ? skippedRanges(lane, snapshot) : []
    const failUnlessExcused = (blocks: PrimaryRange, reason: string, monitor = monitors[0]!.compiled.id) =>
      excused.some((range) => contains(range, blocks))
        ? Effect.void
        : Effect.fail(new MissingHistory({ monitor, from: blocks.from, to: blocks.to, reason }))
    let sentAt = yield* Clock.currentTimeMillis

    /** The matches among some events, up to a cursor. Fails if it cannot tell whether an event is one. */
    const matchesOf = Effect.fnUntraced(function* (events: SourceBatch["events"], upTo: Cursor) {
      const hits: Array<Found> = []
      const report: MatchReport = {
        ...emptyReport(),
        onHit: (monitor, event, fields) => hits.push(options.typing.ofScanned(monitor, event, fields)),
      }
      const { at } = lane.place
      for (let i = 0; i < events.length; i += SLICE) {
        yield* awaitSlice
        matchEvents(network, compiled, () => NO_SINKS, events.slice(i, i + SLICE), at, undefined, report)
      }
      if (!lane.trustsFeed) {
        for (const failure of report.failures) {
          const { primary } = failure.cursor
          yield* failUnlessExcused(
            { from: primary, to: primary },
            `its predicate fails: ${failureText(failure)}`,
            failure.monitor,
          )
        }
        for (const { primary, reason, monitors: lost } of report.undecodable)
          if (lost.length > 0)
            yield* failUnlessExcused({ from: primary, to: primary }, `an event does not decode: ${reason}`, lost[0]!.id)
      }
      const isInRange = ({ cursor }: Pick<Found, "cursor">) => isAfter(cursor, at) && !isAfter(cursor, upTo)
      const found = hits.filter(isInRange)
      // A recheck has found these, so a node may leave them out again.
      const late = yield* storage.lateMatches(network, { blocks: { from: at.primary, to: upTo.primary } })
      const missing = wantedAmong(late, snapshot).filter(isInRange).map(matchView).map(options.typing.ofStored)
      if (missing.length === 0) return found
      const ids = new Set(found.map(({ id }) => id))
      return [...found, ...missing.filter(({ id }) => !ids.has(id))].toSorted((a, b) =>
        compareCursors(a.cursor, b.cursor),
      )
    })

    const onBatch = Effect.fnUntraced(function* (batch: SourceBatch) {
      lane.stall = null
      for (const { interest, reason, ...blocks } of batch.skipped ?? [])
        yield* failUnlessExcused(blocks, reason, interest)
      if (fork !== null) {
        const anchors = [...batch.resume, ...eventAnchorsOf(batch)].toSorted((a, b) => a.primary - b.primary)
        for (const anchor of anchors)
          if (anchor.primary > (lane.scanAnchors.at(-1)?.primary ?? -1)) lane.scanAnchors.push(anchor)
        const final = lane.finalBefore(to.primary).primary
        lane.scanAnchors = lane.scanAnchors.filter(({ primary }, i, all) => primary >= final || i === all.length - 1)
      }
      const scanAnchor = fork === null ? null : (lane.scanAnchors.at(-1) ?? lane.place.scanAnchor)
      let begin = 0
      do {
        const end = endOfPiece(batch, begin)
        const last = end === batch.events.length ? batch.upTo : endOf(batch.events[end - 1]!.cursor.primary)
        const at = minCursor(last, to)
        const found = yield* matchesOf(batch.events.slice(begin, end), at)
        const place = { ...lane.place, at, scanned: at, scanAnchor }
        const now = yield* Clock.currentTimeMillis
        // An undo waits for a match, because a node that has pruned its logs can still serve empty blocks.
        if (found.length === 0 && (lane.undo !== null || now - sentAt < EMPTY_STEP_MS)) lane.place = place
        else {
          sentAt = now
          yield* lane.send(found, place)
        }
        begin = end
      } while (begin < batch.events.length)
    })

    yield* withSource(
      Effect.fnUntraced(function* (source) {
        // `scanAll` passes a `Conflict` on, although the type of a source's scan does not include it.
        const onFork: Source<unknown>["scan"] = (request) =>
          Stream.catchTag(scanOnFork(source, fork ?? [], request), "OtherFork", ({ primary }) =>
            Stream.fail(otherFork(primary) as never),
          )
        const onRetry = Effect.fnUntraced(function* (reason: string) {
          yield* noteStall(reason)
          // An operator may have given the network another node.
          const current = yield* Effect.orElseSucceed(Effect.scoped(currentSource), () => source)
          if (current !== source) return yield* new Conflict({ reason })
        })
        yield* withReadOnlyAnswers(network, (answers) =>
          scanAll<MissingHistory | StorageError | Conflict>(
            fork === null ? source : { ...source, scan: onFork },
            {
              from: nextOf(lane.place.at),
              to: to.primary,
              interests: { version: 1, interests: monitors.map((one) => interestOf(one)) },
              start: minCursor(snapshot.start, startOf(lane.place.first)),
              answers,
              waiting: noteStall,
            },
            {
              onBatch,
              onRetry,
              onReorg: otherFork,
              onUnreadable: (from, last, reason) => failUnlessExcused({ from, to: last }, reason),
            },
          ),
        )
        // Batches without events are not proven, and a source need not tell the hash of its last block.
        const end = fork?.[0]
        if (end === undefined || end.primary <= (lane.place.scanAnchor?.primary ?? -1)) return
        const block = yield* source.blockAt?.(end.primary) ?? Effect.succeed(end)
        if (block.hash !== end.hash) return yield* otherFork(end.primary)
        lane.place = { ...lane.place, scanAnchor: end }
      }),
    ).pipe(
      Effect.catchTag("SourceRefused", ({ reason }) =>
        failUnlessExcused({ from: nextOf(lane.place.at), to: to.primary }, reason),
      ),
    )
    lane.place = { ...lane.place, at: to, scanned: to }
  })

  /** Deals with a page of the matches that the network has found late in blocks that the reader has passed. */
  const takeLateMatches = Effect.fnUntraced(function* (snapshot: Snapshot) {
    const { first, at, feed, scanAnchor } = lane.place
    const page = { after: feed.get(network) ?? 0, upTo: snapshot.feedPosition, limit: STEP }
    const mayHaveNews = page.after < page.upTo && (at.primary >= first || !options.isTable)
    const all = mayHaveNews ? yield* storage.lateMatches(network, page) : []
    const late = wantedAmong(all, snapshot).filter(
      (match) => !isAfter(match.cursor, at) && addsToScan(lane, { ...match, isRechecked: !match.isBackfilled }),
    )
    if (late.length > 0 && options.isTable) {
      // A table gets no match out of order, so it undoes the blocks from the earliest one on.
      const earliest = Math.min(...late.map(({ cursor }) => cursor.primary))
      lane.scanAfter(startOf(earliest), scanAnchor)
    }
    const endOfPage = all.length === STEP ? all.at(-1)!.position : snapshot.feedPosition
    const place = { ...lane.place, feed: new Map([[network, endOfPage]]) }
    if (late.length === 0 || options.isTable) {
      lane.place = place
      return
    }
    const items = late.map((one): Found => {
      const match = matchView(one)
      return {
        ...options.typing.ofStored(match),
        stored: { match, life: one.life, late: true, isRetraction: false, place: lane.place },
      }
    })
    yield* lane.send(items, place)
  })

  /** The monitors to scan with. Stored ones may have changed since the Stream began. */
  const monitorsNow = Effect.fnUntraced(function* (snapshot: Snapshot) {
    if (options.own !== null) return options.own
    const monitors: Array<Scannable> = []
    for (const id of revisionsOf(lane, snapshot).keys()) {
      const monitor = storedMonitor(chains, id)
      if (monitor === null) return yield* noLongerScannable(id, nextOf(lane.place.at), snapshot.committed.primary)
      monitors.push(monitor)
    }
    return monitors
  })

  /** Scans towards the end of a snapshot, and joins the feed there if it can. Returns whether there is more at once. */
  const catchUp = Effect.fnUntraced(function* (snapshot: Snapshot) {
    const { committed } = snapshot
    do yield* takeLateMatches(snapshot)
    while (lane.place.feed.get(network) !== snapshot.feedPosition)
    // A scan would replace the anchor, and `checkFork` cannot judge that until the network has come back to it.
    const unproven = lane.place.scanAnchor?.primary ?? -1
    if (unproven > Math.max(committed.primary, lane.place.at.primary)) return false
    // A crowded block takes several commits, and a table gets it whole.
    const end = options.isTable ? startOf(nextOf(committed)) : committed
    const monitors = isAfter(end, lane.place.at) ? yield* monitorsNow(snapshot) : []
    if (monitors.length > 0) {
      lane.scansTo = committed.primary
      const final = lane.finalBefore(committed.primary)
      // The network's hashes would be out of date after a long scan.
      if (isAfter(lane.finalBefore(final.primary), lane.place.at)) {
        yield* scan(monitors, snapshot, final, null)
        return true
      }
      const { at, scanAnchor } = lane.place
      const fork = yield* storage.anchors(network, committed.primary, committed.primary - at.primary + 1)
      const stored = fork.find(({ primary }) => primary === scanAnchor?.primary)
      // The network has rolled back since the snapshot.
      if ((stored !== undefined && stored.hash !== scanAnchor!.hash) || fork[0]?.hash !== snapshot.anchor?.hash)
        return true
      yield* scan(monitors, snapshot, end, fork)
    }
    lane.scansTo = null
    const joins = lane.trustsFeed || (!isAfter(committed, end) && runsMonitors(lane, snapshot))
    if (joins && options.own === null) lane.trustsFeed = true
    yield* lane.advance([], { ...lane.place, isScanning: !joins }, lane.hasCaughtUp(snapshot))
    return joins
  })

  return catchUp
})
