import {
  type ActionOutcome,
  type DeliveryProgress,
  type MatchDelivery,
  setAsideIn,
} from "../../../core/storage/for-server.ts"
import { builder } from "../builder.ts"
import { ActionDeliveryStateType } from "./action-delivery.ts"
import { DeliveryKindType } from "./dead-letter.ts"
import { UnconfirmedType } from "./unconfirmed.ts"

const DeliveryState = builder.enumType("DeliveryState", {
  description: "What became of a match at one sink.",
  values: {
    WAITING: { description: "It has no outcome yet." },
    DELIVERED: { description: "The sink accepted it. Whether an action has then succeeded is in `Delivery.actions`." },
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

const ActionOutcomeType = builder.objectRef<ActionOutcome>("ActionOutcome").implement({
  description: "What became of a match, or of its retraction, at one action.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "The id of its `ActionDelivery`." }),
    action: t.exposeID("action", { description: "The action's name." }),
    kind: t.field({
      type: DeliveryKindType,
      description: "Whether it is about the match or its retraction.",
      resolve: ({ kind }) => (kind === "match" ? "MATCH" : "RETRACTED"),
    }),
    state: t.expose("state", { type: ActionDeliveryStateType, description: "The current state." }),
    attempts: t.exposeInt("attempts", { description: "Failed runs since it was created or manually retried." }),
    code: t.exposeString("code", { nullable: true, description: "The same as `ActionDelivery.code`." }),
    reason: t.exposeString("reason", { nullable: true, description: "Why it is parked, or why its last run failed." }),
    settledAt: t.expose("settledAt", {
      type: "DateTime",
      nullable: true,
      description: "When it succeeded, failed or was cancelled.",
    }),
  }),
})

export const DeliveryType = builder.objectRef<MatchDelivery>("Delivery").implement({
  description: "One match for one sink.",
  fields: (t) => ({
    sink: t.exposeID("sink", {
      description: "The sink's id, or `actions/NAME` for an action that has not got it because of its `confirmations`.",
    }),
    actions: t.field({
      type: [ActionOutcomeType],
      nullable: true,
      description:
        "What each action did, as far as that is still stored. Null unless the built-in sink `actions` has accepted it.",
      resolve: ({ actions }) => actions ?? null,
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
      description: "Why it is dead or waits, how far its retraction is, or which actions have failed or are parked.",
    }),
    settledAt: t.expose("settledAt", { type: "DateTime", nullable: true, description: "When it got its outcome." }),
    deadLetter: t.exposeID("deadLetter", {
      nullable: true,
      description: "The id of its dead letter, while it is one.",
    }),
    isSetAside: t.boolean({
      description: "Whether its dead letter is a payment that is set aside.",
      resolve: ({ deadLetter, reason }) => deadLetter !== null && setAsideIn(reason ?? "") !== undefined,
    }),
    retraction: t.expose("retraction", {
      type: RetractionType,
      nullable: true,
      description: "Null unless the match is retracted and the sink may have got it.",
    }),
  }),
})
