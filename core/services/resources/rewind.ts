import { Effect } from "effect"
import { readWaitingEvents } from "../../flow/ownership/waiting-events.ts"
import { type Cursor, formatCursor, isAfter, nextOf } from "../../model/cursor.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { Plugins } from "../../plugin/registry.ts"
import { BY_OPERATOR } from "../../storage/operations/journal-gaps.ts"
import { Storage } from "../../storage/storage.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { Conflict } from "../../definitions/error.ts"
import { rewindCommand } from "../../runtime/network/rewind-command.ts"

/** The options of `Resources.rewindNetwork` and `Resources.previewRewind`. */
export interface RewindOptions {
  /** Allows a position before the network's start, which then becomes the start. */
  readonly moveStart?: boolean
}

/** Makes the function that checks an operator's rewind, and returns the invalidation to record. */
export const makeCheckRewind = Effect.fnUntraced(function* () {
  const engine = yield* Engine
  const storage = yield* Storage
  const plugins = yield* Plugins

  const isOffered = (id: string, to: Cursor) =>
    Effect.map(engine.supervisor(id), (supervisor) => {
      // Only the owner knows, and only the owner can rewind. A preview is made on any server.
      if (supervisor.heldBy() !== null) return true
      const offered = supervisor.source()?.offeredRewind ?? null
      return offered !== null && !isAfter(offered, to)
    })

  return Effect.fnUntraced(function* ({ id, module }: NetworkDefinition, to: Cursor, options: RewindOptions) {
    const refuse = (why: string) =>
      new Conflict({ reason: `network "${id}" cannot be rewound to ${formatCursor(to)}: ${why}` })
    if (plugins.source(module)?.resumable === false) {
      return yield* refuse(`${module} cannot go back, because its events cannot be read again`)
    }
    const pipeline = yield* storage.pipeline(id)
    if (pipeline === null || pipeline.checkpoint === null) return yield* refuse("it has not begun yet")
    const { checkpoint, start } = pipeline
    // The network has read beyond events that wait for their reads, and a rewind among them leaves the earlier ones waiting.
    const isWaiting = (yield* readWaitingEvents(storage, id, plugins.source(module))).of().count > 0
    if (isAfter(to, (isWaiting && pipeline.committed) || checkpoint))
      return yield* refuse(`its checkpoint is ${formatCursor(checkpoint)}`)
    // Databases of the first version did not record the start.
    const moveStart = start !== null && isAfter(start, to)
    if (moveStart && options.moveStart !== true && !(yield* isOffered(id, to))) {
      // A rewind to the very beginning usually means that a local chain was restarted.
      const remedy =
        to.primary <= 1
          ? `. To deliver earlier matches, run \`blockwatcher backfill\`. If its chain was restarted, move its start there: ${rewindCommand(id, to, start)}`
          : ""
      return yield* refuse(
        `it started reading at ${nextOf(start)}, so it can go back only as far as ${formatCursor(start)}${remedy}`,
      )
    }
    if (moveStart && to.primary < -1) return yield* refuse("that is not a valid cursor")
    return { from: to, cause: BY_OPERATOR, moveStart }
  })
})
