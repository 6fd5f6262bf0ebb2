import type { CheckpointView } from "../../../core/services/resources.ts"
import { builder } from "../builder.ts"
import { CursorType } from "./cursor.ts"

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
