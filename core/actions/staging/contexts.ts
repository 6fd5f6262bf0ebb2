/*
 * MikroORM finds "the current EntityManager" in Node's async context, and a fiber keeps the async context in which it was
 * started. So the runtime must leave its caller's context, and give each run of an action a context of its own.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import { Effect, type Exit, Fiber } from "effect"
import { callWithin, currentTransaction, isInOrmContext, runContext } from "../store/async-context.ts"
import { CallersTransaction } from "../store/callers-transaction.ts"
import type { StagedRun } from "./staged-run.ts"

const runs = runContext as AsyncLocalStorage<StagedRun | undefined>

/**
 * The run to which the calling code belongs. A timer that outlives a committed run belongs to none. One that outlives any
 * other run still belongs to that run, so that it cannot write what the next run writes again.
 */
export const currentRun = (): StagedRun | undefined => {
  const run = runs.getStore()
  return run?.phase === "committed" ? undefined : run
}

/** `callWithin` for an Effect, which gets a fiber of its own. */
export const runWithin = <A, E, R>(run: StagedRun | undefined, work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.contextWith((services) => {
      const fiber = callWithin(run, () => Effect.runForkWith<R>(services)(work))
      return fiber.pollUnsafe() ?? Effect.onInterrupt(restore(Fiber.join(fiber)), () => Fiber.interrupt(fiber))
    }),
  )

/**
 * Goes on with the current run in the async context that `enter` restores. The result returns through a promise, because
 * with cls-hooked, a fiber that is resumed directly would take that context along to other runs.
 */
export const continueIn = <A, E, R>(
  enter: <B>(start: () => B) => B,
  work: Effect.Effect<A, E, R>,
): Effect.Effect<A, E, R> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.contextWith((services) => {
      const run = runs.getStore()
      const fiber = enter(() => runs.run(run, () => Effect.runForkWith<R>(services)(work)))
      const ended = Effect.promise(() => new Promise<Exit.Exit<A, E>>((resolve) => fiber.addObserver(resolve)))
      const interrupt = () =>
        Effect.andThen(
          Effect.sync(() => fiber.interruptUnsafe()),
          ended,
        )
      return Effect.flatten(Effect.onInterrupt(restore(ended), interrupt))
    }),
  )

/** Runs work outside its caller's request, transaction and run, so that the fibers that it starts inherit none of them. */
export const outsideCaller = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.suspend(() =>
    isInOrmContext() || runs.getStore() !== undefined
      ? runWithin(undefined, Effect.provideService(work, CallersTransaction, currentTransaction()))
      : work,
  )
