import { Effect } from "effect"
import type { Arrival, WatchedHolder } from "../../../plugin/contract/preset.ts"
import { makeStallTimeout } from "../../../plugin/progress.ts"
import { Engine } from "../../../runtime/engine/engine.ts"

/** How often the source is asked for arrivals. A deposit is thus guarded after about a minute. */
export const ARRIVALS_EVERY_MS = 60_000

const TIMEOUT_S = 90

/**
 * Makes the function that asks a network's source what has come to some addresses. It gives null if the source has
 * failed, and logs the first failure of each series. The caller then asks about the same primaries again.
 */
export const makeArrivalFinder = Effect.fnUntraced(function* (network: string) {
  const { secondarySources } = yield* Engine
  let isFailing = false
  return (holders: ReadonlyArray<WatchedHolder>, head: number): Effect.Effect<ReadonlyArray<Arrival> | null> =>
    secondarySources
      .useLasting(network, (source) => source.findArrivals?.(holders, head) ?? Effect.succeed([]))
      .pipe(
        makeStallTimeout(TIMEOUT_S * 1000, () => ({ message: `no answer came for ${TIMEOUT_S} s` })),
        Effect.tap(() => Effect.sync(() => (isFailing = false))),
        Effect.catch(
          Effect.fnUntraced(function* ({ message }) {
            if (!isFailing)
              yield* Effect.logWarning(
                `could not look for new tokens of the watched addresses on ${network}, and will try again each minute: ${message}`,
              )
            isFailing = true
            return null
          }),
        ),
      )
})
