import { Effect, Fiber, Latch, type Scope, type Tracer } from "effect"
import { byDefinition, Probation } from "../../flow/delivery/attempt-policy.ts"
import { beforeAll, Draining } from "../../flow/delivery/draining.ts"
import type { DeliveryServices } from "../../flow/delivery/senders.ts"
import { makeSettler, type Settler } from "../../flow/delivery/settler.ts"
import { makeSinkWorker, type SinkWorkerOptions } from "../../flow/delivery/sink-worker.ts"
import { isResolvedByChange } from "../../flow/delivery/throttle.ts"
import type { WorkItem } from "../../flow/delivery/work-item.ts"
import { type NetworkFault, OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { activeSpan } from "../../plugin/tracing.ts"
import type { SinkHandle } from "../../flow/sinks/sink-handle.ts"
import type { DeliveryRow } from "../../storage/storage.ts"
import { letterReason } from "../../storage/letter-reason.ts"

/** Retractions per database read. */
const PAGE = 256

/**
 * Why retractions are sent without a pipeline.
 *
 * - `rollback`: the network waits for them, except for those in a durable buffer, which the next pipeline sends.
 * - `pause`: they get the sink's normal retries, and nothing waits for them. The matches by which a change resolves alerts
 *   go out too, unless the sink has other matches: the firing ones may be among those.
 * - `deletion`: the network's rows are about to be removed. Every sink gets as many attempts as in a rollback.
 */
export type RetractionMode = "rollback" | "pause" | "deletion"

/** What happens to retractions that become dead letters. */
const CONSEQUENCE = {
  rollback:
    "they are kept as dead letters, and the receiver may still hold their matches; those that failed with a transient " +
    "error are sent again automatically, and so are those of payments unless the receiver has rejected them, as with " +
    "400 or 422; offerRetractions sends the others",
  deletion: "they are deleted with the network, and the receiver may still hold their matches",
}

/** Why a sink's retractions become dead letters without an attempt; null if the network waits for the sink. */
const refusalOf = (mode: RetractionMode, sink: string, { isMissing, error }: SinkHandle): string | null => {
  if (mode === "pause") return null
  if (isMissing) return letterReason.sink_missing(sink)
  return error !== null && mode === "deletion" ? letterReason.permanent(`sink ${sink} is FAILED: ${error}`) : null
}

/** Work that sends retractions without a pipeline. If it is stopped, a later task continues from the database. */
export interface RetractionTask {
  /** Returns whether it completed. During a pause it runs until it is stopped. */
  readonly run: Effect.Effect<boolean, NetworkFault, Scope.Scope | DeliveryServices>
  /** Starts no further attempt. Attempts in flight finish. */
  readonly stop: Effect.Effect<void>
}

/** Sends a network's undelivered retractions, to all sinks concurrently. */
export const makeRetractions = Effect.fnUntraced(function* (
  mode: RetractionMode,
): Effect.fn.Return<RetractionTask, never, DeliveryServices> {
  const { network, storage, sinkHandle } = yield* OwnedNetwork
  const draining = new Draining()
  /** The span of the rollback, if this is one. */
  let span: Tracer.AnySpan | null = null
  const toItem = (row: DeliveryRow): WorkItem => ({ row, slot: null, span })

  const workerFor = (
    options: Pick<SinkWorkerOptions, "sink" | "settler" | "policy" | "isDurable" | "untilComplete">,
    sendsAll = false,
  ) =>
    makeSinkWorker({
      ...options,
      draining,
      ...(sendsAll ? {} : { kind: "retracted" }),
      readsBacklog: mode === "pause",
      refusal: (handle) => refusalOf(mode, options.sink, handle),
      toItem,
      beforePull: Effect.void,
    })

  /** Whether a sink's backlog has matches, and all of them resolve alerts. Other matches are not sent during a pause. */
  const hasOnlyResolvingMatches = Effect.fnUntraced(function* (sink: string) {
    for (let afterSeq = 0; ;) {
      const page = { kind: "match", afterSeq, limit: PAGE } as const
      const rows = yield* storage.undelivered(network, sink, page)
      if (rows.length === 0) return afterSeq > 0
      if (!rows.every(({ payload }) => isResolvedByChange(payload))) return false
      afterSeq = rows.at(-1)!.seq
      yield* Effect.yieldNow
    }
  })

  const sendWhilePaused = Effect.fnUntraced(function* (sink: string, settler: Settler) {
    const worker = yield* workerFor(
      { sink, settler, policy: byDefinition, isDurable: sinkHandle(sink).isDurable },
      yield* hasOnlyResolvingMatches(sink),
    )
    yield* Effect.raceFirst(worker.run, Effect.andThen(Effect.andThen(draining.begun, worker.end), Effect.never))
  })

  const sendTo = Effect.fnUntraced(function* (sink: string, settler: Settler) {
    if (mode === "pause") return yield* sendWhilePaused(sink, settler)
    if (mode === "rollback" && sinkHandle(sink).isDurable) return
    let dead = 0
    const counting: Settler = {
      ...settler,
      trySettle: (unit, mayWait) => {
        const taken = settler.trySettle(unit, mayWait)
        if (taken) dead += unit.filter(({ outcome }) => outcome.state === "dead").length
        return taken
      },
    }
    const fed = Latch.makeUnsafe(false)
    const worker = yield* workerFor({
      sink,
      settler: counting,
      policy: new Probation(),
      isDurable: false,
      untilComplete: fed.await,
    })
    const feed = Effect.gen(function* () {
      let afterSeq = 0
      while (!draining.isBegun) {
        const rows = yield* storage.undelivered(network, sink, { kind: "retracted", afterSeq, limit: PAGE })
        yield* worker.enqueue(rows.map(toItem))
        if (rows.length < PAGE) break
        afterSeq = rows.at(-1)!.seq
      }
      yield* worker.end
      yield* fed.open
    })
    // If the worker gives up, stop feeding it.
    yield* worker.reportStall(Effect.raceFirst(worker.run, Effect.andThen(feed, Effect.never)))
    if (dead === 0) return
    yield* Effect.logError(`retractions that failed: ${dead}; ${CONSEQUENCE[mode]}`).pipe(Effect.annotateLogs({ sink }))
  })

  return {
    run: Effect.gen(function* () {
      if (mode === "rollback") span = yield* activeSpan
      const settler = yield* makeSettler(() => {})
      const settling = yield* Effect.forkScoped(settler.run)
      const sinks = yield* storage.sinksWithBacklog(network)
      const sending = Effect.forEach(sinks, (sink) => sendTo(sink, settler), {
        concurrency: "unbounded",
        discard: true,
      }).pipe(Effect.andThen(mode === "pause" ? draining.begun : Effect.void))
      yield* Effect.raceFirst(sending, Effect.andThen(Fiber.join(settling), Effect.never)).pipe(
        // Store the outcomes even after an interruption, or those retractions would be sent again.
        Effect.ensuring(Effect.andThen(settler.end, Fiber.await(settling))),
      )
      yield* Fiber.join(settling)
      return !draining.isBegun
    }),
    stop: Effect.sync(() => draining.begin(beforeAll)),
  }
})
