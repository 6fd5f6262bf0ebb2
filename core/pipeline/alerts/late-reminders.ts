import { Effect } from "effect"
import { type Cursor, nextOf } from "../../model/cursor.ts"
import { type NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import type { DeferredEvents } from "../../plugin/source.ts"
import type { LateMintInput } from "../../storage/storage.ts"
import type { Pass } from "./pass.ts"
import { runTimers, timersOf } from "./timers.ts"

/**
 * Mints the reminders that waited for a monitor's deferred events, in the blocks where they were due. It keeps no state:
 * the source names the blocks until their deferral is forgotten, which commits after these reminders.
 *
 * @param time no block before `next` is later
 */
export const remindLate = Effect.fnUntraced(function* (
  { fold, blocks, open, repeatOf }: Pick<Pass, "fold" | "blocks" | "open" | "repeatOf">,
  { interest, from, next }: DeferredEvents,
  { minted, time }: { readonly minted: Cursor; readonly time: number },
  mintLate: (input: LateMintInput) => Effect.Effect<void, NetworkFault>,
) {
  const owned = yield* OwnedNetwork
  const series = open.get(interest)
  if (series === undefined) return
  // Blocks are read from the stored fork, which may not be that of the next batch.
  const [end] = yield* owned.storage.anchors(owned.network, minted.primary, 1)
  const fireDue = runTimers(timersOf(owned, fold, series, repeatOf(interest)), from, {
    blockAt: (primary) => blocks.at(primary, end),
    store: (_, fired) => {
      if (fired === undefined) return Effect.void
      const anchors = end === undefined ? [] : [{ primary: fired.primary, hash: fired.hash }]
      return mintLate({ anchors, matches: [], alerts: fold.take() })
    },
  })
  yield* fireDue(Math.min(next ?? Infinity, nextOf(minted)) - 1, time)
})
