import { defineEntity, p } from "@mikro-orm/core"

/** A payment that one monitor has set aside, with the decision about it. `SetAsidePayment` describes the columns. */
export const SetAsidePaymentEntity = defineEntity({
  name: "SetAsidePayment",
  tableName: "set_aside_payments",
  properties: {
    paymentId: p.text().fieldName("payment_id").primary(),
    monitor: p.text().primary(),
    network: p.text(),
    code: p.text(),
    state: p.text(),
    recipient: p.text().nullable(),
    recipientLists: p.text().fieldName("recipient_lists"),
    isMoved: p.integer().fieldName("is_moved"),
    primaryPos: p.bigint("number").fieldName("primary_pos"),
    secondaryPos: p.bigint("number").fieldName("secondary_pos"),
    matchId: p.text().fieldName("match_id"),
  },
})

/** A definition of a payment monitor that an edit or deletion has ended. `EndedDefinition` describes the columns. */
export const EndedDefinitionEntity = defineEntity({
  name: "EndedDefinition",
  tableName: "ended_definitions",
  properties: {
    network: p.text().primary(),
    number: p.bigint("number").primary(),
    definition: p.text(),
    revision: p.text(),
    ledgers: p.text(),
    recipientLists: p.text().fieldName("recipient_lists"),
    changedAt: p.bigint("number").fieldName("changed_at"),
    next: p.bigint("number").fieldName("next_primary"),
    head: p.bigint("number").nullable(),
  },
})
