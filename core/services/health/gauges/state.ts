/* The gauges that are read from the runtime's state when they are wanted, so that deleted resources leave no series. */
import { Clock, type Context, Effect, Fiber, Metric } from "effect"
import { Actions } from "../../../actions/actions.ts"
import { Blockwatcher } from "../../blockwatcher.ts"
import { Resources } from "../../resources.ts"
import { ThisProcessOnly } from "../health.ts"
import { readRootFaults, setFaultGauges, UNREAD_FAULTS } from "./faults.ts"

/** Series by their keys. */
export type Registry = Context.Service.Shape<typeof Metric.MetricRegistry>

const state = (network: string, name: string) =>
  Metric.gauge("blockwatcher_network_state", {
    description: "1 for the state that a network is in.",
    attributes: { network, state: name },
  })

const networkError = (network: string) =>
  Metric.gauge("blockwatcher_network_error", {
    description: "1 while a network has an error, else 0.",
    attributes: { network },
  })

const monitorError = (network: string, monitor: string) =>
  Metric.gauge("blockwatcher_monitor_error", {
    description: "1 while a monitor misses events, as its error says; no series otherwise.",
    attributes: { network, monitor },
  })

const monitorGap = (network: string, monitor: string) =>
  Metric.gauge("blockwatcher_monitor_gap", {
    description: "1 while a monitor's error is only about past events; no series otherwise.",
    attributes: { network, monitor },
  })

const deadLetters = (network: string) =>
  Metric.gauge("blockwatcher_dead_letters", {
    description: "Stored dead letters.",
    attributes: { network },
  })

const sinkState = (sink: string, name: string) =>
  Metric.gauge("blockwatcher_sink_state", {
    description: "1 for the state that a sink is in.",
    attributes: { sink, state: name },
  })

const backlog = (network: string, sink: string) =>
  Metric.gauge("blockwatcher_owed_deliveries", {
    description: "The size of a sink's backlog, as of a few seconds ago; no series while it is empty.",
    attributes: { network, sink },
  })

const backlogAge = (network: string, sink: string) =>
  Metric.gauge("blockwatcher_owed_oldest_seconds", {
    description: "The age of the oldest delivery in a sink's backlog.",
    attributes: { network, sink },
  })

const orphaned = (network: string, sink: string) =>
  Metric.gauge("blockwatcher_orphaned_matches", {
    description: "Matches that a receiver may hold although they were retracted; no series while there are none.",
    attributes: { network, sink },
  })

const actionDeliveries = (attributes: { readonly store: string; readonly action: string; readonly state: string }) =>
  Metric.gauge("blockwatcher_action_deliveries", {
    description:
      "Waiting, running, failed and parked action deliveries, capped at 10000 per series; no series for zero.",
    attributes,
  })

const actionOldest = (store: string, action: string) =>
  Metric.gauge("blockwatcher_action_oldest_seconds", {
    description: "The age of an action's oldest waiting delivery.",
    attributes: { store, action },
  })

/** Collects the series that `update` sets in a new registry. */
export const collected = <E, R>(update: Effect.Effect<void, E, R>): Effect.Effect<Registry, E, R> =>
  Effect.suspend(() => {
    const registry: Registry = new Map()
    return Effect.as(Effect.provideService(update, Metric.MetricRegistry, registry), registry)
  })

const ofDeadLetters = Effect.gen(function* () {
  const networks = yield* Effect.flatMap(Resources, (resources) => resources.networks)
  for (const { id, deadLetterCount } of networks) yield* Metric.update(deadLetters(id), deadLetterCount)
})

/** The network and sink gauges. They come from memory, so they are there during a database outage. */
const ofHealth = Effect.gen(function* () {
  const { health } = yield* Blockwatcher
  const { sinks, networks } = yield* health
  for (const sink of sinks) yield* Metric.update(sinkState(sink.id, sink.state), 1)
  for (const { id, state: name, error, owes, orphans = [], monitorErrors = [] } of networks) {
    yield* Metric.update(state(id, name), 1)
    yield* Metric.update(networkError(id), error === null ? 0 : 1)
    for (const { monitor, isPast } of monitorErrors) {
      yield* Metric.update(monitorError(id, monitor), 1)
      if (isPast) yield* Metric.update(monitorGap(id, monitor), 1)
    }
    for (const { sink, matches } of orphans) yield* Metric.update(orphaned(id, sink), matches)
    for (const { sink, deliveries, oldestSeconds } of owes) {
      yield* Metric.update(backlog(id, sink), deliveries)
      yield* Metric.update(backlogAge(id, sink), oldestSeconds)
    }
  }
})

/** The action gauges, read from the event stores at scrape time. */
const ofActions = Effect.gen(function* () {
  const { overview } = yield* Actions
  const now = yield* Clock.currentTimeMillis
  for (const { name, counts } of yield* overview(["waiting", "running", "failed", "parked"])) {
    for (const { store, state, deliveries, oldest } of counts) {
      yield* Metric.update(actionDeliveries({ store, action: name, state }), deliveries)
      if (state === "waiting") yield* Metric.update(actionOldest(store, name), Math.max(0, now - oldest) / 1000)
    }
  }
})

/** How long a scrape waits for a database. It is well within Prometheus's default timeout of 10 s. */
const DATABASE_WAIT = "4 seconds"

/** Reads from a database, or gives `otherwise` if that fails or hangs. */
const inTime = <A, E, R>(read: Effect.Effect<A, E, R>, otherwise: A): Effect.Effect<A, never, R> =>
  // Detached, because a timeout would wait for a transaction that cannot be interrupted.
  Effect.flatMap(Effect.forkDetach(read), (fiber) =>
    Fiber.join(fiber).pipe(
      Effect.timeout(DATABASE_WAIT),
      Effect.orElseSucceed(() => otherwise),
      Effect.ensuring(Effect.sync(() => fiber.interruptUnsafe())),
    ),
  )

/** Reads the gauges of networks, sinks, dead letters, actions and faults. */
export const readStateGauges = Effect.all(
  [
    collected(ofHealth),
    inTime<Registry, unknown, Resources>(collected(ofDeadLetters), new Map()),
    inTime<Registry, unknown, Actions>(collected(ofActions), new Map()),
    Effect.flatMap(inTime(readRootFaults, UNREAD_FAULTS), (roots) => collected(setFaultGauges(roots))),
  ],
  { concurrency: "unbounded" },
).pipe(
  Effect.map((parts): Registry => new Map(parts.flatMap((part) => [...part]))),
  Effect.provideService(ThisProcessOnly, true),
)
