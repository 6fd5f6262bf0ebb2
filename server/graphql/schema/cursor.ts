import { type Cursor, MAX_SECONDARY } from "../../../core/model/for-server.ts"
import type { CheckpointView } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { invalid } from "../errors.ts"
import { blockNumber } from "../input.ts"

export const CursorType = builder.objectRef<Cursor>("Cursor").implement({
  description: "An event's position in its source. Cursors are ordered by `primary`, then by `secondary`.",
  fields: (t) => ({
    primary: t.expose("primary", { type: "BigInt", description: "On EVM chains the block number." }),
    secondary: t.exposeInt("secondary", {
      description:
        "On EVM chains the position in the block: 0 is the block itself, 1 + i transaction i, 2^20 + i log i, and 2147483647 the end of the block.",
    }),
  }),
})

export const CursorInput = builder.inputType("CursorInput", {
  description: "An event's position in its source. Without `secondary`, the end of that primary.",
  fields: (t) => ({
    primary: t.field({ type: "BigInt", description: "On EVM chains the block number." }),
    secondary: t.int({ required: false, description: "On EVM chains the position in the block, as in Cursor." }),
  }),
})

/** Converts a `CursorInput`. Throws INVALID if it is out of range. */
export const toCursor = (
  path: string,
  { primary, secondary }: { readonly primary: bigint; readonly secondary?: number | null | undefined },
): Cursor => {
  if (secondary != null && secondary < 0) {
    throw invalid([
      { path: `${path}.secondary`, message: `is ${secondary}; it must be between 0 and ${MAX_SECONDARY}` },
    ])
  }
  return { primary: blockNumber(`${path}.primary`, primary), secondary: secondary ?? MAX_SECONDARY }
}

export const CheckpointType = builder.objectRef<CheckpointView>("Checkpoint").implement({
  description:
    "How far a network has finished: everything at or before this cursor is delivered, a dead letter, or in a " +
    "durable buffer.",
  fields: (t) => ({
    network: t.exposeID("network", { description: "The network's id." }),
    cursor: t.field({ type: CursorType, description: "The position.", resolve: (checkpoint) => checkpoint.cursor }),
    updatedAt: t.expose("updatedAt", { type: "DateTime", description: "When it was written." }),
  }),
})
