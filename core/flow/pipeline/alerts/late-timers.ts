import { Effect } from "effect"
import { type Cursor, nextOf } from "../../../model/cursor.ts"
import { type NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import type { Anchor, DeferredEvents } from "../../../plugin/contract/source.ts"
import type { LateCommitInput } from "../../../storage/storage.ts"
import type { Pass } from "./pass.ts"
import { runTimers, timersOf } from "./timers.ts"

interface Bounds {
  readonly committed: Cursor
  /** A block of the stored fork, at or after the released ones. Undefined if the stream cannot fork. */
  readonly end: Anchor | undefined
  /** A time that no released block exceeds. */
  readonly time: number
}

/**
 * Commits the absences and reminders that waited for a monitor's deferred events, in the blocks where they were due. It keeps
 * no state: the source names the blocks until their deferral is forgotten, which commits after these matches.
 */
export const runLateTimers = Effect.fnUntraced(function* (
  { fold, blocks, open, repeatOf }: Pick<Pass, "fold" | "blocks" | "open" | "repeatOf">,
  { interest, from, next }: DeferredEvents,
  { committed, end, time }: Bounds,
  commitLate: (input: LateCommitInput) => Effect.Effect<void, NetworkFault>,
) {
  const owned = yield* OwnedNetwork
  const series = open.get(interest)
  if (series === undefined) return
  const fireDue = runTimers(timersOf(owned, fold, series, repeatOf(interest)), from, {
    blockAt: (primary) => blocks.at(primary, end),
    store: (_, fired) => {
      if (fired === undefined) return Effect.void
      const anchors = end === undefined ? [] : [{ primary: fired.primary, hash: fired.hash }]
      return commitLate({ anchors, matches: [], alerts: fold.take() })
    },
  })
  yield* fireDue(Math.min(next ?? Infinity, nextOf(committed)) - 1, time)
})
