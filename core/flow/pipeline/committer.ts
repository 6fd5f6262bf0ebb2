/*
 * Commits a pipeline's matches, and passes their deliveries to the sinks' workers.
 *
 * Invariants:
 * - A delivery is stored before a worker gets it.
 * - Matches, gate states, anchors and records commit with the cursor that covers them. What a crash loses is read again.
 * - If storage refuses a batch because a list changed meanwhile, the commit fails with `StaleBatch`.
 */
import { Clock, Effect, type Tracer } from "effect"
import type { CheckpointTracker } from "../delivery/checkpoint-tracker.ts"
import { toWorkItems, type WorkItem } from "../delivery/work-item.ts"
import type { Cursor } from "../../model/cursor.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import { inSpan, type SpanOptions, traceparentOf } from "../../plugin/tracing.ts"
import type { Changes } from "../../rules/gates/fold.ts"
import { withSilences } from "../../rules/gates/silences.ts"
import type { Hold } from "../../storage/operations/held-matches.ts"
import type { LateCommitInput, NewMatch } from "../../storage/storage.ts"
import { outboxSinkOf } from "../../storage/operations/outbox.ts"
import type { ActivityCounter } from "./activity.ts"
import type { CheckpointWriter } from "./checkpoint-writer.ts"
import type { Confirmer } from "./confirmer.ts"
import { NetworkMonitors } from "./monitors.ts"
import type { PendingProgress } from "./pending-progress.ts"
import { isAmong, type Progress } from "./progress.ts"
import { StaleBatch } from "./stale-batch.ts"
import type { ValueBuffer } from "./values/buffer.ts"

export interface CommitterOptions {
  readonly tracker: CheckpointTracker
  readonly checkpoints: CheckpointWriter
  /** How many rows a sink's worker takes at once: 0 while it is busy, null when it never does. */
  readonly freeCapacity: (sink: string) => number | null
  /** Completes when the offer that a sink's worker is writing is stored; null if there is none. */
  readonly offering?: (sink: string) => Effect.Effect<void> | null
  readonly dispatch: (items: ReadonlyArray<WorkItem>) => Effect.Effect<void>
  readonly onCommitted: (cursor: Cursor) => void
  readonly values?: ValueBuffer
}

/** Is called with the number of late matches that were not stored before. */
export type OnFound = ((matches: number) => void) | undefined

export interface Committer {
  /** Stores matches with the progress that covers them, and returns the new deliveries for `dispatch`. */
  readonly store: (
    progress: Progress,
    changes: Changes,
    onInsert?: () => void,
  ) => Effect.Effect<ReadonlyArray<WorkItem>, NetworkFault | StaleBatch>
  readonly dispatch: CommitterOptions["dispatch"]
  /** Stores matches with their progress, and passes the new deliveries to the workers. */
  readonly commit: (progress: Progress, changes: Changes) => Effect.Effect<void, NetworkFault | StaleBatch>
  /** Commits the pending progress, if there is any. */
  readonly flush: Effect.Effect<void, NetworkFault | StaleBatch>
  /**
   * Stores late matches without moving the cursor, and dispatches their deliveries. Returns whether storage took them.
   */
  readonly commitLate: (input: LateCommitInput, onFound?: OnFound) => Effect.Effect<boolean, NetworkFault>
  /** Sets the revision that the lists have when a batch begins to be matched. */
  readonly setListRevision: (revision: number | undefined) => void
}

/**
 * How often to yield to busy workers before a commit. Rows for an idle worker are committed as offered, which saves a write.
 */
const MAX_YIELDS = 16

export const makeCommitter = Effect.fnUntraced(function* (
  options: CommitterOptions,
  pending: PendingProgress,
  activity: ActivityCounter,
  onHeld: (holds: ReadonlyArray<Hold>) => void,
  { mustWait, mustAlertWait, noteChange }: Confirmer,
): Effect.fn.Return<Committer, never, OwnedNetwork | NetworkMonitors> {
  const { tracker, checkpoints, values } = options
  const { network, owner, metrics, storage, status, sinkHandle, onPublished } = yield* OwnedNetwork
  const monitors = yield* NetworkMonitors
  const { interests, silencesAt, isCritical, revealsControl, isEffective, onEffective, payments } = monitors
  const clock = yield* Clock.Clock
  let listRevision: number | undefined

  const committing = (matches: ReadonlyArray<NewMatch>): SpanOptions => ({
    attributes: { "blockwatcher.network": network, "blockwatcher.matches": matches.length },
  })

  const store = (progress: Progress, changes: Changes, onInsert?: () => void) => {
    const { matches } = changes
    const written = (span: Tracer.Span | null) =>
      Effect.suspend(() => {
        const writing = write(progress, changes, span, onInsert)
        return progress.effective.length === 0 ? writing : interests.recording(writing)
      })
    // No span without matches: the write may cover several batches, and no delivery follows.
    return matches.length === 0 ? written(null) : inSpan("mint", () => committing(matches), written)
  }

  const dispatch = (items: ReadonlyArray<WorkItem>) => (items.length > 0 ? options.dispatch(items) : Effect.void)

  const commit = (progress: Progress, changes: Changes) => Effect.flatMap(store(progress, changes), dispatch)

  /** Completes the doubts of payments, which storage needs to decide about them. */
  const withDoubtsAsked = <Match extends NewMatch>(
    matches: ReadonlyArray<Match>,
  ): Effect.Effect<ReadonlyArray<Match>, NetworkFault> => {
    if (!matches.some(({ doubt }) => doubt !== undefined)) return Effect.succeed(matches)
    if (payments !== undefined) return Effect.forEach(matches, (match) => payments.askOthers(match))
    for (const { id, doubt } of matches) if (doubt !== undefined) monitors.onDoubt?.(id, doubt)
    return Effect.succeed(matches)
  }

  /** Whether a sink's deliveries go through a worker. Those to the outbox commit with the match, and need none. */
  const isSent = (sink: string): boolean => sink !== outboxSinkOf(storage)

  /**
   * Waits for busy workers, but not for their sinks. Waiting for a worker's database write does not count towards the
   * `MAX_YIELDS`, because our commit must wait for it anyway. If it counted, a worker that once had to mark its own rows
   * as offered would be busy with that at every commit, and would never again get rows that are already marked.
   */
  const letWorkersFinish = Effect.fnUntraced(function* (sinks: ReadonlyArray<string>) {
    for (let yields = 0; yields < MAX_YIELDS;) {
      const busy = sinks.filter((sink) => options.freeCapacity(sink) === 0)
      if (busy.length === 0) return
      const [offering] = busy.flatMap((sink) => options.offering?.(sink) ?? [])
      if (offering === undefined) yields++
      yield* offering ?? Effect.yieldNow
    }
  })

  const write = Effect.fnUntraced(function* (
    { upTo, anchors, records, forget, effective: seen }: Progress,
    { matches: found, states }: Changes,
    span: Tracer.Span | null,
    onInsert?: () => void,
  ) {
    const matches = withSilences(silencesAt(clock.currentTimeMillisUnsafe()), yield* withDoubtsAsked(found))
    // The matches of a monitor share one array of sinks.
    const sinkLists = new Set(matches.map((match) => match.sinks))
    const sinks = [...new Set([...sinkLists].flat())].filter(isSent)
    yield* letWorkersFinish(sinks)
    const offer = new Map(sinks.map((sink) => [sink, options.freeCapacity(sink) ?? 0]))
    const durable = new Set(sinks.filter((sink) => sinkHandle(sink).isDurable))
    // Skip monitors that were edited since matching. Their new revision has not seen a batch yet.
    const effective = seen.filter(({ monitor }) => !isEffective(monitor))
    status.waitingEvents.add(records)
    const checkpoint = matches.length === 0 && tracker.inFlight === 0 ? status.waitingEvents.limit(upTo) : null
    const now = clock.currentTimeMillisUnsafe()
    activity.countUpTo(upTo, now)
    const committed = yield* storage.commitBatch(owner, {
      upTo,
      confirmedHead: status.confirmedHead,
      anchors,
      records,
      forget,
      matches,
      states,
      offer,
      durable,
      checkpoint,
      listRevision,
      isCritical,
      revealsControl,
      mustWait,
      ledgers: payments,
      onInsert,
      activity: activity.takeForCommit(now),
      traceparent: traceparentOf(span),
      effective: effective.map(({ monitor: { id, matchRevision }, from }) => ({ monitor: id, matchRevision, from })),
    })
    if (committed.isRefused)
      return yield* new StaleBatch({
        block: upTo.primary,
        message: `a list changed while the blocks up to ${upTo.primary} were matched`,
      })
    activity.committed(committed.uncounted ?? [], now)
    values?.committed(upTo.primary, now)
    options.onCommitted(upTo)
    status.waitingEvents.forget(forget.filter((record) => !isAmong(records, record)))
    if (matches.length > 0) metrics.committed(matches, committed, yield* Clock.currentTimeMillis)
    metrics.silenced(committed)
    if (committed.holds !== undefined) onHeld(committed.holds)
    for (const { monitor, from } of effective) onEffective(monitor, from)
    if (committed.published > 0) yield* onPublished(committed.feedPosition)
    const items = toWorkItems(committed.rows, tracker, span)
    tracker.begin(upTo, 0)
    if (checkpoint !== null) yield* checkpoints.stored(checkpoint)
    checkpoints.wake()
    return items
  })

  const commitLate = Effect.fnUntraced(function* (input: LateCommitInput, onFound?: OnFound) {
    const { items, isRefused } = yield* inSpan(
      "mint",
      () => committing(input.alerts?.matches ?? input.matches),
      Effect.fnUntraced(function* (span) {
        const found = yield* withDoubtsAsked(input.matches)
        const matches = withSilences(silencesAt(clock.currentTimeMillisUnsafe()), found)
        const late = yield* storage.commitLate(owner, {
          ...input,
          matches,
          isCritical,
          revealsControl,
          ledgers: payments,
          mustWait: input.alerts !== undefined && input.anchors.length === 0 ? mustAlertWait : mustWait,
          traceparent: traceparentOf(span),
        })
        noteChange()
        metrics.silenced(late)
        if (late.holds !== undefined) onHeld(late.holds)
        onFound?.(late.published)
        if (late.published > 0) yield* onPublished(late.feedPosition)
        return { items: toWorkItems(late.rows, tracker, span, "beginLate"), isRefused: late.isRefused }
      }),
    )
    yield* dispatch(items)
    return isRefused !== true
  })

  const flush = Effect.suspend(() => {
    const progress = pending.take()
    return progress === null ? Effect.void : commit(progress, { matches: [] })
  })

  return {
    store,
    dispatch,
    commit,
    flush,
    commitLate,
    setListRevision: (revision) => {
      listRevision = revision
    },
  }
})
