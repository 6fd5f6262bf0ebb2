import { Effect } from "effect"
import { type NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import type { LateCommitInput } from "../../../storage/storage.ts"
import { COMMIT_SIZE } from "../chunks.ts"
import { withoutNeedless } from "../held/announcements.ts"
import { type AlertOfKey, alertOfKey, type Fold, type OpenSeries } from "../../../rules/gates/fold.ts"

/** Whether a silence may have ended for an alert of the series. It does not ask the database. */
export const mayHaveEnded = (fold: Fold, series: OpenSeries): boolean =>
  series.silenced === null ||
  (series.silenced.size > 0 && fold.isAnyFree(series, [...series.silenced])) ||
  [...(series.silencedKeys ?? [])].some(([alert, sinks]) => fold.isAnyFree(series, sinks, alert))

/**
 * Finds the next keys whose alert can go to a sink that missed it during a silence. `groups` are the sets of sinks that
 * have missed alerts. If no key is `free`, `held` has all that still wait.
 */
const nextFreeKeys = Effect.fnUntraced(function* (
  fold: Fold,
  series: OpenSeries,
  groups: ReadonlyArray<ReadonlyArray<string>>,
) {
  const { network, storage } = yield* OwnedNetwork
  const held = new Map<AlertOfKey, ReadonlyArray<string>>()
  for (const sinks of groups) {
    for (let limit = COMMIT_SIZE, isFull = true; isFull; limit *= 2) {
      const states = yield* storage.silencedKeys(network, series.id, sinks, limit)
      const free = states.filter((state) => fold.isAnyFree(series, sinks, alertOfKey(state)))
      if (free.length > 0) return { free: free.slice(0, COMMIT_SIZE), held }
      isFull = states.length === limit
      if (!isFull) for (const state of states) held.set(alertOfKey(state), sinks)
    }
  }
  return { free: [], held }
})

/**
 * Sends firing alerts to the sinks whose silence has ended. Keys that the same sinks missed are read together, and leave
 * their group in the transaction that sends them. So no key is read while its whole monitor must wait, and a restart needs
 * no position.
 */
export const sendUnsilenced = Effect.fnUntraced(function* (
  fold: Fold,
  series: OpenSeries,
  commitLate: (input: LateCommitInput) => Effect.Effect<void, NetworkFault>,
) {
  const { network, storage } = yield* OwnedNetwork
  while (true) {
    const groups = yield* storage.silencedSinks(network, series.id)
    series.silenced = new Set(groups.flat())
    const open = groups.filter((sinks) => fold.isAnyFree(series, sinks))
    const { free, held } = yield* nextFreeKeys(fold, series, open)
    if (free.length === 0) {
      series.silenced = new Set(groups.filter((sinks) => !open.includes(sinks)).flat())
      series.silencedKeys = held
      return
    }
    for (const state of free) fold.unsilence(series, state)
    const { matches, states } = fold.take()
    const reopened = new Set(free.flatMap(({ firing }) => (firing!.isReopened === true ? [firing!.alert.id] : [])))
    const alerts = { matches: yield* withoutNeedless(matches, reopened), states }
    yield* commitLate({ anchors: [], matches: [], alerts })
  }
})
