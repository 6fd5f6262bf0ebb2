/*
 * Turns a source's batches into stored matches and deliveries. One fiber takes batches (live-batches.ts), late batches
 * (late-batches.ts), backfill steps and verdicts from one queue, so their commits (committer.ts) never overlap.
 * While the queue is empty, it commits the progress that is due, and what waits for no batch: activity, resolutions, and
 * what a silence has held back. Between two messages, it releases the deliveries that have their confirmations (confirmer.ts).
 */
import { type Cause, Clock, Context, Deferred, Effect, Latch, Option, Queue, type Scope, type Tracer } from "effect"
import type { ChainDepth } from "../../model/confirmations.ts"
import { type Cursor, formatCursor } from "../../model/cursor.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import type { Decoding, LateBatch, SourceBatch } from "../../plugin/contract/source.ts"
import { activeSpan, inSpan, type SpanOptions } from "../../plugin/tracing.ts"
import type { BackfillStep, LateCommitInput, Storage } from "../../storage/storage.ts"
import { ActivityCounter } from "./activity.ts"
import { makeAlerts } from "./alerts/alerts.ts"
import { BlockTimes } from "./alerts/block-times.ts"
import { LARGE_BATCH } from "./chunks.ts"
import { type CommitterOptions, makeCommitter, type OnFound } from "./committer.ts"
import { makeConfirmer, type NetworkDepth } from "./confirmer.ts"
import { makeFailureReporter } from "./failures.ts"
import { noteDecoding } from "./findings.ts"
import { makeHeld } from "./held/held.ts"
import { makeLateBatches } from "./late-batches.ts"
import { makeLiveBatches } from "./live-batches.ts"
import { NetworkMonitors } from "./monitors.ts"
import { PendingProgress } from "./pending-progress.ts"
import { makeSkippedReporter, type TrackedMonitor } from "./skipped.ts"
import type { StaleBatch } from "./stale-batch.ts"
import { commitReevaluation, type Reevaluation } from "./reevaluation.ts"

/** Matches what the source emits, commits it, and enqueues the rows for the sink workers. */
export interface Processor {
  readonly emit: (batch: SourceBatch) => Effect.Effect<void>
  /** Enqueues a late batch. `onFound` is called with the number of matches that were not stored before. */
  readonly late: (batch: LateBatch, onFound?: OnFound) => Effect.Effect<void>
  /** Stores a step of a backfill between two batches. Returns whether storage took it. Never ends if `run` ends first. */
  readonly backfill: (step: BackfillStep) => Effect.Effect<boolean>
  /**
   * Stores the verdict on an event that has dead letters, between two batches. Returns whether storage took it. Never
   * ends if `run` ends first.
   */
  readonly judge: (reevaluation: Reevaluation) => Effect.Effect<boolean>
  /** Stores matches of committed blocks between two batches, as they are. Never ends if `run` ends first. */
  readonly commitLate: (input: Pick<LateCommitInput, "anchors" | "matches">) => Effect.Effect<boolean>
  /** Stores whether a monitor decodes events that no batch holds, between two batches. Never ends if `run` ends first. */
  readonly storeDecoding: (monitor: TrackedMonitor, decoding: Decoding, primary: number) => Effect.Effect<void>
  /** Sets the source that is asked for the times of blocks. */
  readonly useSource: (source: BlockTimes["source"]) => void
  /** Notes which blocks the source's poll has found to be confirmed for the network. Never ends if `run` ends first. */
  readonly notePoll: (ofNetwork: NetworkDepth) => Effect.Effect<void>
  /** Enqueues a report of how deep the batches so far are, which releases the deliveries that wait for that. */
  readonly confirm: (depth: ChainDepth, ofNetwork: NetworkDepth) => Effect.Effect<void>
  /** Releases the deliveries that the edit of a sink has confirmed, without waiting for the next block. */
  readonly wakeConfirmer: () => void
  /** Resolves the alerts of changed monitors and removed keys, without waiting for the next batch. */
  readonly resolveEndedAlerts: () => void
  readonly run: Effect.Effect<void, NetworkFault | StaleBatch, OwnedNetwork>
  /** Signals that no more batches follow. `run` ends when all are committed and enqueued. */
  readonly end: Effect.Effect<void>
  /** Succeeds when everything emitted so far is committed. */
  readonly allCommitted: Effect.Effect<void>
  /** Stores the monitors' activity counts that no commit has included yet. Call it after `run` has ended. */
  readonly storeActivity: Effect.Effect<void, NetworkFault>
}

interface ProcessorOptions extends CommitterOptions {
  /** A latch that is closed while a batch is being committed. */
  readonly betweenBatches?: Latch.Latch
  readonly committed: () => Cursor | null
}

type Message =
  | {
      readonly _tag: "Batch"
      readonly batch: SourceBatch
      readonly span: Tracer.AnySpan | null
      readonly matched: Latch.Latch
    }
  | {
      readonly _tag: "Late"
      readonly batch: LateBatch
      readonly onFound: OnFound
      readonly span: Tracer.AnySpan | null
      readonly matched: Latch.Latch
    }
  | {
      readonly _tag: "Commit"
      readonly commit: Effect.Effect<boolean, NetworkFault | StaleBatch, OwnedNetwork>
      readonly isStored: Deferred.Deferred<boolean>
    }
  | { readonly _tag: "Resolve" }
  | { readonly _tag: "Confirm"; readonly depth: ChainDepth; readonly ofNetwork: NetworkDepth }
  | { readonly _tag: "Wake" }
  | { readonly _tag: "AwaitCommitted"; readonly done: Deferred.Deferred<void> }

/** Batches that may wait to be matched. Beyond this, `emit` waits. */
const CAPACITY = 2

/** How often to look for the end of a silence, or for capacity at a sink, while an alert waits. Activity waits as long. A timer would miss changes of the clock. */
const WAITING_MS = 500

export const makeProcessor = Effect.fnUntraced(function* (
  options: ProcessorOptions,
): Effect.fn.Return<Processor, never, Storage | OwnedNetwork | NetworkMonitors | Scope.Scope> {
  const { network, owner, storage, status } = yield* OwnedNetwork
  const queue = yield* Queue.bounded<Message, Cause.Done>(CAPACITY)
  const pending = new PendingProgress()
  const activity = new ActivityCounter(options.values)
  const held = yield* makeHeld
  const confirmer = yield* makeConfirmer(options.dispatch)
  const committer = yield* makeCommitter(options, pending, activity, held.wait, confirmer)
  const { flush, commitLate } = committer
  const blocks = new BlockTimes(status)
  const alerts = yield* makeAlerts(blocks, commitLate)
  const shared = { ...options, committer, alerts, activity, report: yield* makeFailureReporter }
  const skipped = yield* makeSkippedReporter
  const late = yield* makeLateBatches(shared)
  const live = yield* makeLiveBatches(shared, pending, late)

  const next = Effect.suspend(() => {
    const { dueAt } = pending
    const isAnyWaiting = alerts.isAnyWaiting() || held.isAnyWaiting()
    if (dueAt === null && !isAnyWaiting && !activity.isDue) return Effect.asSome(Queue.take(queue))
    return Effect.flatMap(Clock.currentTimeMillis, (now) => {
      const rest = dueAt === null ? WAITING_MS : dueAt - now
      if (rest <= 0) return Effect.succeedNone
      // Take a waiting batch without yielding. Otherwise the source queues more, which the garbage collector must copy.
      if (Queue.sizeUnsafe(queue) > 0) return Effect.asSome(Queue.take(queue))
      // Only the peek has a timeout, because an interrupted take could lose the message.
      return Effect.timeoutOption(Queue.peek(queue), rest).pipe(
        Effect.flatMap((seen) => (Option.isNone(seen) ? Effect.succeedNone : Effect.asSome(Queue.take(queue)))),
      )
    })
  })

  const matching = ({ batch, span }: Extract<Message, { readonly batch: unknown }>): SpanOptions => ({
    parents: span === null ? [] : [span],
    attributes: {
      "blockwatcher.network": network,
      "blockwatcher.events": batch.events.length,
      ...("upTo" in batch ? { "blockwatcher.cursor": formatCursor(batch.upTo) } : {}),
    },
  })

  const handle = (message: Message): Effect.Effect<void, NetworkFault | StaleBatch, OwnedNetwork> => {
    if (message._tag === "Resolve") return alerts.resolveEnded
    // It may have taken the place of a `Resolve` in the queue.
    if (message._tag === "Wake") return alerts.isUsed() ? alerts.resolveEnded : Effect.void
    if (message._tag === "Confirm")
      return Effect.map(flush, () => confirmer.noteDepth(message.depth, message.ofNetwork, options.committed()!))
    if (message._tag === "Commit")
      return Effect.flatMap(message.commit, (isStored) => Effect.asVoid(Deferred.succeed(message.isStored, isStored)))
    if (message._tag === "AwaitCommitted")
      return Effect.andThen(flush, Effect.asVoid(Deferred.succeed(message.done, undefined)))
    const process = () =>
      message._tag === "Batch"
        ? Effect.flatten(Effect.tap(live.process(message.batch), message.matched.open))
        : Effect.tap(late.process(message.batch, message.onFound), message.matched.open)
    return inSpan("match", () => matching(message), process)
  }
  const storeSomeActivity = Effect.suspend(() =>
    activity.isDue
      ? storage.commitLate(owner, { anchors: [], matches: [], activity: activity.take(), mustWait: confirmer.mustWait })
      : Effect.void,
  )
  const releaseHeld = Effect.suspend(() =>
    Effect.andThen(alerts.isUsed() ? alerts.resolveEnded : Effect.void, held.release(commitLate)),
  )
  const idle = flush.pipe(
    Effect.andThen(storeSomeActivity),
    Effect.andThen(() => (held.mayBeDue() ? releaseHeld : alerts.mayBeDue() ? alerts.resolveEnded : Effect.void)),
  )
  const { betweenBatches = Latch.makeUnsafe() } = options
  const handleWhole = (message: Message) => {
    betweenBatches.closeUnsafe()
    // What was held back comes before the matches of this message, which are newer.
    const handled = held.mayBeDue() ? Effect.andThen(releaseHeld, () => handle(message)) : handle(message)
    return Effect.tap(handled, betweenBatches.open)
  }
  const turn = Effect.flatMap(next, Option.match({ onNone: () => idle, onSome: handleWhole }))
  const step = Effect.suspend(() => (confirmer.isDue() ? confirmer.release : turn))
  const accept = (message: Message) => Effect.asVoid(Queue.offer(queue, message))
  const services = Context.pick(NetworkMonitors)(yield* Effect.context<NetworkMonitors>())
  const inTurn = Effect.fnUntraced(function* (
    work: Effect.Effect<boolean, NetworkFault | StaleBatch, OwnedNetwork | NetworkMonitors>,
  ) {
    const isStored = yield* Deferred.make<boolean>()
    yield* accept({ _tag: "Commit", commit: Effect.provideContext(work, services), isStored })
    return yield* Deferred.await(isStored)
  })
  const emit = Effect.fnUntraced(function* (batch: SourceBatch) {
    const matched = Latch.makeUnsafe(false)
    const isAccepted = yield* Queue.offer(queue, { _tag: "Batch", batch, span: yield* activeSpan, matched })
    if (!isAccepted || batch.events.length < LARGE_BATCH) return
    // Match in this turn of the event loop: V8 collects between turns, and would copy the events.
    Queue.flushUnsafe(queue)
    // Otherwise the source would parse further batches, and all would reach the old generation of the heap.
    yield* matched.await
  })
  const emitLate = Effect.fnUntraced(function* (batch: LateBatch, onFound?: OnFound) {
    const matched = Latch.makeUnsafe(false)
    const isAccepted = yield* Queue.offer(queue, { _tag: "Late", batch, onFound, span: yield* activeSpan, matched })
    if (isAccepted && batch.onOutdated !== undefined) yield* matched.await
  })

  return {
    emit,
    late: emitLate,
    backfill: (step) => inTurn(commitLate({ anchors: [], matches: [], backfill: step })),
    commitLate: (input) => inTurn(commitLate(input)),
    judge: (reevaluation) => inTurn(Effect.andThen(flush, commitReevaluation(reevaluation, alerts, commitLate))),
    storeDecoding: (monitor, decoding, primary) =>
      noteDecoding(new Map([[monitor.id, monitor]]), [decoding], primary).pipe(
        Effect.flatMap(skipped.store),
        Effect.as(true),
        inTurn,
        Effect.asVoid,
      ),
    useSource: (source) => {
      blocks.source = source
    },
    notePoll: (ofNetwork) => {
      if (!confirmer.needsPoll(ofNetwork)) return Effect.void
      const note = Effect.suspend(() => confirmer.notePoll(ofNetwork, options.committed()!))
      return Effect.asVoid(inTurn(Effect.as(note, true)))
    },
    confirm: (depth, ofNetwork) => accept({ _tag: "Confirm", depth, ofNetwork }),
    wakeConfirmer: () => {
      // The message only ends the wait for the next one. If the queue is full, there is no such wait.
      if (confirmer.noteChange()) Queue.offerUnsafe(queue, { _tag: "Wake" })
    },
    resolveEndedAlerts: () => {
      // If the queue is full, the batches in it do the same.
      alerts.noteChange()
      if (alerts.isUsed()) Queue.offerUnsafe(queue, { _tag: "Resolve" })
    },
    run: held.load.pipe(
      Effect.andThen(confirmer.load),
      Effect.andThen(Effect.forever(step, { disableYield: true })),
      Effect.catchTag("Done", () => flush),
    ),
    end: Effect.asVoid(Queue.end(queue)),
    storeActivity: Effect.asVoid(Effect.repeat(storeSomeActivity, { while: () => activity.isDue })),
    allCommitted: Effect.gen(function* () {
      const done = yield* Deferred.make<void>()
      yield* accept({ _tag: "AwaitCommitted", done })
      yield* Deferred.await(done)
    }),
  }
})
