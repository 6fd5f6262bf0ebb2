import { Cause, Clock, Effect, Schema } from "effect"
import { isIdle } from "../../runtime/network/network-condition.ts"
import { isOnHold } from "../../runtime/network/hold.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { type Conditions, ownConditions } from "./conditions.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { faultDestinations } from "./fault-alerts/recipients.ts"
import { readingFaults } from "./faults/network-faults.ts"
import { sinkFault } from "./faults/sink-faults.ts"

const INTERVAL = "1 minute"

/**
 * The wait for the next try after a heartbeat was not sent. It is short, so that a fault of a few seconds delays a
 * heartbeat by seconds and not by a minute.
 */
const RETRY = "5 seconds"

/**
 * For how long after this process starts a network that is STARTING withholds the heartbeat. A node that hangs takes a
 * while to become an error. The time is limited, because some sources report nothing until their first event.
 */
const UNPROVEN_MS = 60_000

const TIMEOUT_SECONDS = 10

class Withheld extends Schema.TaggedError<Withheld>()("Withheld", { message: Schema.String }) {}

const inTime = (what: string) =>
  Effect.timeoutOrElse({
    duration: TIMEOUT_SECONDS * 1000,
    orElse: () => Effect.fail(new Withheld({ message: `${what} within ${TIMEOUT_SECONDS} s` })),
  })

const isFailing = (id: string, { sinks, troubles }: Conditions): boolean =>
  sinks.some((sink) => sink.id === id && sinkFault(sink, undefined, troubles, 0) !== null)

const isPausedOnRequest = ({ state, conditions }: Conditions["networks"][number]): boolean =>
  state === "PAUSED" && conditions[0]?.code !== "network_repeats"

/** Succeeds with whether this process owns a network. Fails if the database or such a network is in trouble. */
const checkOwnedNetworks = Effect.fnUntraced(function* (startedAt: number) {
  const engine = yield* Engine
  const conditions = yield* ownConditions
  const { networks, storage, troubles } = conditions
  if (storage !== null) return yield* new Withheld({ message: storage })
  const owned = networks.filter(({ state }) => state !== "STANDBY")
  // A new database may have lost the routes of faults, so a missing heartbeat may be the only sign.
  const held = owned.find(({ id }) => isOnHold(engine, id))
  if (held !== undefined) return yield* new Withheld({ message: `network ${held.id} is on hold` })
  const problems = owned
    .flatMap((network) => (isPausedOnRequest(network) ? [] : readingFaults(network, troubles)))
    .flatMap(({ resource, severity, text }) => (severity === "critical" ? `network ${resource}: ${text}` : []))
  if (problems.length > 0) return yield* new Withheld({ message: problems.join("; ") })
  const starting = owned.find((network) => network.state === "STARTING" && !isIdle(network))
  if (starting !== undefined && (yield* Clock.currentTimeMillis) - startedAt < UNPROVEN_MS) {
    return yield* new Withheld({ message: `network ${starting.id} is still starting` })
  }
  const destinations = faultDestinations(engine.catalog)
  // A missing heartbeat is then the only way left to reach a person.
  if (destinations.length > 0 && destinations.every((sink) => isFailing(sink, conditions))) {
    return yield* new Withheld({ message: `faults reach nobody, because these sinks fail: ${destinations.join(", ")}` })
  }
  // A renewal is a fenced write, so it also shows that no other process has taken over.
  yield* Effect.forEach(
    owned,
    (network) =>
      engine.supervisor(network.id).pipe(
        Effect.flatMap(({ ownership }) => ownership),
        Effect.flatMap(({ lease }) => lease.renewNow),
      ),
    { concurrency: "unbounded", discard: true },
  ).pipe(inTime("the database accepted no write"))
  return owned.length > 0
})

/** Runs `send` once a minute while this process does its work. Logs when heartbeats stop and when they resume. */
export const runHeartbeat = Effect.fnUntraced(function* (send: Effect.Effect<void, unknown>) {
  const startedAt = yield* Clock.currentTimeMillis
  const attempt = Effect.gen(function* () {
    if (!(yield* checkOwnedNetworks(startedAt)))
      return { state: "idle", log: Effect.logInfo("no heartbeat: this process owns no network") }
    yield* send.pipe(inTime("the receiver did not answer"))
    return { state: "sent", log: Effect.logInfo("sending a heartbeat every minute") }
  }).pipe(
    Effect.catchCause((cause) => {
      const [error] = Cause.prettyErrors(cause)
      return Effect.succeed({
        state: `failed: ${error?.name}`,
        log: Effect.logWarning(`no heartbeat: ${error?.message}`),
      })
    }),
  )
  let previous: string | null = null
  const beat = Effect.gen(function* () {
    const { state, log } = yield* attempt
    if (state !== previous) yield* log
    previous = state
  })
  return yield* backgroundJob("check whether to send a heartbeat", beat, {
    before: () => Effect.sleep(previous === "sent" ? INTERVAL : RETRY),
  })
})
