import { Clock, Effect } from "effect"
import { OwnedNetwork } from "../ownership/owned-network.ts"

/** How long the time of the oldest row is reused before it is read again. */
const STALE_MS = 1_000

/**
 * Tracks the age of the oldest row in a durable buffer. That row changes only when deliveries end, so the worker calls
 * `refresh` as it proceeds. A refresh is one index lookup, however large the backlog.
 */
export const makeBufferAge = Effect.fnUntraced(function* (sink: string) {
  const { network, storage } = yield* OwnedNetwork
  const clock = yield* Clock.Clock
  let writtenAt: number | null = null
  let readAt = Number.NEGATIVE_INFINITY
  return {
    refresh: Effect.suspend(() => {
      const now = clock.currentTimeMillisUnsafe()
      if (writtenAt !== null && now - readAt < STALE_MS) return Effect.void
      readAt = now
      return storage.oldestUndelivered(network, sink).pipe(
        Effect.map((oldest) => {
          writtenAt = oldest
        }),
      )
    }),
    seconds: () => (writtenAt === null ? 0 : Math.max(0, clock.currentTimeMillisUnsafe() - writtenAt) / 1000),
  }
})
