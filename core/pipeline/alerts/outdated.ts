import { Effect, Iterable } from "effect"
import { type Cursor, isAfter, minCursor } from "../../model/cursor.ts"
import { OwnedNetwork } from "../../ownership/owned-network.ts"
import { MINT } from "../chunks.ts"
import type { Observation } from "../matcher.ts"
import type { Pass } from "./batch.ts"

/**
 * Leaves out the late observations from before the last change of their key in an ended series of the same revision.
 * A restored monitor, or a key that is back in its list, has no rows that show this. It would reopen an old breach, and
 * the observation that ended it may not be read again.
 *
 * Also leaves out those from before their key left its list. They would repeat the alert that its leaving resolved.
 */
export const withoutOutdated = Effect.fnUntraced(function* (open: Pass["open"], late: ReadonlyArray<Observation>) {
  if (late.length === 0) return late
  const { network, storage } = yield* OwnedNetwork
  const ended = yield* storage.endedSeries(network)
  const outdated = new Set<Observation>()
  for (const [monitor, observations] of Map.groupBy(late, (one) => one.monitor)) {
    const { revision, keyLists } = open.get(monitor)!
    for (const one of observations) if (keyLists?.wasRemovedSince(one) === true) outdated.add(one)
    const earlier = ended.filter((series) => series.monitor === monitor && series.revision === revision)
    const keys = [...new Set(observations.map(({ key }) => key))]
    const wanted = Iterable.flatMap(earlier, ({ id }) => keys.map((key) => ({ series: id, key })))
    const changedAt = new Map<string, Cursor>()
    for (const chunk of Iterable.chunksOf(wanted, MINT)) {
      for (const { key, cursor, seen } of yield* storage.keyStates(network, chunk)) {
        // The row of a firing absence is after its last observation.
        const at = minCursor(cursor, seen)
        if (!changedAt.has(key) || isAfter(at, changedAt.get(key)!)) changedAt.set(key, at)
      }
      yield* Effect.yieldNow
    }
    for (const one of observations) if (isAfter(changedAt.get(one.key) ?? one.cursor, one.cursor)) outdated.add(one)
  }
  return late.filter((one) => !outdated.has(one))
})
