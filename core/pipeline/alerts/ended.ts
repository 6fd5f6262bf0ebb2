import { Clock, Effect } from "effect"
import { type NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import type { LateMintInput } from "../../storage/storage.ts"
import { MINT } from "../chunks.ts"
import type { NetworkMonitors } from "../monitors.ts"
import { Fold } from "./fold.ts"

/** Resolves the alerts of the series that have ended. Returns them, and the series that have not. */
export const resolveEndedSeries = Effect.fnUntraced(function* (
  fold: Fold,
  mintLate: (input: LateMintInput) => Effect.Effect<void, NetworkFault>,
) {
  const { network, storage } = yield* OwnedNetwork
  const all = yield* storage.alertSeries(network)
  for (const series of all.filter(({ endReason }) => endReason !== null)) {
    while (true) {
      const firing = yield* storage.firingKeys(network, series.id, MINT)
      if (firing.length === 0) break
      for (const state of firing) fold.close(series, state)
      const { matches, states } = fold.take()
      yield* mintLate({ anchors: [], matches: [], alerts: { matches, states: { ...states!, afterEnd: true } } })
    }
  }
  return all
})

/** The same for a network without a pipeline. It only stores the matches. */
export const resolveWithoutPipeline = Effect.fnUntraced(function* (monitors: NetworkMonitors["Service"]) {
  const { network, owner, storage, onShown } = yield* OwnedNetwork
  yield* resolveEndedSeries(new Fold(network, monitors, yield* Clock.Clock), (input) =>
    Effect.flatMap(storage.mintLate(owner, input), ({ shown, feedPosition }) =>
      shown > 0 ? onShown(feedPosition) : Effect.void,
    ),
  )
})
