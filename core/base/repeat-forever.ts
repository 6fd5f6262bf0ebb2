import { Cause, Effect } from "effect"

/**
 * Repeats a background task that the whole process depends on. After a failure or defect it waits a second and
 * continues.
 */
export const repeatForever =
  (what: string) =>
  <E, R>(effect: Effect.Effect<void, E, R>): Effect.Effect<never, never, R> => {
    // Log only the first of consecutive failures. The networks report a database outage too.
    let failing = false
    return effect.pipe(
      Effect.tap(() =>
        Effect.sync(() => {
          failing = false
        }),
      ),
      Effect.catchCause((cause) => {
        const log = failing ? Effect.void : Effect.logWarning(`could not ${what}; trying again`, Cause.squash(cause))
        failing = true
        return Effect.andThen(log, Effect.sleep("1 second"))
      }),
      Effect.forever,
    )
  }
