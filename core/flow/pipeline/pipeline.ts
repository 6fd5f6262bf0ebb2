/*
 * Assembles everything between a network's source and its sinks, and shuts it down in an order that loses nothing. These
 * parts each run in a fiber:
 *
 *   the processor           matches the batches that the source emits, and commits their matches and deliveries
 *   the workers             one for each sink, which sends its deliveries (workers.ts)
 *   the settler             stores the outcomes of the deliveries
 *   the checkpoint writer   stores the checkpoint
 *   the value writer        stores the numbers of samples, for charts
 *
 * Two cursors tell how far a network is. Up to the *committed* cursor, all matches are stored. Up to the *checkpoint*, their
 * deliveries also have an outcome. The checkpoint waits by *slots*: a slot is a cursor with the number of its deliveries that
 * have no outcome yet. Deliveries in a durable buffer have no slot, so the checkpoint does not wait for them.
 *
 * For example, a process is killed when block 105 is committed and two deliveries of block 103 are unsent. The next
 * pipeline opens a slot for these two, and queues them before it commits anything new. Its source continues after block
 * 105. The checkpoint stays before block 103 until both outcomes are stored, and then moves to 105.
 *
 * Invariants:
 * - A slot completes only after its outcomes are stored, so the checkpoint never passes a delivery that could be lost.
 * - If a fiber fails, so does `fault`. A pipeline never goes on silently without one of its parts.
 * - A drain that runs out of time still stores the outcomes that it has. Other deliveries stay stored for the next pipeline.
 */
import { Cause, Deferred, Effect, Exit, Fiber, FiberSet, Latch, Option, Scope } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import type { SourceBatch } from "../../plugin/contract/source.ts"
import { type BackfillStep, type DeliveryRow, Storage } from "../../storage/storage.ts"
import { CheckpointTracker, type Slot } from "../delivery/checkpoint-tracker.ts"
import { Draining } from "../delivery/draining.ts"
import type { DeliveryServices } from "../delivery/senders.ts"
import { makeSettler } from "../delivery/settler.ts"
import type { WorkItem } from "../delivery/work-item.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import { makeCheckpointWriter } from "./checkpoint-writer.ts"
import type { NetworkMonitors } from "./monitors.ts"
import { makeProcessor, type Processor } from "./processor.ts"
import type { Reevaluation } from "./reevaluation.ts"
import type { StaleBatch } from "./stale-batch.ts"
import { ValueBuffer } from "./values/buffer.ts"
import { makeValueWriter } from "./values/writer.ts"
import { makeWorkers } from "./workers.ts"

/** A network's pipeline: everything between its source and its sinks, in one scope. */
export interface Pipeline extends Pick<
  Processor,
  "useSource" | "resolveEndedAlerts" | "notePoll" | "confirm" | "wakeConfirmer"
> {
  /** Enqueues a batch of the source. Waits while the processor's queue is full. */
  readonly emit: (batch: SourceBatch) => Effect.Effect<void>
  readonly late: Processor["late"]
  readonly commitLate: Processor["commitLate"]
  readonly storeDecoding: Processor["storeDecoding"]
  /** Stores a step of a backfill. Returns whether storage took it, or null if the pipeline closed before that was known. */
  readonly backfill: (step: BackfillStep) => Effect.Effect<boolean | null>
  /** Stores the verdict on an event that has dead letters. Returns null if the pipeline closed first. */
  readonly judge: (reevaluation: Reevaluation) => Effect.Effect<boolean | null>
  /** The cursor of the last stored batch; null until the start is resolved. */
  readonly committed: () => Cursor | null
  /** Stores the cursor at which a new network starts, once the source has resolved it. */
  readonly begin: (start: Cursor) => Effect.Effect<void, NetworkFault>
  /** Succeeds when everything emitted so far is committed. */
  readonly allCommitted: Effect.Effect<void>
  /** Like `allCommitted`, but also succeeds when the pipeline closes, and so will never commit the rest. */
  readonly settled: Effect.Effect<void>
  /** Enqueues stored deliveries that must be sent again, such as replayed dead letters. Never waits. */
  readonly requeue: (rows: ReadonlyArray<DeliveryRow>) => Effect.Effect<void>
  /** The number of slots that the checkpoint waits for. */
  readonly inFlight: () => number
  /** Fails with the cause that ended one of the pipeline's fibers. The pipeline is unusable after that. */
  readonly fault: Effect.Effect<never, NetworkFault>
  /**
   * Finishes the pipeline's work. Call it after the source has stopped. For up to `deadlineMs`, it commits what was
   * emitted and delivers what is queued, without retries. Then it stores the outcomes and the checkpoint. With
   * `leaveAfter`, nothing more is committed, and deliveries after that cursor are skipped unless their attempt has
   * begun. Returns whether it finished in time.
   */
  readonly drain: (how: {
    readonly deadlineMs: number
    readonly leaveAfter: Cursor | null
  }) => Effect.Effect<boolean, NetworkFault>
}

/** Creates the set of a pipeline's fibers, which end with the scope. The first failure among them becomes `fault`. */
const makeSupervisedFibers = Effect.gen(function* () {
  const fault = yield* Deferred.make<never, NetworkFault>()
  const fibers = yield* FiberSet.make<void, NetworkFault>()
  let areInterruptionsExpected = false

  const reportFailure = (exit: Exit.Exit<void, NetworkFault>): Effect.Effect<void> => {
    if (Exit.isSuccess(exit)) return Effect.void
    if (areInterruptionsExpected && Cause.hasInterruptsOnly(exit.cause)) return Effect.void
    return Effect.asVoid(Deferred.failCause(fault, exit.cause))
  }

  return {
    fork: <R>(effect: Effect.Effect<void, NetworkFault, R>) =>
      FiberSet.run(fibers, Effect.onExit(effect, reportFailure)),
    /** Announces that a drain is about to interrupt fibers. Until then, an interruption is a fault too. */
    expectInterruptions: (): void => {
      areInterruptionsExpected = true
    },
    fault: Deferred.await(fault),
  }
})

const slotKey = (cursor: Cursor): string => `${cursor.primary}:${cursor.secondary}`

/**
 * Opens the slots of the deliveries that earlier pipelines have left, so that the checkpoint keeps waiting for them.
 * Returns a function that pairs such a delivery with its slot.
 */
const restoreSlots = (
  tracker: CheckpointTracker,
  stored: ReadonlyArray<{ readonly cursor: Cursor; readonly rows: number }>,
): ((row: DeliveryRow) => WorkItem) => {
  const slots = new Map<string, Slot>()
  for (const { cursor, rows } of stored) slots.set(slotKey(cursor), tracker.begin(cursor, rows))
  return (row) => {
    const slot = row.slot ? slots.get(slotKey(row.cursor)) : undefined
    return { row, slot: slot ?? null, span: null }
  }
}

/**
 * Opens the pipeline of the network that this process owns, until the scope closes.
 * @param onCheckpoint runs when a checkpoint has been stored
 * @param onStaleBatch runs when a batch cannot be completed. Nothing more is committed, but deliveries continue.
 * @param unstoredValues gets the numbers of samples in place of the database
 */
export const makePipeline = Effect.fnUntraced(function* (
  onCheckpoint: (cursor: Cursor, at: number) => Effect.Effect<void>,
  onStaleBatch: (stale: StaleBatch) => Effect.Effect<void>,
  unstoredValues?: ValueBuffer,
): Effect.fn.Return<Pipeline, NetworkFault, Scope.Scope | DeliveryServices | NetworkMonitors> {
  // The network's `storage` waits for a database outage to end. While a pipeline opens, the network handles no command,
  // such as a pause, so these first reads must fail instead.
  const storageWithoutRetries = yield* Storage
  const { network, owner, storage } = yield* OwnedNetwork
  const stored = yield* storageWithoutRetries.pipeline(network)
  let committed = stored?.committed ?? null
  const draining = new Draining()
  const fibers = yield* makeSupervisedFibers

  // Outcomes and the checkpoint.
  const tracker = new CheckpointTracker()
  const checkpoints = yield* makeCheckpointWriter({
    tracker,
    initial: stored?.checkpoint ?? null,
    onStored: onCheckpoint,
  })
  const settler = yield* makeSettler((slots) => {
    for (const slot of slots) tracker.complete(slot)
    checkpoints.wake()
  })
  const toItem = restoreSlots(tracker, yield* storageWithoutRetries.openSlots(network))
  // This empty slot lets the checkpoint reach the committed cursor once the slots before it are complete.
  if (committed !== null) tracker.begin(committed, 0)
  checkpoints.wake()

  const closed = Latch.makeUnsafe()
  yield* Scope.addFinalizer(yield* Effect.scope, closed.open)
  /** Ends a wait for the processor when the pipeline closes, because no answer will come then. */
  const orNullIfClosed = <A>(answer: Effect.Effect<A>) => Effect.raceFirst(answer, Effect.as(closed.await, null))

  // Sending.
  const betweenBatches = Latch.makeUnsafe(true)
  const workers = yield* makeWorkers({
    sinksWithBacklog: new Set(yield* storageWithoutRetries.sinksWithBacklog(network)),
    settler,
    draining,
    toItem,
    untilComplete: betweenBatches.await,
    fork: fibers.fork,
  })

  // Matching.
  const values = new ValueBuffer("recent")
  const valueWriter = yield* makeValueWriter(values)
  const processor = yield* makeProcessor({
    values: unstoredValues ?? values,
    tracker,
    checkpoints,
    freeCapacity: workers.freeCapacity,
    offering: workers.offering,
    dispatch: workers.dispatch,
    betweenBatches,
    committed: () => committed,
    onCommitted: (cursor) => {
      committed = cursor
    },
  })

  const settlerFiber = yield* fibers.fork(settler.run)
  yield* fibers.fork(checkpoints.run)
  const valuesFiber = yield* fibers.fork(valueWriter.run)
  // The processor starts after the stored backlogs are queued, so that new deliveries cannot overtake them.
  const processorFiber = yield* fibers.fork(
    workers.queueBacklogs.pipe(Effect.andThen(processor.run), Effect.catchTag("StaleBatch", onStaleBatch)),
  )

  const begin: Pipeline["begin"] = (start) =>
    Effect.andThen(storage.begin(owner, start), () => {
      committed = start
      tracker.begin(start, 0)
      return checkpoints.flush
    })

  /** Commits what was emitted, and then sends what is queued. */
  const finishWork = Effect.gen(function* () {
    yield* processor.end
    yield* Fiber.await(processorFiber)
    yield* workers.finish
  })

  const drain: Pipeline["drain"] = Effect.fnUntraced(function* ({ deadlineMs, leaveAfter }) {
    draining.begin(leaveAfter)
    if (leaveAfter !== null) {
      // The batches that still wait are not committed. After a reorg, for example, they may be of the orphaned fork.
      fibers.expectInterruptions()
      yield* Fiber.interrupt(processorFiber)
    }
    const finished = yield* Effect.timeoutOption(finishWork, deadlineMs)

    fibers.expectInterruptions()
    yield* Fiber.interruptAll([processorFiber, valuesFiber, ...workers.fibers])

    // These writes have no deadline. A delivery whose outcome is not stored would be sent again.
    yield* settler.end
    yield* Fiber.await(settlerFiber)
    yield* checkpoints.flush
    yield* processor.storeActivity
    yield* valueWriter.flush
    return Option.isSome(finished)
  })

  return {
    emit: processor.emit,
    late: processor.late,
    commitLate: processor.commitLate,
    storeDecoding: processor.storeDecoding,
    backfill: (step) => orNullIfClosed(processor.backfill(step)),
    judge: (reevaluation) => orNullIfClosed(processor.judge(reevaluation)),
    useSource: processor.useSource,
    resolveEndedAlerts: processor.resolveEndedAlerts,
    notePoll: processor.notePoll,
    confirm: processor.confirm,
    wakeConfirmer: processor.wakeConfirmer,
    committed: () => committed,
    begin,
    allCommitted: processor.allCommitted,
    settled: Effect.raceFirst(processor.allCommitted, closed.await),
    requeue: workers.requeue,
    inFlight: () => tracker.inFlight,
    fault: fibers.fault,
    drain,
  }
})
