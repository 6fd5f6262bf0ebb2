import { Effect, Fiber } from "effect"
import { longestStopMs, makeShutdown, Shutdown } from "../../core/base/shutdown.ts"

/** A plain timer, so that the exit does not depend on the Effect runtime. */
const forceExit = (afterMs: number): void =>
  void setTimeout(() => {
    console.error(`blockwatcher did not finish within ${afterMs} ms; forcing an exit`)
    process.exit(1)
  }, afterMs).unref()

/** Starts the countdown of the stop when the server is interrupted, and ends the process if the server overruns it. */
export const stoppingWithin = (drainTimeoutMs: number) =>
  Effect.fnUntraced(function* <A, E, R>(server: Effect.Effect<A, E, R>) {
    const shutdown = yield* makeShutdown(drainTimeoutMs)
    // Forked, so that the countdown also starts while the server is in an uninterruptible write.
    const fiber = yield* Effect.forkScoped(Effect.provideService(server, Shutdown, shutdown))
    return yield* Effect.onInterrupt(Fiber.join(fiber), () =>
      Effect.gen(function* () {
        forceExit(longestStopMs(drainTimeoutMs))
        yield* shutdown.begin
        yield* Effect.logInfo("shutting down: finishing what is in flight (signal again to exit immediately)")
        yield* Fiber.interrupt(fiber)
        // Reports a defect in a finalizer.
        yield* Fiber.join(fiber)
      }),
    )
  }, Effect.scoped)
