import type { DeliveryProgress, MatchDelivery } from "../../../core/storage/storage.ts"
import { builder } from "../builder.ts"
import { UnconfirmedType } from "./unconfirmed.ts"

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

const RetractionType = builder.objectRef<DeliveryProgress>("Retraction").implement({
  description: "The retraction of one match at one sink.",
  fields: (t) => ({
    state: t.expose("state", { type: DeliveryState, description: "WAITING, DELIVERED or DEAD." }),
    attempts: t.exposeInt("attempts", { description: "How many attempts are stored." }),
    reason: t.exposeString("reason", { nullable: true, description: "Why it is dead." }),
    settledAt: t.expose("settledAt", { type: "DateTime", nullable: true, description: "When it got its outcome." }),
  }),
})

export const DeliveryType = builder.objectRef<MatchDelivery>("Delivery").implement({
  description: "One match for one sink.",
  fields: (t) => ({
    sink: t.exposeID("sink", {
      description: "The sink's id, or `actions/NAME` for an action that has not got it because of its `confirmations`.",
    }),
    unconfirmed: t.field({
      type: UnconfirmedType,
      nullable: true,
      description: "Null unless it is WAITING for confirmations.",
      resolve: ({ unconfirmed }) => unconfirmed ?? null,
    }),
    state: t.expose("state", { type: DeliveryState, description: "What became of it." }),
    attempts: t.exposeInt("attempts", { description: "How many attempts are stored. It may lag while it waits." }),
    reason: t.exposeString("reason", {
      nullable: true,
      description: "Why it is dead or waits, or how far its retraction is.",
    }),
    settledAt: t.expose("settledAt", { type: "DateTime", nullable: true, description: "When it got its outcome." }),
    deadLetter: t.exposeID("deadLetter", {
      nullable: true,
      description: "The id of its dead letter, while it is one.",
    }),
    retraction: t.expose("retraction", {
      type: RetractionType,
      nullable: true,
      description: "Null unless the match is retracted and the sink may have got it.",
    }),
  }),
})
