import { Clock, Context, Effect, Fiber, Latch, Layer, Scope } from "effect"

/** The time at the end of the drain timeout that is kept for storing outcomes, releasing leases and closing. */
const CLOSING_MS = 2_000
/** The shortest time in ms to which the drain is cut in order to reserve time for closing. */
const SHORTEST_DRAIN_MS = 3_000

/** Waits in steps, so that a pause of the process counts as one step only. */
const runningFor = (ms: number): Effect.Effect<void> =>
  Effect.replicateEffect(Effect.sleep(100), ms / 100, { discard: true })

/** The one deadline that all steps of a stop share, so that their timeouts do not add up. */
export interface Shutdown {
  /** Starts the countdown. Only the first call counts. */
  readonly begin: Effect.Effect<void>
  /** Shortens a wait for work in flight to the time that is left. */
  readonly limit: (ms: number) => number
  /** Opens when the time is up. Whatever still runs must then end without waiting for the database. */
  readonly expired: Latch.Latch
}

const unlimited: Shutdown = { begin: Effect.void, limit: (ms) => ms, expired: Latch.makeUnsafe() }

export const Shutdown = Context.Reference<Shutdown>("blockwatcher/Shutdown", { defaultValue: () => unlimited })

/** How long a stop can take: the drain timeout, unless that is too short to include closing. */
export const longestStopMs = (drainTimeoutMs: number): number =>
  Math.max(drainTimeoutMs, Math.min(drainTimeoutMs, SHORTEST_DRAIN_MS) + CLOSING_MS)

export const makeShutdown = Effect.fnUntraced(function* (
  drainTimeoutMs: number,
): Effect.fn.Return<Shutdown, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const drainMs = longestStopMs(drainTimeoutMs) - CLOSING_MS
  const begun = yield* Latch.make()
  const expired = yield* Latch.make()
  let drainEnd = Infinity
  yield* begun.await.pipe(
    Effect.andThen(Effect.sleep(drainMs)),
    Effect.andThen(runningFor(CLOSING_MS - 500)),
    Effect.andThen(
      Effect.logWarning(
        "stopping without waiting any longer for the database or plugins; deliveries without a stored outcome are sent at the next start",
      ),
    ),
    Effect.andThen(expired.open),
    Effect.forkScoped,
  )
  return {
    begin: Effect.sync(() => {
      if (begun.openUnsafe()) drainEnd = clock.currentTimeMillisUnsafe() + drainMs
    }),
    limit: (ms) => Math.max(0, Math.min(ms, drainEnd - clock.currentTimeMillisUnsafe())),
    expired,
  }
})

/** Calls `abort` if the time for a stop is up before the scope has closed. */
export const onExpiry = (abort: () => void): Effect.Effect<void, never, Scope.Scope> =>
  Shutdown.use(({ expired }) => expired.await).pipe(
    Effect.andThen(Effect.sync(abort)),
    Effect.forkScoped,
    Effect.asVoid,
  )

/** Makes a layer close within the drain timeout. In a server, it shares the server's deadline. */
export const closingWithin = <A, E, R>(layer: Layer.Layer<A, E, R>, drainTimeoutMs: number): Layer.Layer<A, E, R> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const outer = yield* Shutdown
      const shutdown = outer === unlimited ? yield* makeShutdown(drainTimeoutMs) : outer
      const scope = yield* Effect.acquireRelease(
        Scope.make(),
        Effect.fnUntraced(function* (own, exit) {
          yield* shutdown.begin
          // Detached, so that uninterruptible work cannot delay the stop.
          const closing = yield* Effect.forkDetach(Scope.close(own, exit), {
            uninterruptible: true,
            startImmediately: true,
          })
          yield* Effect.raceFirst(Fiber.join(closing), Effect.andThen(shutdown.expired.await, runningFor(200)))
        }),
      )
      return yield* Layer.buildWithScope(layer, scope).pipe(Effect.provideService(Shutdown, shutdown))
    }),
  )
