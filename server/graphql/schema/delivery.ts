import type { MatchDelivery } from "../../../core/storage/storage.ts"
import { builder } from "../builder.ts"

const DeliveryState = builder.enumType("DeliveryState", {
  description: "What became of a match at one sink.",
  values: {
    WAITING: { description: "It has no outcome yet." },
    DELIVERED: { description: "The sink accepted it." },
    DEAD: { description: "It is a dead letter, or was discarded." },
    SILENCED: { description: "A silence kept it from the sink." },
    RETRACTED: { description: "Its match no longer holds." },
  } as const,
})

export const DeliveryType = builder.objectRef<MatchDelivery>("Delivery").implement({
  description: "One match for one sink.",
  fields: (t) => ({
    sink: t.exposeID("sink", { description: "The sink's id." }),
    state: t.expose("state", { type: DeliveryState, description: "What became of it." }),
    attempts: t.exposeInt("attempts", { description: "How many attempts are stored. It may lag while it waits." }),
    reason: t.exposeString("reason", { nullable: true, description: "Why it is dead, or how far its retraction is." }),
  }),
})
