import { Effect } from "effect"
import { compareCursors, type Cursor, minCursor } from "../../model/cursor.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { askSource, type MoveParts } from "./parts.ts"

/** Where a network reads on. */
export interface Position {
  /** The cursor after which the network reads on, or null if that is unknown. */
  readonly after: Cursor | null
  /** The cursor that it has stored. While that is null, it follows any change of `start`. */
  readonly stored: Cursor | null
  /** Whether `after` is unknown because its nodes did not answer. */
  readonly isUnanswered?: boolean
}

/**
 * Finds where a network reads on once its definition is stored.
 * @param needsFixedStart whether a start such as "latest" counts as unknown
 */
export const findPosition = Effect.fnUntraced(function* (
  parts: MoveParts,
  network: NetworkDefinition,
  needsFixedStart: boolean,
) {
  const { committed: stored = null, start = null } = (yield* parts.storage.pipeline(network.id)) ?? {}
  if (stored !== null && (start === null || compareCursors(start, stored) !== 0)) return { after: stored, stored }
  const answer = yield* askSource(parts, network, (source) => {
    // Without `configuredStart`, a network keeps the start that it has stored.
    const cursor = source.configuredStart ? (source.configuredStart.cursor ?? null) : stored
    const asks = cursor === null && (!needsFixedStart || typeof network.config["start"] === "number")
    return Effect.all({ configured: asks ? source.start : Effect.succeed(cursor) })
  })
  if (answer === null) return { after: null, stored, isUnanswered: true }
  const { configured } = answer
  // A network that has read nothing since its start may still follow a changed one.
  return { after: configured && minCursor(configured, stored ?? configured), stored } satisfies Position
})
