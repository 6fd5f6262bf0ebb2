import { Clock, Context, Effect, Result } from "effect"
import { type MonitorError, errorsByNetwork } from "../definitions/monitor-errors.ts"
import type { NetworkState, SinkState } from "../definitions/views.ts"
import type { NetworkActivity } from "../network/network-condition.ts"
import type { Orphans } from "../network/orphans.ts"
import { StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"
import { Engine } from "./engine.ts"
import { sinkActivity } from "./views-of.ts"

export interface Health {
  readonly networks: ReadonlyArray<{
    readonly id: string
    readonly state: NetworkState
    readonly error: string | null
    /** The size and age of each sink's backlog, as of a few seconds ago. */
    readonly owes: ReadonlyArray<{ readonly sink: string; readonly deliveries: number; readonly oldestSeconds: number }>
    /** Sinks whose receivers may hold orphaned matches, as of a few seconds ago; absent if there are none. */
    readonly orphans?: ReadonlyArray<Orphans>
    /** Enabled monitors that miss events; absent if there are none. Normal waits do not count. */
    readonly monitorErrors?: ReadonlyArray<MonitorError>
  }>
  readonly sinks: ReadonlyArray<{ readonly id: string; readonly state: SinkState; readonly error: string | null }>
  /** Why the database is unavailable, or null. */
  readonly storage: string | null
}

export const isNetworkReady = ({ state, error }: Health["networks"][number]): boolean =>
  state !== "FAILED" && error === null

export const networkHealth = (
  id: string,
  activity: NetworkActivity | undefined,
  monitorErrors: ReadonlyArray<MonitorError> | undefined,
  now: number,
): Health["networks"][number] => {
  // A network that waits for its first monitor is no reason to take the program out of service.
  const error = activity === undefined || activity.idle ? null : activity.error
  const owes = (activity?.backlogs ?? []).map(({ sink, deliveries, since }) => ({
    sink,
    deliveries,
    oldestSeconds: Math.max(0, now - since) / 1000,
  }))
  const orphans = activity === undefined || activity.orphans.length === 0 ? {} : { orphans: activity.orphans }
  const state = activity?.state ?? "STARTING"
  // Only the owner reports monitors, so that one fault raises one alert.
  return { id, state, error, owes, ...orphans, ...(monitorErrors && state !== "STANDBY" && { monitorErrors }) }
}

/** How long the database may take to answer a health check. */
const HEALTH_WAIT = "1 second"

const noAnswer = new StorageError({ operation: "pipeline", reason: "no answer within 1 s", retryable: true })

export const health: Effect.Effect<Health, never, Engine | Storage> = Effect.gen(function* () {
  const engine = yield* Engine
  const storage = yield* Storage
  // A health check must return in time even if the database hangs.
  const answer = yield* storage
    .pipeline("")
    .pipe(Effect.timeoutOrElse({ duration: HEALTH_WAIT, orElse: () => Effect.fail(noAnswer) }), Effect.result)
  const now = yield* Clock.currentTimeMillis
  const errors = errorsByNetwork(engine.catalog.monitors.values())
  return {
    sinks: engine.sinks.all().map(({ definition: { id } }) => ({ id, ...sinkActivity(engine.sinks.handle(id)) })),
    networks: [...engine.catalog.networks.keys()].map((id) =>
      networkHealth(id, engine.activity(id), errors.get(id), now),
    ),
    storage: Result.isFailure(answer) ? answer.failure.message : null,
  }
})

/** Whether views and health leave out what other servers of a cluster know. Metrics do, or they would count it repeatedly. */
export const ThisProcessOnly = Context.Reference("blockwatcher/ThisProcessOnly", { defaultValue: () => false })
