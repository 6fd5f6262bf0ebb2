import type { EntityManager, MikroORM } from "@mikro-orm/core"
import { Context, Effect, type Scope } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Database } from "./session.ts"

interface StoreDatabase {
  readonly orm: MikroORM
  readonly database: Database
}

/** The manager of the `em.transactional` within which the program has called the runtime, if any. */
export const CallersTransaction = Context.Reference<EntityManager | undefined>("blockwatcher/CallersTransaction", {
  defaultValue: () => undefined,
})

/** Whether `em` is in a transaction that holds the only connection of an SQLite store. */
export const holdsConnection = (em: EntityManager | undefined, store: StoreDatabase): boolean =>
  store.database === "sqlite" && em?.config === store.orm.config && em.isInTransaction()

/**
 * Runs a step of the start. If the caller's transaction holds the store's connection, the start does not wait for the step.
 * A failure can then no longer end the start, so the step is repeated until it succeeds.
 */
export const whenConnectionIsFree = <E>(
  store: StoreDatabase,
  step: Effect.Effect<unknown, E>,
): Effect.Effect<unknown, E, Scope.Scope> =>
  Effect.flatMap(CallersTransaction, (em): Effect.Effect<unknown, E, Scope.Scope> =>
    holdsConnection(em, store)
      ? Effect.forkScoped(backgroundJob("finish the start", step, { after: () => Effect.never }), {
          startImmediately: true,
        })
      : step,
  )
