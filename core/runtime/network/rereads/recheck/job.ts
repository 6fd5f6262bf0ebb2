/*
 * Runs a recheck, which reads past blocks again to find matches that were missed, as when a node left out some logs.
 *
 * 1. Plan how far back each monitor can be checked. What cannot be checked is reported with its reason.
 * 2. Wait for the network's source to run, and pass what it reads to the pipeline as late events. Storage leaves out
 *    the matches that it already has, so its rows are kept from being pruned meanwhile.
 * 3. Store the progress on the way, so that a later attempt or another owner can continue.
 * 4. Remove what was read from the monitors' skipped ranges, and mark the job as done.
 *
 * For example, a recheck of blocks 100 to 199 has read up to 149 when a reorg restarts the source. It continues at 150
 * with the next run. If the range has 5 matches and 4 were stored, only 1 is added and reported as found.
 */
import { Clock, Effect, Result, Stream } from "effect"
import { counted, formatCount } from "../../../../base/format.ts"
import { idOf } from "../../../../definitions/catalog/monitor-table.ts"
import { type NetworkFault, OwnedNetwork } from "../../../../flow/ownership/owned-network.ts"
import { abortable, withAnswers, withReadOnlyAnswers } from "../../../../flow/pipeline/answers.ts"
import { afterRecheck } from "../../../../flow/pipeline/gaps.ts"
import { automaticRecheckOf, isRecheckable, skippedOfMonitor } from "../../../../flow/pipeline/skipped.ts"
import { isUndecodable } from "../../../../flow/pipeline/undecodable.ts"
import type { Match } from "../../../../model/sink-event.ts"
import type { LateBatch, RecheckedPiece, RecheckRequest } from "../../../../plugin/contract/source.ts"
import { heldFrom } from "../../../../storage/operations/rereads.ts"
import type { Recheck, RecheckPlan } from "../../../../storage/storage.ts"
import type { RunningSource } from "../../network-condition.ts"
import { readinessOf } from "../../readiness.ts"
import { SupervisedNetwork } from "../../supervised-network.ts"
import { PROGRESS_MS, StepRefused } from "../steps.ts"
import { recheckByScan } from "./by-scan.ts"
import { lastPrunedOf, reachOf, watchedFromOf } from "./reach.ts"
import { RecheckProgress, SPARE_CALLS } from "./report.ts"
import { awaitSource, lastRead, type Observed, whyStopped } from "./source.ts"
import { positionNoun } from "../../../../model/position-noun.ts"
import { isChain } from "../../../../definitions/catalog/is-chain.ts"

/** What texts call a primary of the network. */
const networkNoun = SupervisedNetwork.useSync(({ catalog, network }) => positionNoun(isChain(catalog, network)))

/** The first primary that may be checked, by monitor. */
type Bounds = Map<string, number>

/** Removes from each event of a batch the monitors that are not rechecked as far back as its primary. */
const within = (bounds: Bounds, batch: LateBatch): LateBatch => ({
  ...batch,
  events: batch.events.map((event) => ({
    cursor: event.cursor,
    index: event.index,
    time: event.time,
    interests: event.interests.filter((id) => event.cursor.primary >= (bounds.get(id) ?? Infinity)),
    fields: () => event.fields(),
  })),
})

const store = Effect.fnUntraced(function* (progress: RecheckProgress, state: "running" | "done" = "running") {
  const { owner, storage } = yield* OwnedNetwork
  if (!(yield* storage.advanceRecheck(owner, { ...progress.job, state }))) return yield* new StepRefused()
})

/** Waits for a run of the network's source, and shows why there is none. */
const untilReading = Effect.fnUntraced(function* (progress: RecheckProgress) {
  const { network, catalog, sinks, condition } = yield* SupervisedNetwork
  const clock = yield* Clock.Clock
  const observed: Observed = {
    activity: () => condition.activity(readinessOf(catalog, sinks, network), clock.currentTimeMillisUnsafe()),
    source: () => condition.source,
  }
  while (true) {
    const refreshed = condition.refreshed.next
    const running = yield* awaitSource(observed)
    const waitingFor = running === null ? `the network stopped: ${whyStopped(observed)}` : null
    // The next owner continues, so a request must not be told that the network has stopped.
    const isLeaving = (condition.move ?? condition.ending ?? condition.heldBy) !== null
    if (waitingFor !== progress.waitingFor && !isLeaving) {
      progress.waitingFor = waitingFor
      yield* store(progress)
    }
    if (running !== null) return running
    yield* Effect.timeoutOption(refreshed, "1 second")
  }
})

/** Decides how far back each monitor is checked, and moves past what none can be checked in. */
const makePlan = Effect.fnUntraced(function* (progress: RecheckProgress) {
  const { network, owner, storage } = yield* OwnedNetwork
  const { catalog, journalDepth } = yield* SupervisedNetwork
  const noun = yield* networkNoun
  const { journalFrom } = yield* storage.history(owner, journalDepth())
  const trims = (yield* storage.feedStates(network)).flatMap((state) => state.trims)
  const entries = catalog
    .enabledMonitorsOf(network)
    .filter((entry) => progress.spare?.monitors.includes(idOf(entry)) !== false)
  const reaches = yield* Effect.forEach(entries, (entry) =>
    Effect.map(lastPrunedOf(entry), (last) => reachOf(entry, progress, Math.min(journalFrom, last + 1), trims)),
  )
  for (const { monitor, watchedFrom, from, reason } of reaches) {
    const to = Math.min(progress.to, from - 1)
    progress.addUnchecked({ from: Math.max(progress.from, watchedFrom), to, monitor, reason })
  }
  const watchedFrom = Math.min(progress.to + 1, ...reaches.map((reach) => reach.watchedFrom))
  progress.advance(
    watchedFrom - 1,
    `these ${noun}s are before the effectiveFrom of every enabled monitor; a backfill can match them, but would repeat any credit that you have made by hand`,
  )
  progress.next = Math.max(progress.from, Math.min(progress.to + 1, ...reaches.map(({ from }) => from)))
  const checkedFrom = (from: number) => (from > progress.to ? null : Math.max(from, progress.from))
  const monitors = reaches.map(({ monitor, from }) => ({ id: monitor, checkedFrom: checkedFrom(from) }))
  progress.plan = { journalFrom: Math.max(0, journalFrom), monitors }
  yield* store(progress)
  return progress.plan
})

/** Stops checking the monitors that no longer match the next block, and reports the rest of the range for them. */
const dropUnwatched = Effect.fnUntraced(function* (bounds: Bounds, progress: RecheckProgress) {
  const { network, catalog } = yield* SupervisedNetwork
  const noun = yield* networkNoun
  for (const [monitor, checkedFrom] of bounds) {
    const from = Math.max(checkedFrom, progress.next)
    const entry = catalog.monitors.get(monitor)
    const isSame =
      entry?.stored.definition.enabled && entry.stored.definition.network === network && watchedFromOf(entry) <= from
    if (isSame && Result.isSuccess(entry.active)) continue
    const reason = isSame
      ? "the monitor cannot run; correct what its error names, and recheck again"
      : `the monitor was edited, disabled or deleted during the recheck; a backfill can match these ${noun}s`
    progress.addUnchecked({ from, to: progress.to, monitor, reason })
    bounds.delete(monitor)
  }
})

/**
 * Keeps the rows that show what was delivered from being pruned, until the pipeline has committed the last block that
 * it was given. The stored hold is not enough, because any server can cancel the job, which ends that hold.
 */
const holdRows = Effect.fnUntraced(function* ({ pipeline }: RunningSource, progress: RecheckProgress) {
  const { holds } = (yield* SupervisedNetwork).condition
  const { recheck } = progress.job
  const hold = () => heldFrom({ recheck, next: progress.next })
  yield* Effect.acquireRelease(
    Effect.sync(() => holds.add(hold)),
    // Detached, because a full sink can keep the pipeline waiting.
    () => Effect.forkDetach(Effect.map(pipeline.settled, () => holds.delete(hold))),
  )
  // Refused if the stored hold has ended before this one began.
  yield* store(progress)
})

/** Lets a source read the events of the network's stored matches. A failure of the database ends the recheck's attempt. */
const withStoredEvents = Effect.fnUntraced(function* <A, E, R>(
  use: (storedEvents: NonNullable<RecheckRequest<unknown>["storedEvents"]>) => Effect.Effect<A, E, R>,
) {
  const { network, storage } = yield* OwnedNetwork
  const read = (from: number, to: number) =>
    Effect.map(storage.payloads(network, from, to), (payloads) =>
      payloads.map((payload) => (JSON.parse(payload) as Match).event),
    )
  return yield* abortable<NetworkFault, A, E, R>((orAbort) => use((from, to) => orAbort(read(from, to))))
})

/** Passes the rest of the range to the pipeline as late events. Storage leaves out the matches that it already has. */
const readWith = Effect.fnUntraced(function* (running: RunningSource, progress: RecheckProgress) {
  const { network } = yield* OwnedNetwork
  const { source, pipeline } = running
  const { recheck = recheckByScan(source) } = source
  yield* holdRows(running, progress)
  const bounds = progress.bounds()
  const recorded = yield* running.recorded
  const ofRecheck = { onUndecodable: progress.noteUndecodable.bind(progress) }
  let storedAt = -Infinity
  const take = Effect.fnUntraced(function* ({ to, batch, problem, pending, skipped = [], calls = 0 }: RecheckedPiece) {
    const { found } = progress
    const hasRecords = (batch?.records?.length ?? 0) > 0
    if (hasRecords && !progress.hasNewRecords) {
      // First, because the records are no longer new to a later attempt.
      progress.hasNewRecords = true
      progress.readWithoutRecords(lastRead(running))
      yield* store(progress)
    }
    if (batch !== null && (batch.events.length > 0 || hasRecords)) {
      // A scan need not tell hashes, and a stream that cannot fork has no anchors.
      const needsNoHash = batch.resume.length === 0 && (source.recheck === undefined || recorded.anchors.length === 0)
      yield* pipeline.late({ ...within(bounds, batch), needsNoHash, ofRecheck }, (matches) => {
        progress.found += matches
      })
      yield* pipeline.allCommitted
    }
    yield* dropUnwatched(bounds, progress)
    for (const [monitor, reason] of pending ?? []) {
      const rest = { from: Math.max(progress.next, bounds.get(monitor) ?? Infinity), to: progress.to }
      if (progress.hasChecked(monitor, { ...rest, from: rest.to })) progress.addUnchecked({ ...rest, monitor, reason })
    }
    for (const { interest: monitor, from, to, reason } of skipped) progress.addUnchecked({ from, to, monitor, reason })
    progress.advance(to, problem)
    progress.spare &&= { ...progress.spare, calls: progress.spare.calls + calls }
    if ((progress.spare?.calls ?? 0) >= SPARE_CALLS)
      progress.advance(progress.to, `not read: the budget of ${formatCount(SPARE_CALLS)} calls is spent`)
    const now = yield* Clock.currentTimeMillis
    if (progress.found === found && now - storedAt < PROGRESS_MS) return
    storedAt = now
    if (progress.hasNewRecords) progress.readWithoutRecords(lastRead(running))
    yield* store(progress)
  })
  const to = Math.min(progress.to, lastRead(running))
  if (progress.next <= to) {
    const isSpare = progress.spare !== undefined
    const all = running.interests()
    const interests = isSpare ? { ...all, interests: all.interests.filter(({ id }) => bounds.has(id)) } : all
    const request = { from: progress.next, to, interests, isSpare, ...recorded }
    const takeWhileOpen = (piece: RecheckedPiece) => Effect.map(take(piece), () => progress.next <= progress.to)
    yield* withAnswers(({ put: keep }) =>
      withReadOnlyAnswers(network, (answers) =>
        withStoredEvents((storedEvents) =>
          Stream.runForEachWhile(recheck({ ...request, answers, keep, storedEvents }), takeWhileOpen),
        ),
      ),
    )
  }
  const noun = yield* networkNoun
  progress.advance(progress.to, `retracted during the recheck; the network reads these ${noun}s again by itself`)
}, Effect.scoped)

/**
 * Reads the rest of a recheck's range. When a run of the source ends, it continues with the next, so that a
 * reorg does not end a long recheck.
 */
const readAll = Effect.fnUntraced(function* (progress: RecheckProgress) {
  while (progress.next <= progress.to) {
    const running = yield* untilReading(progress)
    yield* Effect.raceFirst(readWith(running, progress), running.ended).pipe(
      Effect.catchTag(["SourceUnavailable", "SourceRefused"], ({ message }) =>
        Effect.sync(() => progress.advance(progress.to, `not read: ${message}`)),
      ),
    )
  }
})

/** Takes what was read out of the monitors' skipped ranges. */
const forgetSkipped = Effect.fnUntraced(function* ({ monitors }: RecheckPlan, progress: RecheckProgress) {
  const { network, owner, storage } = yield* OwnedNetwork
  const checked = new Set(monitors.map(({ id }) => id))
  const now = yield* Clock.currentTimeMillis
  // Nobody reads the report of a spare recheck, so the blocks that it leaves for another become a skipped range.
  const later = progress.spare && progress.report.unchecked.find(({ from }) => from > progress.to)
  const changed = (yield* SupervisedNetwork).catalog.enabledMonitorsOf(network).flatMap((entry) => {
    if (Result.isFailure(entry.active) || !checked.has(idOf(entry))) return []
    const { compiled } = entry.active.success
    // Only a network with `head_first` has gaps, and tells what follows from one as a part of it.
    const code = compiled.skipped.gaps.length > 0 ? "gap" : "children_missed"
    const isChanged = compiled.skipped.narrow((range) => {
      if (automaticRecheckOf(range) === "spare")
        return progress.restOf(compiled.id, range, watchedFromOf(entry)) ?? afterRecheck(compiled, range)
      if (progress.spare === undefined && isUndecodable(range) && isRecheckable(range))
        return progress.restOf(compiled.id, range, watchedFromOf(entry))
      // No recheck reads for a monitor before its start or its last edit.
      if (range.code === "maybe_missed" && range.from < watchedFromOf(entry)) return range
      return progress.spare === undefined && isRecheckable(range) && progress.hasChecked(compiled.id, range)
        ? null
        : range
    })
    if (later === undefined) return isChanged ? [compiled] : []
    const { from, to, reason } = later
    compiled.skipped.note({ from, to, count: to - from + 1, reason, code }, now)
    return [compiled]
  })
  if (changed.length > 0) yield* storage.putSkipped(owner, changed.map(skippedOfMonitor))
})

/** Continues a recheck from what is stored. */
export const attemptRecheck = Effect.fnUntraced(function* (job: Recheck) {
  const { condition } = yield* SupervisedNetwork
  const noun = yield* networkNoun
  const progress = new RecheckProgress(job)
  const plan = progress.plan ?? (yield* makePlan(progress))
  yield* Effect.logInfo(`rechecking ${noun}s ${progress.next} to ${progress.to}`)
  // A source reads its records when its run starts. It must learn of them even if the recheck is cancelled.
  const applyNewRecords = Effect.suspend(() => (progress.hasNewRecords && condition.source?.restart) || Effect.void)
  yield* Effect.ensuring(readAll(progress), applyNewRecords)
  if (progress.hasNewRecords) progress.readWithoutRecords(lastRead(yield* untilReading(progress)))
  yield* forgetSkipped(plan, progress)
  yield* store(progress, "done")
  const { found, checked, from, to } = progress.report
  yield* Effect.logInfo(
    `the recheck found ${counted(found, "missed match", "missed matches")}; ${formatCount(checked)} of ${counted(to - from + 1, `${noun} was`, `${noun}s were`)} checked completely`,
  )
})
