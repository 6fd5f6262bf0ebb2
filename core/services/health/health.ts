import { Clock, Context, Effect } from "effect"
import type { MonitorError } from "../../definitions/catalog/monitor-errors.ts"
import type { NetworkState, SinkState } from "../../definitions/views.ts"
import { errorFrom } from "../../model/condition.ts"
import { isIdle } from "../../runtime/network/network-condition.ts"
import type { Orphans } from "../../runtime/network/orphans.ts"
import type { Conditions, NetworkConditions } from "./conditions.ts"
import { sinkState } from "../resources/views-of.ts"

/** A quick summary of a runtime's state, for health checks. `faults` has the details and their remedies. */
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

const networkHealth = (network: NetworkConditions, now: number): Health["networks"][number] => {
  const { id, state, conditions, backlogs, orphans, monitorErrors } = network
  return {
    id,
    state,
    // A network that waits for its first monitor is no reason to take the program out of service.
    error: isIdle(network) ? null : errorFrom(conditions),
    owes: backlogs.map(({ sink, deliveries, since }) => ({
      sink,
      deliveries,
      oldestSeconds: Math.max(0, now - since) / 1000,
    })),
    ...(orphans.length > 0 && { orphans }),
    ...(monitorErrors.length > 0 && { monitorErrors }),
  }
}

export const healthOf = ({ sinks, networks, storage }: Conditions): Effect.Effect<Health> =>
  Effect.map(Clock.currentTimeMillis, (now) => ({
    sinks: sinks.map(({ id, conditions }) => ({ id, ...sinkState(conditions) })),
    networks: networks.map((network) => networkHealth(network, now)),
    storage,
  }))

/** Whether views and health leave out what other servers of a cluster know. Metrics do, or they would count it repeatedly. */
export const ThisProcessOnly = Context.Reference("blockwatcher/ThisProcessOnly", { defaultValue: () => false })
