import { Effect, Exit, Predicate, Random, Record } from "effect"
import { backoff } from "../../base/backoff.ts"
import type { Held, NotOwner, StorageError } from "../../storage/error.ts"
import type { StorageOperations } from "../../storage/storage.ts"
import type { NetworkStatus } from "./status.ts"

const waitAfter = (failures: number) =>
  Effect.flatMap(Random.nextBetween(0.8, 1.2), (jitter) => Effect.sleep(jitter * backoff(20, 1_000, failures)))

/**
 * Retries a database operation until it succeeds, so that an outage only delays the network and never loses or repeats
 * a delivery. Errors that a retry cannot fix, such as another owner or an invalid statement, are passed on.
 */
export const untilStored =
  (status: NetworkStatus) =>
  <A, E extends StorageError | NotOwner | Held, R>(write: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => {
    // Not `Effect.retry`, which sets up its schedule for every operation, although almost none fails.
    const attempt = (nth: number): Effect.Effect<A, E, R> =>
      write.pipe(
        Effect.catch((error) => {
          if (error._tag !== "StorageError" || !error.retryable) return Effect.fail(error)
          const isNew = status.storage === null
          status.storage = error.message
          status.failingOperations.add(write)
          const logged = isNew ? Effect.logWarning(`${error.message}; the network waits and retries`) : Effect.void
          return logged.pipe(
            Effect.andThen(waitAfter(nth)),
            Effect.andThen(() => attempt(nth + 1)),
          )
        }),
      )
    return attempt(1).pipe(
      Effect.onExit((exit) => {
        if (status.storage === null) return Effect.void
        status.failingOperations.delete(write)
        // A full disk still serves reads and small writes. They must not hide the write that is stuck.
        if (Exit.isFailure(exit) || status.failingOperations.size > 0) return Effect.void
        status.storage = null
        return Effect.logInfo("the database accepts writes again")
      }),
    )
  }

type Operation = (...args: Array<never>) => Effect.Effect<unknown, StorageError | NotOwner | Held, unknown>

/** The operations of `Storage` that take arguments, each retried by `untilStored`. */
export type RetryingStorage = {
  readonly [
    Name in keyof StorageOperations as StorageOperations[Name] extends Operation ? Name : never
  ]: StorageOperations[Name]
} & Pick<StorageOperations, "generation" | "earlierGenerations" | "outbox">

/** Every attempt has the same arguments. Use `untilStored` itself where they must be computed again. */
export const retryingStorage = (storage: StorageOperations, status: NetworkStatus): RetryingStorage => {
  const retry = untilStored(status)
  const retrying = <Members extends object>(members: Members): Members =>
    Record.map(members as Record<string, unknown>, (member) =>
      Predicate.isFunction(member) ? (...args: Array<never>) => retry((member as Operation)(...args)) : member,
    ) as Members
  return { ...retrying(storage), ...(storage.outbox && { outbox: retrying(storage.outbox) }) }
}
