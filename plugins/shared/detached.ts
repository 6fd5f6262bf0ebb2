import { Effect, type Exit, Fiber } from "effect"

/**
 * Runs a plugin's function so that a timeout can abandon it. Nothing waits for its interruption, because a finalizer can hang
 * on the same silent connection as the function.
 */
export const detachedExit = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<Exit.Exit<A, E>, never, R> =>
  Effect.acquireUseRelease(
    Effect.forkDetach(effect, { startImmediately: true }),
    (fiber) => Fiber.await(fiber),
    (fiber) => Effect.sync(() => fiber.interruptUnsafe()),
  )
