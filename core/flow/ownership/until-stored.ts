import { Effect, Exit, Predicate, Record, Schedule } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import type { WaitTerms } from "../../storage/committed-rows.ts"
import type { Held, NotOwner, StorageError } from "../../storage/error.ts"
import type { LateCommitInput, CommitResult, CommitInput } from "../../storage/operations/committing.ts"
import type { Write } from "../../storage/queries.ts"
import type { DeliveryOutcome, Outbox, Owner, StorageOperations } from "../../storage/storage.ts"
import type { NetworkStatus } from "./status.ts"

const backoff = backoffSchedule(20, 1_000).pipe(Schedule.jittered)

/**
 * Retries a database operation until it succeeds, so that an outage only delays the network and never loses or repeats
 * a delivery. Errors that a retry cannot fix, such as another owner or an invalid statement, are passed on.
 */
export const untilStored =
  (status: NetworkStatus) =>
  <A, E extends StorageError | NotOwner | Held, R>(write: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    write.pipe(
      Effect.tapError((error) => {
        if (error._tag !== "StorageError" || !error.retryable) return Effect.void
        const isNew = status.storage === null
        status.storage = error.message
        status.failingOperations.add(write)
        return isNew ? Effect.logWarning(`${error.message}; the network waits and retries`) : Effect.void
      }),
      Effect.retry({ schedule: backoff, while: (error) => error._tag === "StorageError" && error.retryable }),
      Effect.onExit((exit) => {
        if (status.storage === null) return Effect.void
        status.failingOperations.delete(write)
        // A full disk still serves reads and small writes. They must not hide the write that is stuck.
        if (Exit.isFailure(exit) || status.failingOperations.size > 0) return Effect.void
        status.storage = null
        return Effect.logInfo("the database accepts writes again")
      }),
    )

type Operation = (...args: Array<never>) => Effect.Effect<unknown, StorageError | NotOwner | Held, unknown>

/** The commits of `Storage`, for which the runtime must say who waits for confirmations. */
interface Commits {
  readonly commitBatch: (owner: Owner, input: CommitInput & WaitTerms) => Write<CommitResult>
  readonly commitLate: (owner: Owner, input: LateCommitInput & WaitTerms) => Write<CommitResult>
  readonly outbox?: Omit<Outbox, "deliverBacklog" | "replayed"> & {
    readonly deliverBacklog: (owner: Owner, limit: number, waits: WaitTerms) => Write<number>
    readonly replayed: (owner: Owner, outcome: DeliveryOutcome, waits: WaitTerms) => Write<boolean>
  }
}

/** The operations of `Storage` that take arguments, each retried by `untilStored`. */
export type RetryingStorage = {
  readonly [
    Name in keyof StorageOperations as StorageOperations[Name] extends Operation ? Exclude<Name, keyof Commits> : never
  ]: StorageOperations[Name]
} & Commits &
  Pick<StorageOperations, "databaseId" | "generation" | "earlierGenerations" | "failover">

/**
 * Wraps each operation of the storage in `untilStored`. Every attempt has the same arguments, so use `untilStored`
 * itself where they must be computed again.
 */
export const retryingStorage = (storage: StorageOperations, status: NetworkStatus): RetryingStorage => {
  const retry = untilStored(status)
  const retrying = <Members extends object>(members: Members): Members =>
    Record.map(members as Record<string, unknown>, (member) =>
      Predicate.isFunction(member) ? (...args: Array<never>) => retry((member as Operation)(...args)) : member,
    ) as Members
  return { ...retrying(storage), ...(storage.outbox && { outbox: retrying(storage.outbox) }) }
}
