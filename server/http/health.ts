import { Clock, Effect } from "effect"
import { Actions } from "../../core/actions/for-server.ts"
import { type Health, isNetworkReady } from "../../core/services/for-server.ts"

/** The unfinished work of the program's actions. */
export interface ActionsHealth {
  /** The actions that have waiting, failed or parked deliveries. */
  readonly actions: ReadonlyArray<{
    readonly action: string
    readonly waiting: number
    /** The age of the oldest waiting delivery; null if there is none. */
    readonly oldestSeconds: number | null
    readonly failed: number
    readonly parked: number
  }>
  /** Why an event store is unavailable, or null. */
  readonly eventStore: string | null
}

/** How long a store may take to answer a health check. */
const WAIT = "1 second"

/** Reads the unfinished work of the actions. It never fails, and returns in time even if a store hangs. */
export const actionsHealth: Effect.Effect<ActionsHealth, never, Actions> = Effect.gen(function* () {
  const { overview } = yield* Actions
  const views = yield* overview(["waiting", "failed", "parked"])
  const now = yield* Clock.currentTimeMillis
  const actions = views.flatMap(({ name, counts }) => {
    const of = (state: string) => counts.filter((count) => count.state === state)
    const sum = (state: string) => of(state).reduce((all, { deliveries }) => all + deliveries, 0)
    if (counts.length === 0) return []
    const came = of("waiting").map(({ oldest }) => oldest)
    const oldestSeconds = came.length === 0 ? null : Math.max(0, now - Math.min(...came)) / 1000
    return [{ action: name, waiting: sum("waiting"), oldestSeconds, failed: sum("failed"), parked: sum("parked") }]
  })
  return { actions, eventStore: null }
}).pipe(
  Effect.catchTag("StoreFailed", ({ message }) => Effect.succeed({ actions: [], eventStore: message })),
  Effect.timeoutOrElse({
    duration: WAIT,
    orElse: () => Effect.succeed({ actions: [], eventStore: "no answer within 1 s" }),
  }),
)

/** Whether the server is ready: the database responds, and no network has an error. */
export const isReady = ({ networks, storage }: Health): boolean => storage === null && networks.every(isNetworkReady)

/**
 * Whether the API can serve, for which it needs only the database. It must stay reachable while a network has an error,
 * to repair that network.
 */
export const canServe = ({ storage }: Health): boolean => storage === null

/** The most monitors' errors that the body lists for a network, so that it stays small enough for a probe. */
const SHOWN_MONITORS = 20

const isFlawless = ({ orphans, monitorErrors }: Health["networks"][number]): boolean =>
  orphans === undefined && monitorErrors === undefined

/** Orphaned matches and monitors' errors degrade the status, but leave the process ready: taking it out would not help. */
export const statusOf = (health: Health) => (isReady(health) && health.networks.every(isFlawless) ? "ok" : "degraded")

/** The body of every health check, for a caller who may see the networks and their errors. */
export const healthBody = (health: Health, actions: ActionsHealth) => ({
  status: statusOf(health),
  ...health,
  networks: health.networks.map(({ monitorErrors, ...network }) => ({
    ...network,
    ...(monitorErrors && {
      monitorErrors: monitorErrors.slice(0, SHOWN_MONITORS).map(({ monitor, error }) => ({ monitor, error })),
    }),
  })),
  ...actions,
})
