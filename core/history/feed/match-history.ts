import { Effect } from "effect"
import { Storage } from "../../storage/storage.ts"
import type { MatchHistory } from "./item.ts"
import { awaitSlice } from "./time-slices.ts"

const MAX_KEYS = 1024

/**
 * Returns the event time after which a network's feed is complete. The feed is trimmed in order, so that is the time of
 * its first match that was not delayed. If all are delayed, the newest of their times stands in.
 */
const startOf = Effect.fnUntraced(function* (network: string, upTo: number) {
  const storage = yield* Storage
  let newest: number | null = null
  for (let after = 0, limit = 1; ; limit = MAX_KEYS) {
    yield* awaitSlice
    const keys = yield* storage.matchKeys({ network, after, upTo, newestFirst: false }, limit)
    for (const { time, isDelayed, position } of keys) {
      if (!isDelayed) return time
      if (time !== null) newest = Math.max(newest ?? time, time)
      after = position
    }
    if (keys.length < limit) return newest
  }
})

/** How far back the feed of each network reaches. */
export const matchHistory = Effect.fn("Feed.history")(function* (only?: string) {
  const storage = yield* Storage
  return yield* Effect.forEach(yield* storage.feedStates(only), ({ network, position, trims }) =>
    Effect.map(startOf(network, position), (since): MatchHistory => ({
      network,
      since,
      trimmed: trims.some(({ kind }) => kind === "match"),
    })),
  )
})
