import { Clock, Effect, Latch } from "effect"
import type { CheckpointTracker } from "../delivery/checkpoint-tracker.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import { untilStored } from "../ownership/until-stored.ts"
import { compareCursors, type Cursor } from "../model/cursor.ts"
import { Storage } from "../storage/storage.ts"

/** Stores the tracker's watermark as the checkpoint, coalescing advances. */
export interface CheckpointWriter {
  /** Signals that the watermark may have moved. */
  readonly wake: () => void
  /** Reports a checkpoint that was stored together with a batch without matches. */
  readonly stored: (cursor: Cursor) => Effect.Effect<void>
  /** Writes the watermark now, if it is ahead of what is stored. */
  readonly flush: Effect.Effect<void, NetworkFault>
  /** Writes until interrupted. */
  readonly run: Effect.Effect<void, NetworkFault>
}

/** How long advances are collected before they are written: one write serves many deliveries. */
const COALESCE = "20 millis"

export const makeCheckpointWriter = Effect.fnUntraced(function* (options: {
  readonly tracker: CheckpointTracker
  readonly initial: Cursor | null
  /** Called after each stored checkpoint. */
  readonly onStored: (cursor: Cursor, at: number) => Effect.Effect<void>
}): Effect.fn.Return<CheckpointWriter, never, Storage | OwnedNetwork> {
  const { tracker } = options
  const storage = yield* Storage
  const { owner, status } = yield* OwnedNetwork
  const latch = yield* Latch.make(false)
  let written = options.initial
  const isAhead = (cursor: Cursor | null): cursor is Cursor =>
    cursor !== null && (written === null || compareCursors(cursor, written) > 0)
  const stored = Effect.fnUntraced(function* (cursor: Cursor) {
    if (!isAhead(cursor)) return
    written = cursor
    yield* options.onStored(cursor, yield* Clock.currentTimeMillis)
  })
  const flush = Effect.suspend(() => {
    const cursor = tracker.watermark
    if (!isAhead(cursor)) return Effect.void
    return storage.checkpoint(owner, cursor).pipe(untilStored(status), Effect.andThen(stored(cursor)))
  })
  return {
    wake: () => {
      latch.openUnsafe()
    },
    stored,
    flush,
    run: latch.await.pipe(
      Effect.andThen(Effect.sync(() => latch.closeUnsafe())),
      Effect.andThen(flush),
      Effect.andThen(Effect.sleep(COALESCE)),
      Effect.forever,
    ),
  }
})
