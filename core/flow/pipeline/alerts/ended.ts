import { Clock, Effect } from "effect"
import { type NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import type { LateCommitInput } from "../../../storage/storage.ts"
import type { KeyState } from "../../../rules/gates/alert-state.ts"
import { COMMIT_SIZE } from "../chunks.ts"
import { hasWait } from "../confirmer.ts"
import type { NetworkMonitors } from "../monitors.ts"
import { Fold } from "../../../rules/gates/fold.ts"

/** The most rows to which a backfill's resolutions fill a sink's backlog, so that live matches wait behind no more. */
const PACED_BACKLOG = 64

/** How many resolutions of a backfill the sinks of these alerts can take now. */
const capacityFor = Effect.fnUntraced(function* (firing: ReadonlyArray<KeyState>) {
  const { network, storage } = yield* OwnedNetwork
  let capacity = COMMIT_SIZE
  for (const sink of new Set(firing.flatMap((state) => state.firing!.sinks))) {
    const { rows } = yield* storage.countUndelivered(network, sink, { afterSeq: 0, limit: PACED_BACKLOG })
    capacity = Math.min(capacity, PACED_BACKLOG - rows)
  }
  return capacity
})

/**
 * Resolves the alerts of the series that have ended. Returns them and the series that have not, and whether alerts of a
 * backfill are left for a later call. The resolutions are stored like any match, so they are sent after a crash, and can
 * be replayed when their monitor is gone.
 */
export const resolveEndedSeries = Effect.fnUntraced(function* (
  fold: Fold,
  commitLate: (input: LateCommitInput) => Effect.Effect<void, NetworkFault>,
) {
  const { network, storage } = yield* OwnedNetwork
  const all = yield* storage.alertSeries(network)
  let isUnfinished = false
  for (const series of all.filter(({ endReason }) => endReason !== null)) {
    while (true) {
      const firing = yield* storage.firingKeys(network, series.id, COMMIT_SIZE)
      if (firing.length === 0) break
      // The others cannot wait: the monitor may fire for the same key again, and that must come after the resolution.
      const capacity = series.endReason === "backfill_ended" ? yield* capacityFor(firing) : COMMIT_SIZE
      isUnfinished ||= capacity === 0
      if (capacity === 0) break
      for (const state of firing.slice(0, capacity)) fold.close(series, state)
      const { matches, states } = fold.take()
      yield* commitLate({ anchors: [], matches: [], alerts: { matches, states: { ...states!, afterEnd: true } } })
    }
  }
  return { all, isUnfinished }
})

/** Resolves the alerts of the series that have ended, for a network without a pipeline. It only stores the matches. */
export const resolveWithoutPipeline = Effect.fnUntraced(function* (monitors: NetworkMonitors["Service"]) {
  const { network, owner, storage, onPublished } = yield* OwnedNetwork
  const waiting = new Set((yield* storage.oldestUnconfirmed(network)).map(({ recipient }) => recipient))
  const mustWait = (sink: string) => waiting.has(sink) || hasWait(monitors, sink)
  yield* resolveEndedSeries(new Fold(network, monitors, yield* Clock.Clock), (input) =>
    Effect.flatMap(storage.commitLate(owner, { ...input, mustWait }), ({ published, feedPosition }) =>
      published > 0 ? onPublished(feedPosition) : Effect.void,
    ),
  )
})
