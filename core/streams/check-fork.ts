/* Notices a reorg of scanned blocks. The feed has no retractions for them, because their matches were never stored. */
import { Effect } from "effect"
import { bisectEffect } from "../base/bisect.ts"
import { endOf } from "../model/cursor.ts"
import type { Anchor } from "../plugin/contract/source.ts"
import { Storage } from "../storage/storage.ts"
import type { Lane, Snapshot } from "./lane.ts"
import type { LaneSource } from "./lane-source.ts"

/** Whether a block is on the network's fork. The network's own hash of it saves a request. */
const isOnFork = Effect.fnUntraced(function* (
  { network }: Lane,
  { withSource }: LaneSource,
  { primary, hash }: Anchor,
) {
  const storage = yield* Storage
  const [stored] = yield* storage.anchors(network, primary, 1)
  if (stored?.primary === primary) return stored.hash === hash
  const block = yield* withSource((source) => source.blockAt?.(primary) ?? Effect.succeed({ hash }))
  return block.hash === hash
})

/** The newest scanned block that is still on the network's fork, or null. Each probe can cost a request, so it bisects. */
const lastOnFork = Effect.fnUntraced(function* (lane: Lane, source: LaneSource) {
  const known = lane.scanAnchors
  const isReplaced = (i: number) => Effect.map(isOnFork(lane, source, known[i]!), (isOn) => !isOn)
  const firstReplaced = yield* bisectEffect(-1, known.length, isReplaced)
  return known[firstReplaced - 1] ?? null
})

/** Compares the scanned blocks with the network's fork, and takes back those that a reorg has replaced. */
export const checkFork = Effect.fnUntraced(function* (lane: Lane, source: LaneSource, { committed, hash }: Snapshot) {
  const { scanAnchor } = lane.place
  if (scanAnchor === null || scanAnchor.primary > committed.primary) return
  const isIntact = hash === null ? yield* isOnFork(lane, source, scanAnchor) : hash === scanAnchor.hash
  if (!isIntact) {
    const kept = yield* lastOnFork(lane, source)
    const final = lane.finalBefore(scanAnchor.primary)
    lane.scanAfter(kept !== null && kept.primary > final.primary ? endOf(kept.primary) : final, kept)
    lane.forgetHead()
  } else if (scanAnchor.primary < lane.finalBefore(committed.primary).primary) {
    // No reorg can reach the scanned blocks any more.
    lane.place = { ...lane.place, scanAnchor: null }
    lane.scanAnchors = []
  }
})
