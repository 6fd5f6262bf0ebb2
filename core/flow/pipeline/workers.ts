/*
 * Keeps a pipeline's sink workers, and passes each committed delivery to the worker of its sink.
 *
 * A sink gets its worker on demand: at the start if it has a stored backlog, and otherwise with its first delivery. The
 * worker of a durable buffer reads its deliveries from the database, so it is only woken. Any other worker gets them in
 * a bounded queue, and makes the pipeline wait while that is full.
 *
 * For example, a batch has 3 deliveries for a webhook and 2 for a sink with a durable buffer. `dispatch` puts the 3 in the
 * webhook's queue, and wakes the other worker. A third sink that gets nothing costs no fiber.
 */
import { Context, Effect, Fiber, Scope } from "effect"
import { type DeliveryRow, Storage } from "../../storage/storage.ts"
import { byDefinition } from "../delivery/attempt-policy.ts"
import { makeBufferAge } from "../delivery/buffer-age.ts"
import { type DeliveryServices, Senders } from "../delivery/senders.ts"
import { makeSinkWorker, type SinkWorker, type SinkWorkerOptions } from "../delivery/sink-worker.ts"
import type { WorkItem } from "../delivery/work-item.ts"
import { exposeBuffer } from "../ownership/metrics.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"

type WorkerFiber = Fiber.Fiber<void, NetworkFault>

interface WorkersOptions extends Required<
  Pick<SinkWorkerOptions, "settler" | "draining" | "toItem" | "untilComplete">
> {
  /** The sinks for which earlier pipelines have left deliveries. */
  readonly sinksWithBacklog: ReadonlySet<string>
  /** Runs a worker in a fiber whose failure fails the pipeline. */
  readonly fork: (run: Effect.Effect<void, NetworkFault>) => Effect.Effect<WorkerFiber>
}

/** The workers of all sinks of one pipeline. */
interface Workers {
  /** Starts the workers of the sinks with a stored backlog. Completes when new deliveries can no longer overtake it. */
  readonly queueBacklogs: Effect.Effect<void>
  /** Passes newly committed deliveries to their workers. Waits while a worker's queue is full. */
  readonly dispatch: (items: ReadonlyArray<WorkItem>) => Effect.Effect<void>
  /** Passes stored deliveries that must be sent again to their workers. Never waits. */
  readonly requeue: (rows: ReadonlyArray<DeliveryRow>) => Effect.Effect<void>
  /** The `freeCapacity` of a sink's worker; null if the sink has no worker yet. */
  readonly freeCapacity: (sink: string) => number | null
  /** The `offering` of a sink's worker; null if the sink has no worker yet. */
  readonly offering: (sink: string) => Effect.Effect<void> | null
  /** Tells the workers that no more deliveries follow, and waits for them to end. */
  readonly finish: Effect.Effect<void>
  /** The fibers of the workers that have been started so far. */
  readonly fibers: ReadonlyArray<WorkerFiber>
}

export const makeWorkers = Effect.fnUntraced(function* (
  options: WorkersOptions,
): Effect.fn.Return<Workers, never, Scope.Scope | DeliveryServices> {
  const { sinksWithBacklog, settler, draining, toItem, untilComplete, fork } = options
  const { network, sinkHandle } = yield* OwnedNetwork
  // A worker can also be created from the fiber of an API call, which has neither this scope nor these services.
  const scope = yield* Effect.scope
  const services = Context.pick(Storage, OwnedNetwork, Senders)(yield* Effect.context<DeliveryServices>())
  const workers = new Map<string, SinkWorker>()
  const fibers: Array<WorkerFiber> = []

  /** Returns a sink's worker, and starts one if there is none. */
  const ensureWorker = Effect.fnUntraced(function* (sink: string) {
    const existing = workers.get(sink)
    if (existing !== undefined) return existing

    const bufferAge = yield* Effect.provideContext(makeBufferAge(sink), services)
    const worker = yield* makeSinkWorker({
      sink,
      // This cannot change under the worker, because a change of a sink's buffer reopens the pipeline.
      isDurable: sinkHandle(sink).isDurable,
      settler,
      draining,
      policy: byDefinition,
      readsBacklog: sinksWithBacklog.has(sink),
      toItem,
      beforePull: bufferAge.refresh,
      untilComplete,
    }).pipe(Effect.provideContext(services))

    const createdMeanwhile = workers.get(sink)
    if (createdMeanwhile !== undefined) return createdMeanwhile
    workers.set(sink, worker)
    fibers.push(yield* fork(worker.run))
    if (worker.pulls) {
      const ageSeconds = () => (worker.isIdle() ? 0 : bufferAge.seconds())
      yield* exposeBuffer(network, sink, ageSeconds).pipe(Scope.provide(scope))
    }
    return worker
  })

  const queueBacklog = Effect.fnUntraced(function* (sink: string) {
    const worker = yield* ensureWorker(sink)
    yield* worker.untilBacklogRead
  })

  const dispatch = Effect.fnUntraced(function* (items: ReadonlyArray<WorkItem>) {
    // This loop runs for every delivery, so it groups them without a callback.
    const bySink = new Map<string, Array<WorkItem>>()
    for (const item of items) {
      bySink.getOrInsert(item.row.sink, []).push(item)
    }
    for (const [sink, sinkItems] of bySink) {
      const worker = yield* ensureWorker(sink)
      if (worker.pulls) worker.wake()
      else yield* worker.reportWait(worker.enqueue(sinkItems))
    }
  })

  const requeue = Effect.fnUntraced(function* (rows: ReadonlyArray<DeliveryRow>) {
    // A worker created during a drain would never be ended. The next pipeline reads these rows from the database.
    if (draining.isBegun) return
    for (const [sink, sinkRows] of Map.groupBy(rows, (row) => row.sink)) {
      const worker = yield* ensureWorker(sink)
      worker.requeue(sinkRows.map((row) => ({ row, slot: null, span: null })))
    }
  })

  const finish = Effect.gen(function* () {
    for (const worker of workers.values()) yield* worker.end
    yield* Effect.forEach(fibers, (fiber) => Fiber.await(fiber), { discard: true })
  })

  return {
    // Concurrently, so that a slow sink does not delay the backlogs of the others.
    queueBacklogs: Effect.forEach(sinksWithBacklog, queueBacklog, { concurrency: "unbounded", discard: true }),
    dispatch,
    requeue,
    freeCapacity: (sink) => workers.get(sink)?.freeCapacity() ?? null,
    offering: (sink) => workers.get(sink)?.offering() ?? null,
    finish,
    fibers,
  }
})
