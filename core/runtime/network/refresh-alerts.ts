import { Clock, Effect, FiberMap } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { SinkRegistry } from "../../definitions/sinks/sink-registry.ts"
import { Senders } from "../../flow/delivery/senders.ts"
import type { SinkRuntime } from "../../flow/sinks/sink-handle.ts"

const EVERY_MS = 60_000

/** How soon a start, or a new, changed or resumed sink, is followed by a refresh. */
const CHECK_MS = 2_000

/** The wait after a pager has failed to close an incident. */
const RETRY_MS = 15_000

/** Calls `refresh` and `closeIncident` of the sinks that have them, for as long as this process owns the network. */
export const refreshAlerts = Effect.fnUntraced(function* (sinks: SinkRegistry) {
  const senders = yield* Senders
  const fibers = yield* FiberMap.make<string>()

  const keepFresh = (sink: string, runtime: SinkRuntime) => {
    let isFailing = false
    const refresh = Effect.gen(function* () {
      const dueAt = (yield* Clock.currentTimeMillis) + EVERY_MS
      // The network's other work handles a fault of the database.
      const failure = yield* senders.of(sink).refresh(runtime).pipe(Effect.catch(Effect.succeed))
      if (failure === null && isFailing) yield* Effect.logInfo("firing alerts are refreshed again")
      if (failure !== null && !isFailing) {
        yield* Effect.logWarning(`firing alerts are not refreshed, and may expire at the receiver: ${failure.message}`)
      }
      isFailing = failure !== null
      return Math.min(EVERY_MS, Math.max(CHECK_MS, dueAt - (yield* Clock.currentTimeMillis)))
    })
    return backgroundJob("refresh firing alerts", refresh, { after: (restMs) => Effect.sleep(restMs) })
  }

  const closeIncidents = (sink: string, runtime: SinkRuntime) => {
    let isFailing = false
    const close = Effect.gen(function* () {
      const failure = yield* senders.of(sink).closeIncidents(runtime).pipe(Effect.catch(Effect.succeed))
      if (failure !== null && !isFailing)
        yield* Effect.logWarning(`an incident could not be closed; trying again: ${failure.message}`)
      isFailing = failure !== null
      return isFailing ? RETRY_MS : CHECK_MS
    })
    return backgroundJob("close incidents", close, { after: (restMs) => Effect.sleep(restMs) })
  }

  const startNew = Effect.gen(function* () {
    for (const { definition } of sinks.all()) {
      const handle = sinks.handle(definition.id)
      const { runtime, paused } = handle
      if (runtime === null || paused !== null) continue
      const jobs = [
        ...(runtime.sink.refresh === undefined ? [] : [keepFresh(definition.id, runtime)]),
        ...(runtime.sink.closeIncident === undefined ? [] : [closeIncidents(definition.id, runtime)]),
      ]
      if (jobs.length === 0) continue
      const untilChanged = Effect.raceFirst(handle.changed, Effect.all(jobs, { concurrency: "unbounded" }))
      yield* FiberMap.run(fibers, definition.id, Effect.annotateLogs(untilChanged, { sink: definition.id }), {
        onlyIfMissing: true,
      })
    }
  })
  return yield* backgroundJob("find the sinks that refresh alerts", startNew, { before: CHECK_MS })
})
