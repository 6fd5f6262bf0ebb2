import { Cause, Clock, Effect, Exit, FiberHandle, type Scope, type Semaphore } from "effect"
import { thrownText } from "../../plugin/guard/place.ts"
import { trackedOf } from "../../definitions/catalog/monitor-table.ts"
import { FeedHub } from "../../history/feed/hub.ts"
import type { Cursor } from "../../model/cursor.ts"
import { sourceRevisionOf } from "../../model/resource.ts"
import { type NetworkFault, OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { untilStored } from "../../flow/ownership/until-stored.ts"
import { makeSkippedReporter } from "../../flow/pipeline/skipped.ts"
import type { StaleBatch } from "../../flow/pipeline/stale-batch.ts"
import { NetworkMonitors } from "../../flow/pipeline/monitors.ts"
import { makePipeline, type Pipeline } from "../../flow/pipeline/pipeline.ts"
import type { PluginRefused, SourceRefused, SourceUnavailable } from "../../plugin/contract/error.ts"
import type { SourceOutcome } from "../../plugin/contract/source.ts"
import type { NewInvalidation } from "../../storage/storage.ts"
import { catalogMonitors } from "./catalog-monitors.ts"
import { settleDeletedSinks } from "./deleted-sinks.ts"
import { noteDue } from "./late-start.ts"
import { makePaymentJudge } from "./payment-judge.ts"
import { readinessOf } from "./readiness.ts"
import { RestartDelay } from "./restart-delay.ts"
import { SourceCache } from "./source-cache.ts"
import { runSource } from "./source-runner.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

/** An open pipeline and its source: the parts of a network in the Running state. */
export interface PipelineRun {
  /** Starts, restarts or stops the source to fit the current definitions. */
  readonly refresh: Effect.Effect<void, NetworkFault>
  /** The reorg that ended the source's current run, if any. */
  readonly reorg: () => NewInvalidation | null
  /**
   * Handles an end of the source's run other than a reorg: restarts the source, or reports why not. It fails if
   * the run found that another process owns the network, because no restart can succeed then.
   */
  readonly onSourceEnded: Effect.Effect<void, NetworkFault>
  /** Stops the source, then calls `Pipeline.drain`. */
  readonly drain: (deadlineMs: number, leaveAfter: Cursor | null) => Effect.Effect<boolean, NetworkFault>
}

/**
 * Opens the pipeline, starts the source if the network is ready, and runs `use`. Fails as soon as the pipeline does.
 * Closing the scope closes both.
 *
 * @param opening held while the pipeline opens
 */
export const withPipelineRun = Effect.fnUntraced(function* <A, R>(
  opening: Semaphore.Semaphore,
  use: (run: PipelineRun) => Effect.Effect<A, NetworkFault, R>,
) {
  const { condition } = yield* SupervisedNetwork
  const pipeline = yield* opening.withPermits(1)(openPipeline)
  return yield* Effect.raceFirst(Effect.flatMap(startRun(pipeline), use), pipeline.fault).pipe(
    Effect.ensuring(
      Effect.sync(() => {
        condition.pipeline = null
        condition.phase = "working"
      }),
    ),
  )
})

const openPipeline = Effect.gen(function* () {
  const supervised = yield* SupervisedNetwork
  const { network, catalog, condition, mailbox } = supervised
  const hub = yield* FeedHub
  const onCheckpoint = (cursor: Cursor, updatedAt: number) => {
    condition.checkpoint = { network, cursor, updatedAt }
    return hub.checkpoint(condition.checkpoint)
  }
  const onStaleBatch = ({ message }: StaleBatch) =>
    Effect.andThen(Effect.logInfo(`${message}; reading them again`), mailbox.send({ _tag: "StaleBatch" }))
  yield* settleDeletedSinks
  const { owner, status } = yield* OwnedNetwork
  // Gates need the marks before the source runs.
  yield* catalog.lists.loadMarks(owner).pipe(untilStored(status))
  const payments = yield* makePaymentJudge
  condition.pipeline = yield* makePipeline(onCheckpoint, onStaleBatch).pipe(
    Effect.provideService(NetworkMonitors, { ...catalogMonitors(supervised), payments }),
  )
  return condition.pipeline
})

type RunError = PluginRefused | SourceRefused | SourceUnavailable | NetworkFault
type SourceExit = Exit.Exit<SourceOutcome, RunError>

/** Holds at most one run of a network's source. */
export interface SourceSlot {
  /** Interrupts the current run, if any, and starts another. */
  readonly start: Effect.Effect<void>
  /** Starts a run after the restart delay. */
  readonly startLater: Effect.Effect<void>
  readonly stop: Effect.Effect<void>
  /** How the current run ended; null while it runs, and after it was stopped or replaced. */
  readonly exit: () => SourceExit | null
}

/**
 * Makes a `SourceSlot` that starts, restarts and stops `run`.
 * @param onEnd runs when a run ends by itself
 */
const makeSourceSlot = Effect.fnUntraced(function* <R>(
  run: Effect.Effect<SourceOutcome, RunError, R>,
  onEnd: Effect.Effect<void>,
): Effect.fn.Return<SourceSlot, never, Scope.Scope | R> {
  const context = yield* Effect.context<R>()
  const slot = yield* FiberHandle.make<void>()
  const delay = new RestartDelay()
  let exit: SourceExit | null = null

  const runOnce = Effect.gen(function* () {
    const startedAt = yield* Clock.currentTimeMillis
    exit = yield* Effect.exit(run)
    delay.ranFor((yield* Clock.currentTimeMillis) - startedAt)
    yield* onEnd
  }).pipe(Effect.provideContext(context))

  const stop = Effect.map(FiberHandle.clear(slot), () => {
    exit = null
  })
  const replaceWith = (next: Effect.Effect<void>) => Effect.andThen(stop, Effect.asVoid(FiberHandle.run(slot, next)))

  return {
    start: replaceWith(runOnce),
    startLater: Effect.suspend(() => replaceWith(Effect.delay(runOnce, delay.nextMs()))),
    stop,
    exit: () => exit,
  }
})

const startRun = Effect.fnUntraced(function* (pipeline: Pipeline) {
  const { network, catalog, sinks, condition, mailbox, publishInterests } = yield* SupervisedNetwork
  const { status } = condition
  const cache = yield* SourceCache
  const owned = yield* OwnedNetwork
  const skipped = yield* makeSkippedReporter
  /** The revision of the network and secrets that the source was started with; null while the source is stopped. */
  let revision: string | null = null
  const source = yield* makeSourceSlot(runSource(pipeline), mailbox.send({ _tag: "SourceEnded" }))

  const stopSource = Effect.suspend(() => {
    revision = null
    condition.phase = "working"
    status.reading = false
    status.source = null
    // A stale head would show a wrong lag.
    status.head = null
    return Effect.andThen(source.stop, cache.clear)
  })

  const fail = (reason: string) => {
    const known = condition.failure === reason
    condition.failure = reason
    status.head = null
    return known ? Effect.void : Effect.logError(`the network is FAILED: ${reason}`)
  }

  /** Logs once which FAILED sinks the network does not wait for. */
  const logFailedSinks = (without: string) => {
    const known = condition.without === without
    condition.without = without
    return known || without === "" ? Effect.void : Effect.logWarning(`the network does not wait: ${without}`)
  }

  /** Stores that disabled monitors also miss what is read again after a rollback. No batch tells that, since none has them. */
  const resumeDisabled = Effect.suspend(() => {
    const committed = pipeline.committed()
    if (committed === null) return Effect.void
    const disabled = catalog.monitors
      .withSkipped()
      .filter(({ stored: { definition } }) => definition.network === network && !definition.enabled)
      .map((entry) => trackedOf(entry)!)
      .filter((one) => one.skipped.hasOpenRange)
    return skipped.resume(new Map(disabled.map((one) => [one.id, one])), committed)
  })

  const refresh = Effect.gen(function* () {
    publishInterests()
    yield* resumeDisabled
    pipeline.resolveEndedAlerts()
    pipeline.wakeConfirmer()
    condition.refreshed.notify()
    const readiness = readinessOf(catalog, sinks, network)
    const isHeld = readiness._tag === "Broken" || readiness._tag === "Waiting"
    if (isHeld && pipeline.committed() === null) yield* Effect.provideService(noteDue(condition), OwnedNetwork, owned)
    if (readiness._tag === "Broken") {
      yield* stopSource
      return yield* fail(readiness.reason)
    }
    const failed = condition.failure !== null
    condition.failure = null
    const definition = catalog.networks.get(network)?.definition
    const current = `${definition && sourceRevisionOf(definition)} ${condition.secretChanges}`
    // Once its start is resolved, a network keeps reading even without monitors.
    const begun = pipeline.committed() !== null
    if (readiness._tag === "Waiting" || (readiness._tag === "Idle" && !begun)) return yield* stopSource
    yield* logFailedSinks(readiness._tag === "Ready" ? readiness.without.join("; ") : "")
    if (revision === current && !failed) return
    revision = current
    condition.phase = "working"
    yield* source.start
  })

  const onSourceEnded = Effect.gen(function* () {
    const exit = source.exit()
    if (exit === null) return
    if (Exit.isSuccess(exit)) {
      condition.phase = "completed"
      return yield* Effect.logInfo("the source has no more events")
    }
    const error = Cause.findErrorOption(exit.cause)
    if (error._tag === "Some" && error.value._tag === "NotOwner") return yield* error.value
    if (error._tag === "Some" && (error.value._tag === "PluginRefused" || error.value._tag === "SourceRefused")) {
      return yield* fail(error.value.reason)
    }
    status.reading = false
    status.source = thrownText(Cause.squash(exit.cause))
    yield* error._tag === "Some"
      ? Effect.logWarning(`the source stopped: ${status.source}; restarting it`)
      : Effect.logError("the source crashed; restarting it", exit.cause)
    yield* source.startLater
  })

  const drain = Effect.fnUntraced(function* (deadlineMs: number, leaveAfter: Cursor | null) {
    condition.phase = "draining"
    yield* source.stop
    return yield* pipeline.drain({ deadlineMs, leaveAfter })
  })

  const reorg = () => {
    const exit = source.exit()
    return exit?._tag === "Success" && exit.value._tag === "Invalidated" ? exit.value : null
  }

  yield* refresh
  return { refresh, reorg, onSourceEnded, drain } satisfies PipelineRun
})
