import type { EntityManager } from "@mikro-orm/sqlite"
import { Effect, Semaphore } from "effect"
import type { StorageError } from "../error.ts"
import { classify, type Locked, whileLocked } from "./error.ts"
import { type Native, preparingLazily } from "./native.ts"
import type { Opened } from "./connect.ts"

/**
 * The single connection. MikroORM transactions are asynchronous, so every user must hold the `mutex`. Otherwise a
 * statement could run inside another user's transaction.
 */
export interface Connection {
  readonly native: Native
  readonly mutex: Semaphore.Semaphore
  /** Runs synchronous work under the lock. */
  readonly run: <A>(operation: string, work: () => A) => Effect.Effect<A, StorageError>
  /** Runs MikroORM statements under the lock, in one transaction. Changes to loaded entities are not flushed. */
  readonly unit: <A>(operation: string, work: (em: EntityManager) => Promise<A>) => Effect.Effect<A, StorageError>
  /**
   * Runs MikroORM statements under the lock in one transaction, and overwrites what they delete. Backups copy free
   * space too, and definitions can hold secrets.
   */
  readonly erasingUnit: Connection["unit"]
}

export const connection = ({ native, orm }: Opened): Connection => {
  const mutex = Semaphore.makeUnsafe(1)
  // MikroORM's own transaction never releases the connection after a failed COMMIT, for example on a full disk.
  const transaction = async <A>(work: (em: EntityManager) => Promise<A>): Promise<A> => {
    native.exec("BEGIN")
    try {
      const result = await work(orm.em.fork({ disableTransactions: true }))
      native.exec("COMMIT")
      return result
    } catch (cause) {
      if (native.inTransaction) native.exec("ROLLBACK")
      throw cause
    }
  }
  const unit: Connection["unit"] = (operation, work) =>
    mutex
      .withPermits(1)(
        // An interrupt would leave the transaction open.
        Effect.uninterruptible(
          Effect.tryPromise({
            try: () => transaction(work),
            catch: (cause) => classify(operation, cause),
          }),
        ),
      )
      .pipe(whileLocked(operation))
  return {
    native: preparingLazily(native),
    mutex,
    run: (operation, work) =>
      mutex
        .withPermits(1)(
          Effect.suspend((): Effect.Effect<ReturnType<typeof work>, StorageError | Locked> => {
            try {
              return Effect.succeed(work())
            } catch (cause) {
              return Effect.fail(classify(operation, cause))
            }
          }),
        )
        .pipe(whileLocked(operation)),
    unit,
    erasingUnit: (operation, work) =>
      unit(operation, (em) => {
        native.pragma("secure_delete = ON")
        return work(em).finally(() => native.pragma("secure_delete = OFF"))
      }),
  }
}
