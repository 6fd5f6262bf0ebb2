import { Cause, Context, Deferred, Effect, Exit, Fiber, FiberSet, Latch, Option, Scope } from "effect"
import { byDefinition } from "../delivery/attempt-policy.ts"
import { makeBufferAge } from "../delivery/buffer-age.ts"
import { CheckpointTracker, type Slot } from "../delivery/checkpoint-tracker.ts"
import { Draining } from "../delivery/draining.ts"
import { type DeliveryServices, Senders } from "../delivery/senders.ts"
import { makeSettler } from "../delivery/settler.ts"
import { makeSinkWorker, type SinkWorker } from "../delivery/sink-worker.ts"
import type { WorkItem } from "../delivery/work-item.ts"
import type { Cursor } from "../../model/cursor.ts"
import { exposeBuffer } from "../ownership/metrics.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import type { SourceBatch } from "../../plugin/contract/source.ts"
import { type BackfillStep, type DeliveryRow, Storage } from "../../storage/storage.ts"
import type { StaleBatch } from "./stale-batch.ts"
import { makeCheckpointWriter } from "./checkpoint-writer.ts"
import type { NetworkMonitors } from "./monitors.ts"
import { makeProcessor, type Processor } from "./processor.ts"
import { ValueBuffer } from "./values/buffer.ts"
import { makeValueWriter } from "./values/writer.ts"
import type { Reevaluation } from "./reevaluation.ts"

/** A network's pipeline: everything between its source and its sinks, in one scope. */
export interface Pipeline extends Pick<
  Processor,
  "useSource" | "resolveEndedAlerts" | "notePoll" | "confirm" | "wakeConfirmer"
> {
  readonly emit: (batch: SourceBatch) => Effect.Effect<void>
  readonly late: Processor["late"]
  readonly storeDecoding: Processor["storeDecoding"]
  /** Stores a step of a backfill. Returns whether storage took it, or null if the pipeline closed before that was known. */
  readonly backfill: (step: BackfillStep) => Effect.Effect<boolean | null>
  /** Stores the verdict on an event that has dead letters. Returns null if the pipeline closed first. */
  readonly judge: (reevaluation: Reevaluation) => Effect.Effect<boolean | null>
  /** The cursor of the last stored batch; null until the start is resolved. */
  readonly committed: () => Cursor | null
  /** Stores the resolved start. */
  readonly begin: (start: Cursor) => Effect.Effect<void, NetworkFault>
  /** Succeeds when everything emitted so far is committed. */
  readonly allCommitted: Effect.Effect<void>
  /** Like `allCommitted`, but also succeeds when the pipeline closes, and so will never commit the rest. */
  readonly settled: Effect.Effect<void>
  /** Enqueues earlier rows that are undelivered again. Never waits. */
  readonly requeue: (rows: ReadonlyArray<DeliveryRow>) => Effect.Effect<void>
  readonly inFlight: () => number
  /** Fails with the cause that ended one of the pipeline's fibers. The pipeline is unusable after that. */
  readonly fault: Effect.Effect<never, NetworkFault>
  /**
   * Finishes the pipeline's work. Call it after the source has stopped. For up to `deadlineMs`, it commits what was
   * emitted and delivers what is queued, without retries. Then it stores the outcomes and the checkpoint. With
   * `leaveAfter`, nothing more is committed, and rows after that cursor are skipped unless their attempt has begun.
   * Returns whether it finished in time.
   */
  readonly drain: (how: {
    readonly deadlineMs: number
    readonly leaveAfter: Cursor | null
  }) => Effect.Effect<boolean, NetworkFault>
}

const slotKey = (cursor: Cursor): string => `${cursor.primary}:${cursor.secondary}`

/**
 * Opens the pipeline of the network that this process owns, until the scope closes.
 * @param onStaleBatch runs when a batch cannot be completed. Nothing more is committed, but deliveries continue.
 * @param unstoredValues gets the numbers of samples in place of the database
 */
export const makePipeline = Effect.fnUntraced(function* (
  onCheckpoint: (cursor: Cursor, at: number) => Effect.Effect<void>,
  onStaleBatch: (stale: StaleBatch) => Effect.Effect<void>,
  unstoredValues?: ValueBuffer,
): Effect.fn.Return<Pipeline, NetworkFault, Scope.Scope | DeliveryServices | NetworkMonitors> {
  // No command is handled while a pipeline opens, so an outage fails these reads instead of delaying them.
  const plain = yield* Storage
  const { network, owner, storage, sinkHandle } = yield* OwnedNetwork
  const fault = yield* Deferred.make<never, NetworkFault>()
  const tracker = new CheckpointTracker()
  const row = yield* plain.pipeline(network)
  let committed = row?.minted ?? null
  const draining = new Draining()

  /**
   * The pipeline's fibers. A failure of any of them, other than an interruption by the drain, becomes the pipeline's
   * fault.
   */
  const fibers = yield* FiberSet.make<void, NetworkFault>()
  let ending = false
  const supervise = <R>(effect: Effect.Effect<void, NetworkFault, R>) =>
    FiberSet.run(
      fibers,
      Effect.onExit(effect, (exit) =>
        Exit.isFailure(exit) && !(ending && Cause.hasInterruptsOnly(exit.cause))
          ? Effect.asVoid(Deferred.failCause(fault, exit.cause))
          : Effect.void,
      ),
    )

  const checkpoints = yield* makeCheckpointWriter({ tracker, initial: row?.checkpoint ?? null, onStored: onCheckpoint })
  const settler = yield* makeSettler((slots) => {
    for (const slot of slots) tracker.complete(slot)
    checkpoints.wake()
  })

  // Register the stored backlog first, so that the checkpoint keeps waiting for it after a restart.
  const openSlots = new Map<string, Slot>()
  for (const { cursor, rows } of yield* plain.openSlots(network)) {
    openSlots.set(slotKey(cursor), tracker.begin(cursor, rows))
  }
  if (committed !== null) tracker.begin(committed, 0)
  checkpoints.wake()

  const toItem = (delivery: DeliveryRow): WorkItem => ({
    row: delivery,
    slot: delivery.slot ? (openSlots.get(slotKey(delivery.cursor)) ?? null) : null,
    span: null,
  })

  const scope = yield* Effect.scope
  const closed = Latch.makeUnsafe()
  yield* Scope.addFinalizer(scope, closed.open)
  // A worker can also be created from the fiber of an API call, which lacks these services.
  const services = Context.pick(Storage, OwnedNetwork, Senders)(yield* Effect.context<DeliveryServices>())
  const sinksWithBacklog = new Set(yield* plain.owedSinks(network))
  const betweenBatches = Latch.makeUnsafe(true)
  const workers = new Map<string, SinkWorker>()
  const workerFibers: Array<Fiber.Fiber<void, NetworkFault>> = []
  const ensureWorker = Effect.fnUntraced(function* (sink: string) {
    const existing = workers.get(sink)
    if (existing !== undefined) return existing
    const age = yield* Effect.provideContext(makeBufferAge(sink), services)
    const worker = yield* makeSinkWorker({
      sink,
      // A change of the buffer reopens the pipeline.
      isDurable: sinkHandle(sink).isDurable,
      settler,
      draining,
      policy: byDefinition,
      readsBacklog: sinksWithBacklog.has(sink),
      toItem,
      beforePull: age.refresh,
      untilComplete: betweenBatches.await,
    }).pipe(Effect.provideContext(services))
    // Another fiber may have created one in the meantime.
    if (workers.has(sink)) return workers.get(sink)!
    workers.set(sink, worker)
    workerFibers.push(yield* supervise(worker.run))
    if (worker.pulls) {
      yield* exposeBuffer(network, sink, () => (worker.isIdle() ? 0 : age.seconds())).pipe(Scope.provide(scope))
    }
    return worker
  })

  /** Completes when a sink's stored backlog is queued, so that new rows come after it. */
  const readBack = Effect.fnUntraced(function* (sink: string) {
    const worker = yield* ensureWorker(sink)
    yield* worker.readBack
  })

  const dispatch = Effect.fnUntraced(function* (items: ReadonlyArray<WorkItem>) {
    const bySink = new Map<string, Array<WorkItem>>()
    for (const item of items) {
      const list = bySink.get(item.row.sink)
      if (list === undefined) bySink.set(item.row.sink, [item])
      else list.push(item)
    }
    for (const [sink, list] of bySink) {
      const worker = yield* ensureWorker(sink)
      if (worker.pulls) worker.wake()
      else yield* worker.reportWait(worker.enqueue(list))
    }
  })

  const values = new ValueBuffer("recent")
  const valueWriter = yield* makeValueWriter(values)
  const processor = yield* makeProcessor({
    values: unstoredValues ?? values,
    tracker,
    checkpoints,
    // A sink gets its worker with its first rows, so there is none to wait for before that.
    room: (sink) => workers.get(sink)?.room() ?? null,
    offering: (sink) => workers.get(sink)?.offering() ?? null,
    dispatch,
    betweenBatches,
    committed: () => committed,
    onCommitted: (cursor) => {
      committed = cursor
    },
  })

  const settlerFiber = yield* supervise(settler.run)
  yield* supervise(checkpoints.run)
  const valuesFiber = yield* supervise(valueWriter.run)
  const processorFiber = yield* supervise(
    // Concurrently, so that a slow sink does not delay the backlogs of the others.
    Effect.forEach(sinksWithBacklog, readBack, { concurrency: "unbounded", discard: true }).pipe(
      Effect.andThen(processor.run),
      Effect.catchTag("StaleBatch", onStaleBatch),
    ),
  )

  return {
    emit: processor.emit,
    late: processor.late,
    storeDecoding: processor.storeDecoding,
    backfill: (step) => Effect.raceFirst(processor.backfill(step), Effect.as(closed.await, null)),
    judge: (reevaluation) => Effect.raceFirst(processor.judge(reevaluation), Effect.as(closed.await, null)),
    useSource: processor.useSource,
    resolveEndedAlerts: processor.resolveEndedAlerts,
    notePoll: processor.notePoll,
    confirm: processor.confirm,
    wakeConfirmer: processor.wakeConfirmer,
    committed: () => committed,
    begin: (start) =>
      storage.begin(owner, start).pipe(
        Effect.andThen(() => {
          committed = start
          tracker.begin(start, 0)
          return checkpoints.flush
        }),
      ),
    allCommitted: processor.allCommitted,
    settled: Effect.raceFirst(processor.allCommitted, closed.await),
    requeue: Effect.fnUntraced(function* (rows: ReadonlyArray<DeliveryRow>) {
      // A worker created during a drain would never be ended. The rows are read from the database later.
      if (draining.isBegun) return
      for (const [sink, ofSink] of Map.groupBy(rows, (each) => each.sink)) {
        const worker = yield* ensureWorker(sink)
        worker.requeue(ofSink.map((again) => ({ row: again, slot: null, span: null })))
      }
    }),
    inFlight: () => tracker.inFlight,
    fault: Deferred.await(fault),
    drain: Effect.fnUntraced(function* ({ deadlineMs, leaveAfter }) {
      draining.begin(leaveAfter)
      if (leaveAfter !== null) {
        ending = true
        yield* Fiber.interrupt(processorFiber)
      }
      const deliver = Effect.gen(function* () {
        yield* processor.end
        yield* Fiber.await(processorFiber)
        for (const worker of workers.values()) yield* worker.end
        yield* Effect.forEach(workerFibers, (fiber) => Fiber.await(fiber), { discard: true })
      })
      const delivered = yield* Effect.timeoutOption(deliver, deadlineMs)
      ending = true
      yield* Fiber.interruptAll([processorFiber, valuesFiber, ...workerFibers])
      // Store the outcomes even after a timeout, or those deliveries would be repeated.
      yield* settler.end
      yield* Fiber.await(settlerFiber)
      yield* checkpoints.flush
      yield* processor.storeActivity
      yield* valueWriter.flush
      return Option.isSome(delivered)
    }),
  }
})
