/*
 * Keeps the alerts of a network's monitors. The row of a firing alert has two lists: `sinks` names the sinks that were given
 * a delivery of the firing match, and `silenced` names the others that it was routed to.
 *
 * Invariants:
 * - A sink moves to `sinks` only in the transaction that adds its delivery, or that finds that it needs none
 *   (held/announcements.ts).
 * - Reminders and the resolution go only to `sinks`, so whoever hears of an alert also hears of its end.
 * - The end of a silence is never recorded. Instead, silenced.ts compares `silenced` with the current silences.
 * - A retracted resolution reopens its alert only if that alert has outlived the rollback, and at a destination only if that
 *   is in `sinks`.
 * - The transaction that changes a monitor only records that its series has ended. The network's owner then writes the
 *   resolutions (ended.ts), even after a crash or if the network has no monitor left.
 */
import { Clock, Context, Effect, Iterable } from "effect"
import { compareCursors, type Cursor, isAfter, minCursor, nextOf } from "../../../model/cursor.ts"
import { expectsKeys, isAlertGate, observesMisses } from "../../../model/gate.ts"
import { type NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import type { Anchor, DeferredEvents, LateBatch } from "../../../plugin/contract/source.ts"
import type { LateCommitInput } from "../../../storage/storage.ts"
import { outboxSinkOf } from "../../../storage/operations/outbox.ts"
import { COMMIT_SIZE } from "../chunks.ts"
import { noteFinding } from "../findings.ts"
import { endOfGaps } from "../gaps.ts"
import type { CompiledMonitor, MatchReport } from "../matcher.ts"
import type { Observation } from "../../../rules/gates/observation.ts"
import { NetworkMonitors } from "../monitors.ts"
import { foldBatch, readStates } from "./batch.ts"
import type { StaleBatch } from "../stale-batch.ts"
import type { BlockTimes } from "./block-times.ts"
import { clockStart } from "./clock-start.ts"
import { resolveEndedSeries } from "./ended.ts"
import { type Changes, Fold, type OpenSeries } from "../../../rules/gates/fold.ts"
import { keyListsOf } from "./key-lists.ts"
import { applyListsBeforeBatch, removeKeysBetweenBatches, startClocks } from "./keys.ts"
import { runLateTimers } from "./late-timers.ts"
import type { Pass } from "./pass.ts"
import { isHit, isObservation, pieces } from "./pieces.ts"
import { mayHaveEnded, sendUnsilenced } from "./silenced.ts"

type Monitors = ReadonlyMap<string, CompiledMonitor>

const NO_TIME = "gate: a block has no time, so absences cannot fire and reminders cannot come; use another node"

/**
 * Leaves out the late observations from before the last change of their key in an ended series of the same revision.
 * A restored monitor, or a key that is back in its list, has no rows that show this. It would reopen an old breach, and
 * the observation that ended it may not be read again.
 *
 * Also leaves out those from before their key left its list. They would repeat the alert that its leaving resolved.
 */
const withoutOutdated = Effect.fnUntraced(function* (open: Pass["open"], late: ReadonlyArray<Observation>) {
  if (late.length === 0) return late
  const { network, storage } = yield* OwnedNetwork
  const outdated = new Set<Observation>()
  for (const [monitor, observations] of Map.groupBy(late, (one) => one.monitor)) {
    const { revision, keyLists } = open.get(monitor)!
    for (const one of observations) if (keyLists?.wasRemovedSince(one) === true) outdated.add(one)
    const earlier = (yield* storage.seriesOf(network, monitor)).filter(
      (series) => series.endReason !== null && series.revision === revision,
    )
    const keys = [...new Set(observations.map(({ key }) => key))]
    const wanted = Iterable.flatMap(earlier, ({ id }) => keys.map((key) => ({ series: id, key })))
    const changedAt = new Map<string, Cursor>()
    for (const chunk of Iterable.chunksOf(wanted, COMMIT_SIZE)) {
      for (const { key, cursor, seen } of yield* storage.keyStates(network, chunk)) {
        // The row of a firing absence is after its last observation.
        const at = minCursor(cursor, seen)
        if (!changedAt.has(key) || isAfter(at, changedAt.get(key)!)) changedAt.set(key, at)
      }
      yield* Effect.yieldNow
    }
    for (const one of observations) if (isAfter(changedAt.get(one.key) ?? one.cursor, one.cursor)) outdated.add(one)
  }
  return late.filter((one) => !outdated.has(one))
})

/** Tells a series up to which time its monitor has unread ranges. */
const noteGaps = (series: OpenSeries, compiled: CompiledMonitor): void => {
  const until = endOfGaps(compiled)
  if (until === series.unread?.until) return
  series.unread = { until, mayHaveClosed: observesMisses(series.gate.gate) && compiled.samples !== true }
  series.oldestSince = -Infinity
}

/**
 * Runs the `edge` and `absence` gates of a pipeline. Only the pipeline changes the state of a key while it runs, so it
 * reads the rows, folds outside a transaction, and stores the new rows together with their matches.
 */
export const makeAlerts = Effect.fnUntraced(function* (
  blocks: BlockTimes,
  commitLate: (input: LateCommitInput, onFound?: (matches: number) => void) => Effect.Effect<void, NetworkFault>,
) {
  const { network, owner, storage, metrics } = yield* OwnedNetwork
  const monitors = yield* NetworkMonitors
  const services = Context.pick(OwnedNetwork)(yield* Effect.context<OwnedNetwork>())
  const fold = new Fold(network, monitors, yield* Clock.Clock)
  const started = new WeakSet<OpenSeries>()
  const sent = new WeakSet<OpenSeries>()
  const gated = new WeakMap<Monitors, ReadonlyArray<CompiledMonitor>>()
  let open: ReadonlyMap<string, OpenSeries> = new Map()
  /** Whether the network may have a series. It is false once the database is known to have none. */
  let isUsed = true
  /** Whether resolutions of a backfill wait for capacity at a sink. */
  let isResolving = false
  /** Whether monitors or lists have changed since all series were last read. */
  let hasChanged = true
  /** The time of the last block of the batches so far, if they tell. */
  let endTime = Infinity
  /** The first primary after the batches so far; 0 before the first. */
  let nextPrimary = 0

  const gatedOf = (all: Monitors): ReadonlyArray<CompiledMonitor> =>
    gated.getOrInsertComputed(all, () =>
      [...all.values()].filter(({ gate }) => gate !== null && isAlertGate(gate.gate)),
    )

  /** Resolves the alerts of the series that have ended, and returns the other series by monitor. */
  const resolveEnded = Effect.gen(function* () {
    const { all, isUnfinished } = yield* resolveEndedSeries(fold, commitLate)
    isResolving = isUnfinished
    isUsed = all.length > 0
    return new Map(all.flatMap((series) => (series.endReason === null ? [[series.monitor, series]] : [])))
  })

  /** Finds the series of the monitors. One whose revision is outdated gets none. */
  const openSeries = Effect.fnUntraced(function* (all: Monitors, hasBegun: (monitor: CompiledMonitor) => boolean) {
    hasChanged = false
    const stored = yield* resolveEnded
    const next = new Map<string, OpenSeries>()
    for (const compiled of gatedOf(all)) {
      const { id: monitor, matchRevision: revision } = compiled
      const gate = compiled.gate!
      let series = stored.get(monitor) ?? null
      const known = open.get(monitor)
      if (known?.gate === gate && known.id === series?.id) {
        next.set(monitor, known)
        continue
      }
      if (series === null && hasBegun(compiled)) {
        isUsed = true
        series = yield* storage.startSeries(owner, { monitor, revision, expectsKeys: expectsKeys(gate.gate) })
      }
      if (series?.revision !== revision) continue
      const keyLists = keyListsOf(compiled, { listVersion: series.listVersion, nextPrimary: () => nextPrimary })
      next.set(monitor, {
        ...series,
        gate,
        keyLists,
        testedVersion: 0,
        oldestSince: -Infinity,
        oldestReminded: -Infinity,
        silenced: null,
      })
    }
    for (const [monitor, series] of next) noteGaps(series, all.get(monitor)!)
    open = next
  })

  /** Returns the open series of these monitors; null if one has none yet, or if its series or its gate has changed. */
  const stillOpen = Effect.fnUntraced(function* (all: Monitors, ids: Iterable<string>) {
    const found: Array<OpenSeries> = []
    for (const monitor of ids) {
      const known = open.get(monitor)
      if (known === undefined || known.gate !== all.get(monitor)?.gate) return null
      const stored = yield* storage.seriesOf(network, monitor)
      if (!stored.some(({ id, endReason }) => id === known.id && endReason === null)) return null
      found.push(known)
    }
    return found
  })

  /**
   * Sends the alerts that a restore left unsent, and those whose silence has ended. Call it after unlisted keys are removed,
   * and before any observation.
   */
  const sendWithheld = Effect.fnUntraced(function* (among: Iterable<OpenSeries>) {
    for (const series of among) {
      while (!sent.has(series)) {
        const unsent = yield* storage.unsentKeys(network, series.id, COMMIT_SIZE)
        for (const state of unsent) fold.send(series, state, outboxSinkOf(storage))
        if (unsent.length > 0) yield* commitLate({ anchors: [], matches: [], alerts: fold.take() })
        if (unsent.length < COMMIT_SIZE) sent.add(series)
      }
      if (mayHaveEnded(fold, series)) yield* sendUnsilenced(fold, series, commitLate)
    }
  })

  const updateKeys = Effect.fnUntraced(function* (among: ReadonlyArray<OpenSeries>) {
    for (const series of among) if (yield* removeKeysBetweenBatches(series)) yield* resolveEnded
    yield* sendWithheld(among)
  })

  /**
   * Prepares the series of the monitors that a late batch concerns. Each deferred sample is a batch of its own, so the
   * series of all other monitors are read only after a change.
   *
   * @param haveBegun whether these monitors get a series even if they have not taken effect
   */
  const beginLate = Effect.fnUntraced(function* (all: Monitors, ids: ReadonlySet<string>, haveBegun: boolean) {
    const unchanged = hasChanged ? null : yield* stillOpen(all, ids)
    if (unchanged === null)
      yield* openSeries(
        all,
        (monitor) => (haveBegun && ids.has(monitor.id)) || monitors.effectiveFrom(monitor) !== null,
      )
    else for (const series of unchanged) noteGaps(series, all.get(series.monitor)!)
    // A key that is back in its list must be forgotten before it is observed again.
    yield* updateKeys(unchanged ?? [...open.values()])
  })

  /** Keeps the observations whose block has the stored hash, as a late commit does with matches. */
  const canonical = Effect.fnUntraced(function* (
    observations: ReadonlyArray<Observation>,
    anchors: ReadonlyArray<Anchor>,
  ) {
    const observed = new Set(observations.map(({ cursor }) => cursor.primary))
    const proven = new Set<number>()
    for (const { primary, hash } of anchors.filter((anchor) => observed.has(anchor.primary))) {
      const [stored] = yield* storage.anchors(network, primary, 1)
      if (stored?.primary !== primary || stored.hash === hash) proven.add(primary)
    }
    return observations.filter(({ cursor }) => proven.has(cursor.primary))
  })

  return {
    /** Whether there is work for `resolveEnded`, or for `batch` with these monitors. */
    isUsed: (all?: Monitors): boolean => isUsed || (all !== undefined && gatedOf(all).length > 0),

    /** Notes a change of monitors or lists, so that a late batch also does the work of `resolveEnded`. */
    noteChange: (): void => void (hasChanged = true),

    /** Whether an alert may be waiting for the end of a silence, or for capacity at a sink. */
    isAnyWaiting: (): boolean =>
      isResolving ||
      open.values().some(({ silenced, silencedKeys }) => (silenced?.size ?? 0) + (silencedKeys?.size ?? 0) > 0),

    /**
     * Whether `resolveEnded` may have work now for an alert that waits for the end of a silence, or for capacity at a sink.
     */
    mayBeDue: (): boolean => isResolving || open.values().some((series) => mayHaveEnded(fold, series)),

    /** Between batches, resolves the alerts of changed monitors and removed keys, and sends those whose silence has ended. */
    resolveEnded: Effect.gen(function* () {
      yield* openSeries(monitors.interests.peek(monitors.interests.current.version), () => false)
      yield* updateKeys([...open.values()])
    }).pipe(Effect.provideContext(services)),

    /**
     * Commits a batch in pieces, and returns the changes of the last one, which the caller commits.
     *
     * @param beginOf where a monitor took effect, also if that is in this batch
     */
    batch: Effect.fnUntraced(function* (
      input: Pick<Pass, "batch" | "before" | "commit">,
      all: Monitors,
      beginOf: (monitor: CompiledMonitor) => Cursor | null,
      matched: MatchReport,
    ): Effect.fn.Return<Changes, NetworkFault | StaleBatch, OwnedNetwork> {
      const { batch, before } = input
      nextPrimary = nextOf(before)
      yield* openSeries(all, (monitor) => beginOf(monitor) !== null)
      blocks.next(batch, before.primary)
      const clockStartOf = (id: string) => clockStart(input, all.get(id)!, beginOf(all.get(id)!))
      const { repeatOf } = monitors
      const pass: Pass = { ...input, fold, blocks, open, repeatOf, clockStartOf }
      const hasTime = batch.times?.at(-1)?.time != null
      if (batch.upTo.primary > before.primary) endTime = batch.times?.at(-1)?.time ?? Infinity
      for (const series of open.values()) {
        const isAbsence = series.gate.gate.type === "absence"
        const needsTime = isAbsence || repeatOf(series.monitor) !== null
        if (batch.upTo.primary > before.primary) {
          yield* noteFinding(all.get(series.monitor)!, {
            subject: "time",
            level: "error",
            problem: needsTime && !hasTime ? NO_TIME : null,
          })
        }
        if (isAbsence && !hasTime) continue
        if (yield* applyListsBeforeBatch(pass, series)) yield* resolveEnded
        if (series.expectsKeys && !started.has(series)) yield* startClocks(pass, series)
        started.add(series)
      }
      yield* sendWithheld(open.values())
      for (const [monitor, hits] of Map.groupBy(matched.observations.filter(isHit), (hit) => hit.monitor)) {
        metrics.count("gateHits", hits.length, { monitor })
      }
      yield* foldBatch(pass, matched)
      nextPrimary = nextOf(batch.upTo)
      return fold.take()
    }, Effect.provideContext(services)),

    /** Whether absences or reminders may have waited in the blocks that these deferred events have passed. */
    hasLateTimers: (all: Monitors, { interest, from, next, holdsClock = false }: DeferredEvents): boolean =>
      from !== next &&
      (all.get(interest)?.gate?.gate.type === "absence" ? holdsClock : monitors.repeatOf(interest) !== null),

    /**
     * Commits the absences and reminders that waited for deferred events. Call it when all batches so far are
     * committed.
     * @param late the batch of the deferral `next`, if that reports the progress
     */
    runLateTimers: Effect.fnUntraced(function* (
      all: Monitors,
      deferred: DeferredEvents,
      committed: Cursor,
      late: LateBatch | undefined,
    ) {
      yield* beginLate(all, new Set([deferred.interest]), false)
      // A late batch may come before its run has checked the stored head. An orphaned one would end every run that early.
      const end = (late?.resume ?? (yield* storage.anchors(network, committed.primary, 1))).at(-1)
      const time = late?.events[0]?.time ?? endTime
      yield* runLateTimers(
        { fold, blocks, open, repeatOf: monitors.repeatOf },
        deferred,
        { committed, end, time },
        commitLate,
      )
    }, Effect.provideContext(services)),

    /**
     * Folds and commits late observations. Returns the hits of `edge` gates that came too late to fire.
     *
     * @param anchors prove that the observations are of the network's fork; null if they need no proof
     */
    commitLate: Effect.fnUntraced(function* (
      all: Monitors,
      observations: ReadonlyArray<Observation>,
      anchors: ReadonlyArray<Anchor> | null,
      onFound?: (matches: number) => void,
      judged?: LateCommitInput["judged"],
    ) {
      // An edited monitor may judge deferred events before its first batch.
      yield* beginLate(all, new Set(observations.map(({ monitor }) => monitor)), true)
      const proven = anchors === null ? observations : yield* canonical(observations, anchors)
      const found = yield* withoutOutdated(
        open,
        proven.filter(({ monitor }) => open.has(monitor)),
      )
      const overtaken: Array<Observation> = []
      for (const { items } of pieces(found.toSorted((a, b) => compareCursors(a.cursor, b.cursor)))) {
        const from = items[0]!.cursor.primary
        const to = items.at(-1)!.cursor.primary
        const observed = [...new Set(items.map(({ monitor }) => monitor))]
        const payloads = yield* storage.payloads(network, from, to, observed)
        fold.load(
          yield* readStates(open, items),
          payloads.map((payload) => JSON.parse(payload)),
        )
        for (const observation of items.filter(isObservation)) {
          const series = open.get(observation.monitor)!
          if (series.gate.gate.type === "edge" && isHit(observation) && fold.isOvertaken(series, observation))
            overtaken.push(observation)
          fold.observe(series, observation)
        }
        if (fold.hasChanges)
          yield* commitLate({ anchors: anchors ?? [], matches: [], alerts: fold.take(), judged }, onFound)
      }
      return overtaken
    }, Effect.provideContext(services)),
  }
})
