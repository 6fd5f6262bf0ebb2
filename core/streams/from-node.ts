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
import { SourceUnavailable } from "../plugin/contract/error.ts"
import type { Anchor, Source, SourceBatch } from "../plugin/contract/source.ts"
import { eventAnchorsOf, scanOnFork } from "../runtime/network/past-blocks/read.ts"
import type { StorageError } from "../storage/error.ts"
import type { LateMatch } from "../storage/operations/streams.ts"
import { Storage } from "../storage/storage.ts"
import { unobserved } from "../history/backtest/run.ts"
import { scanAll } from "../history/backtest/scan.ts"
import { MissingHistory } from "../history/feed/missing-history.ts"
import { awaitSlice } from "../history/feed/time-slices.ts"
import { matchView } from "../history/feed/view.ts"
import { addsToScan, revisionsOf, runsMonitors, skippedRanges } from "./coverage.ts"
import type { Found, Lane, Snapshot } from "./lane.ts"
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

export const makeFromNode = Effect.fnUntraced(function* (lane: Lane) {
  const storage = yield* Storage
  const chains = yield* Chains
  const { network, options } = lane

  const currentSource = Effect.suspend(() => {
    const definition = chains.catalog.networks.get(network)?.definition
    if (definition === undefined) return Effect.fail(new SourceUnavailable({ reason: "its network does not exist" }))
    return Effect.mapError(
      chains.sourceOf(definition),
      (cause) => new SourceUnavailable({ reason: cause.reason, cause }),
    )
  })

  const withSource = <A, E, R>(use: (source: Source<unknown>) => Effect.Effect<A, E, R>) =>
    Effect.flatMap(currentSource, use).pipe(Effect.scoped, unobserved)

  const noteStall = (reason: string | null) =>
    Effect.map(Clock.currentTimeMillis, (now) => {
      lane.stall = reason === null ? null : { reason, since: lane.stall?.since ?? now }
    })

  /** Whether a block is on the network's fork. The network's own hash of it saves a request. */
  const stands = Effect.fnUntraced(function* ({ primary, hash }: Anchor) {
    const [stored] = yield* storage.anchors(network, primary, 1)
    if (stored?.primary === primary) return stored.hash === hash
    const block = yield* withSource((source) => source.blockAt?.(primary) ?? Effect.succeed({ hash }))
    return block.hash === hash
  })

  /** Compares the scanned blocks with the network's fork, and takes back those that a reorg has replaced. */
  const checkFork = Effect.fnUntraced(function* ({ committed, hash }: Snapshot) {
    const { scanAnchor } = lane.place
    if (scanAnchor === null || scanAnchor.primary > committed.primary) return
    if (hash === null ? yield* stands(scanAnchor) : hash === scanAnchor.hash) {
      if (scanAnchor.primary >= lane.finalBefore(committed.primary).primary) return
      lane.place = { ...lane.place, scanAnchor: null }
      lane.scanAnchors = []
      return
    }
    const known = lane.scanAnchors
    let [low, high] = [0, known.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (yield* stands(known[middle]!)) low = middle + 1
      else high = middle
    }
    const standing = known[low - 1] ?? null
    const final = lane.finalBefore(scanAnchor.primary)
    lane.scanAfter(standing !== null && standing.primary > final.primary ? endOf(standing.primary) : final, standing)
    lane.forgetHead()
  })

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
    const lacking = (blocks: PrimaryRange, reason: string, monitor = monitors[0]!.compiled.id) =>
      excused.some((range) => contains(range, blocks))
        ? Effect.void
        : Effect.fail(new MissingHistory({ monitor, from: blocks.from, to: blocks.to, reason }))
    let sentAt = yield* Clock.currentTimeMillis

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
          yield* lacking(
            { from: primary, to: primary },
            `its predicate fails: ${failureText(failure)}`,
            failure.monitor,
          )
        }
        for (const { primary, reason, monitors: lost } of report.undecodable)
          if (lost.length > 0)
            yield* lacking({ from: primary, to: primary }, `an event does not decode: ${reason}`, lost[0]!.id)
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
      for (const { interest, reason, ...blocks } of batch.skipped ?? []) yield* lacking(blocks, reason, interest)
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
              onUnreadable: (from, last, reason) => lacking({ from, to: last }, reason),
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
        lacking({ from: nextOf(lane.place.at), to: to.primary }, reason),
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
    if (late.length > 0 && options.isTable)
      lane.scanAfter(
        startOf(late.reduce((lowest, { cursor }) => Math.min(lowest, cursor.primary), Infinity)),
        scanAnchor,
      )
    const place = { ...lane.place, feed: new Map([[network, all[STEP - 1]?.position ?? snapshot.feedPosition]]) }
    if (late.length === 0 || options.isTable) return void (lane.place = place)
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

  /** The newest confirmed primary, or -1 if the source cannot tell. */
  const askHead = withSource((source) =>
    source.head === undefined ? Effect.succeed(-1) : Effect.map(source.head, ({ confirmed }) => confirmed),
  )

  return { checkFork, catchUp, askHead, noteStall }
})
