import { Clock, Effect, Result } from "effect"
import type { MonitorEntry } from "../../definitions/catalog/catalog.ts"
import {
  errorsByNetwork,
  type MonitorError,
  type MonitorProblem,
  problemsOf,
} from "../../definitions/catalog/monitor-errors.ts"
import { ledgersOf, mistakesOf } from "../../definitions/warnings/warnings.ts"
import type { Condition } from "../../model/condition.ts"
import type { NetworkActivity } from "../../runtime/network/network-condition.ts"
import { currentTroubles, type Trouble } from "../../plugin/trouble.ts"
import { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { notStarted, sinkConditions } from "../resources/views-of.ts"

export interface NetworkConditions extends NetworkActivity {
  readonly id: string
  /** The errors of the network's monitors. Only its owner reports them, so that one fault raises one alert. */
  readonly monitorErrors: ReadonlyArray<MonitorError>
}

export interface SinkConditions {
  readonly id: string
  readonly conditions: ReadonlyArray<Condition>
}

/** What is wrong now, by resource. Health, faults and the heartbeat derive from it. All but `storage` is from memory. */
export interface Conditions {
  /** Why the database is unavailable, or null. */
  readonly storage: string | null
  readonly networks: ReadonlyArray<NetworkConditions>
  readonly sinks: ReadonlyArray<SinkConditions>
  readonly troubles: ReadonlyArray<Trouble>
}

export interface ReportedProblem extends Omit<MonitorProblem, "code" | "subject"> {
  readonly monitor: string
  /** The problem's code. It may be one that only a newer server knows. */
  readonly code: string
  /**
   * Tells the problem from the monitor's others with this code. It is optional only because the report of another
   * server declares it so.
   */
  readonly subject?: string
}

/** The `Conditions`, with the problems and relations of monitors that only the list of faults needs. */
export interface AllConditions extends Conditions {
  /** The problems of enabled monitors, ordered by the monitor's id. A silence does not count. */
  readonly monitorProblems: ReadonlyArray<ReportedProblem>
  readonly networkOf: (monitor: string) => string | undefined
  readonly sinksOf: (monitor: string) => ReadonlyArray<string>
  /** Those of its sinks that may keep a ledger. */
  readonly ledgersOf: (monitor: string) => ReadonlyArray<string>
  /** The watch that derives a monitor, if one does. */
  readonly watchOf: (monitor: string) => string | undefined
  /** False if a server of the cluster did not answer, or a network is between two owners. */
  readonly isComplete: boolean
}

const noAnswer = new StorageError({ operation: "pipeline", reason: "no answer within 1 s", retryable: true })

export const conditionsOfSinks = ({ sinks }: Engine["Service"]): ReadonlyArray<SinkConditions> =>
  sinks.all().map(({ definition: { id } }) => ({ id, conditions: sinkConditions(sinks.handle(id)) }))

/** Reads the `Conditions` of this process alone. It returns in time even if the database hangs. */
export const ownConditions: Effect.Effect<Conditions, never, Engine | Storage> = Effect.gen(function* () {
  const engine = yield* Engine
  const answer = yield* (yield* Storage)
    .pipeline("")
    .pipe(Effect.timeoutOrElse({ duration: "1 second", orElse: () => Effect.fail(noAnswer) }), Effect.result)
  const { monitors, watches } = engine.catalog
  const errors = errorsByNetwork(monitors.values().filter(({ stored }) => !watches.onlyWarns(stored.definition.id)))
  return {
    storage: Result.isFailure(answer) ? answer.failure.message : null,
    networks: Array.from(engine.catalog.networks.keys(), (id) => {
      const activity = engine.activity(id) ?? notStarted
      return { id, ...activity, monitorErrors: activity.state === "STANDBY" ? [] : (errors.get(id) ?? []) }
    }),
    sinks: conditionsOfSinks(engine),
    troubles: yield* currentTroubles,
  }
})

/**
 * The errors and probable mistakes that this server reports for a monitor. A disabled monitor has none.
 * @param isStandby whether another server runs its network, and reports its errors
 */
export const problemsToReport = (
  engine: Engine["Service"],
  entry: MonitorEntry,
  isStandby: boolean,
  now: number,
): ReadonlyArray<ReportedProblem> => {
  const { id: monitor, enabled } = entry.stored.definition
  if (!enabled) return []
  const errors = isStandby ? [] : problemsOf(entry)
  return [...errors, ...mistakesOf(engine, entry, now)].map((problem) => ({ monitor, ...problem }))
}

export const allOwnConditions: Effect.Effect<AllConditions, never, Engine | Storage> = Effect.gen(function* () {
  const engine = yield* Engine
  const conditions = yield* ownConditions
  const now = yield* Clock.currentTimeMillis
  const standby = new Set(conditions.networks.flatMap(({ id, state }) => (state === "STANDBY" ? id : [])))
  return {
    ...conditions,
    monitorProblems: engine.monitorProblems
      .faultyAt(now)
      .flatMap((entry) => problemsToReport(engine, entry, standby.has(entry.stored.definition.network), now)),
    networkOf: (monitor: string) => engine.catalog.monitors.get(monitor)?.stored.definition.network,
    sinksOf: (monitor: string) => {
      const definition = engine.catalog.monitors.get(monitor)?.stored.definition
      return definition === undefined ? [] : engine.catalog.effectiveSinks(definition)
    },
    ledgersOf: (monitor: string) => {
      const definition = engine.catalog.monitors.get(monitor)?.stored.definition
      return definition === undefined ? [] : ledgersOf(engine, definition)
    },
    watchOf: (monitor: string) => engine.catalog.watches.ownersOf(monitor)[0]?.watch,
    isComplete: true,
  }
})
