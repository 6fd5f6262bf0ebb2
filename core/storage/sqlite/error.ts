import { Effect, Schedule, Schema } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import { errorText } from "../../base/error-text.ts"
import { Shutdown } from "../../base/shutdown.ts"
import { codeOf, hasCode, isLock, SQLITE_TRANSIENT, StorageError } from "../error.ts"

/** Another connection holds the lock at this moment. */
export class Locked extends Schema.TaggedError<Locked>()("Locked", { reason: Schema.String, cause: Schema.Defect() }) {}

export const reasonOf = (cause: unknown): string => {
  const code = codeOf(cause)
  const text = errorText(cause)
  return code === "" ? text : `${text} (${code})`
}

const transient = [...SQLITE_TRANSIENT, "SQLITE_INTERRUPT"]

export const classify = (operation: string, cause: unknown): StorageError | Locked =>
  isLock(cause)
    ? new Locked({ reason: reasonOf(cause), cause })
    : new StorageError({ operation, reason: reasonOf(cause), retryable: hasCode(cause, transient), cause })

const backoff = backoffSchedule(1, 40).pipe(
  Schedule.jittered,
  Schedule.upTo({ duration: "5 seconds" }),
  Schedule.while(() => Shutdown.useSync(({ expired }) => !expired.isOpen())),
)

/** Retries for about five seconds while another connection holds the lock. Fails with the driver's error. */
export const whileLockHeld = <A, R>(attempt: Effect.Effect<A, unknown, R>): Effect.Effect<A, unknown, R> =>
  Effect.retry(attempt, { while: isLock, schedule: backoff })

/** Retries for about five seconds while another connection holds the lock, without blocking the event loop. */
export const whileLocked =
  (operation: string) =>
  <A, E, R>(attempt: Effect.Effect<A, E | Locked, R>): Effect.Effect<A, Exclude<E, Locked> | StorageError, R> =>
    attempt.pipe(
      Effect.retry({ while: (error) => error instanceof Locked, schedule: backoff }),
      Effect.mapError((error) =>
        error instanceof Locked
          ? new StorageError({
              operation,
              reason: `${error.reason}, held by another connection for 5 s`,
              retryable: true,
              cause: error.cause,
            })
          : (error as Exclude<E, Locked>),
      ),
    )
