/* Decides when a request gives way to a simpler one. */
import { Effect } from "effect"
import type { DeliveryError, Json } from "../../../core/plugin/index.ts"
import { ServerError } from "./client.ts"

const isRefusal = (failure: DeliveryError): boolean =>
  failure._tag === "TooLarge" || (failure._tag === "Permanent" && failure.gone !== true)

/**
 * The number of server errors after which the message is suspected to be their cause. Other statuses than 500 more
 * often mean an outage.
 */
const serverErrorLimitFor = ({ status }: ServerError): number => (status === 500 ? 3 : 6)

interface Fallback<A> {
  readonly what: string
  readonly effect: Effect.Effect<A, DeliveryError>
  /** Whether only a refusal leads to this fallback, because it loses too much to be tried after server errors. */
  readonly needsRefusal?: boolean
}

/** Makes the memory of the attempts for one network's next message: which requests have given way to simpler ones. */
export const makeFallbacks = () => {
  /** The requests that are not tried again. A retry that spent the rate on them might never get further. */
  const givenUp = new Set<string>()
  let serverErrors = 0

  const orElse = <A>(request: ReadonlyArray<Json>, attempt: Effect.Effect<A, DeliveryError>, fallback: Fallback<A>) =>
    Effect.suspend(() => {
      const key = JSON.stringify(request)
      if (givenUp.has(key)) return fallback.effect
      return attempt.pipe(
        Effect.catch((failure): Effect.Effect<A, DeliveryError> => {
          const isSuspect = failure instanceof ServerError && ++serverErrors >= serverErrorLimitFor(failure)
          if (!isRefusal(failure) && (!isSuspect || fallback.needsRefusal)) return Effect.fail(failure)
          givenUp.add(key)
          return Effect.andThen(Effect.logWarning(`${fallback.what}: ${failure.reason}`), fallback.effect)
        }),
      )
    })

  /**
   * Runs the simplest request. If that fails too, the others were not at fault, and the next attempt begins with them
   * again.
   */
  const last = <A>(attempt: Effect.Effect<A, DeliveryError>) =>
    Effect.tapError(attempt, (failure) =>
      Effect.sync(() => {
        if (!isRefusal(failure) && !(failure instanceof ServerError)) return
        givenUp.clear()
        serverErrors = 0
      }),
    )

  return { orElse, last }
}
export type Fallbacks = ReturnType<typeof makeFallbacks>
