import { defineEntity, p } from "@mikro-orm/core"

/** A match, a retraction, or an event that a program or an action emitted. */
export const EventEntity = defineEntity({
  name: "Event",
  tableName: "blockwatcher_events",
  properties: {
    seq: p.bigint("number").primary(),
    id: p.text(),
    type: p.text(),
    version: p.bigint("number"),
    encoding: p.bigint("number").nullable(),
    payload: p.text().nullable(),
    tenant: p.text().nullable(),
    traceparent: p.text().nullable(),
    depth: p.bigint("number"),
    createdAt: p.bigint("number").fieldName("created_at"),
    matchPk: p.bigint("number").fieldName("match_pk").nullable(),
    matchId: p.text().fieldName("match_id").nullable(),
    life: p.bigint("number").nullable(),
    kind: p.text().nullable(),
    network: p.text().nullable(),
    primaryPos: p.bigint("number").fieldName("primary_pos").nullable(),
    emission: p.text().nullable(),
    /** What idempotency keys derive from in place of `id`, and why it may be a repeat (`actions/runner/repeats.ts`). */
    origin: p.text().nullable(),
    doubt: p.text().nullable(),
  },
})

/** A delivery of an event to one action. */
export const ActionDeliveryEntity = defineEntity({
  name: "ActionDelivery",
  tableName: "blockwatcher_action_deliveries",
  properties: {
    pk: p.bigint("number").primary(),
    eventSeq: p.bigint("number").fieldName("event_seq"),
    action: p.text(),
    matchId: p.text().fieldName("match_id").nullable(),
    state: p.text(),
    attempts: p.bigint("number"),
    due: p.bigint("number"),
    leaseUntil: p.bigint("number").fieldName("lease_until").nullable(),
    holder: p.text().nullable(),
    code: p.text().nullable(),
    reason: p.text().nullable(),
    /**
     * In a succeeded delivery, one of `SUCCESS_MARKS`. If negative, its counts of crashes (`actions/store/crashes.ts`).
     * Otherwise the version of the type that could not read its payload (`actions/store/unreadable.ts`).
     */
    reader: p.bigint("number").nullable(),
    createdAt: p.bigint("number").fieldName("created_at"),
    settledAt: p.bigint("number").fieldName("settled_at").nullable(),
    heldKey: p.text().fieldName("held_key").nullable(),
    awaitedKey: p.text().fieldName("awaited_key").nullable(),
    /** 1 if 0.12.0 or an earlier release has stored it, whose idempotency keys derive from `pk`. */
    hasRowKey: p.integer().fieldName("has_row_key").nullable(),
    /** The generation in which it was last parked as a possible repeat. */
    doubtedIn: p.bigint("number").fieldName("doubted_in").nullable(),
  },
})

/** The first retraction of a payment that an action has got (`retracted-payments.ts`). */
export const RetractedPaymentEntity = defineEntity({
  name: "RetractedPayment",
  tableName: "blockwatcher_retracted_payments",
  properties: {
    subject: p.text().primary(),
    action: p.text().primary(),
    matchId: p.text().fieldName("match_id"),
    deliveryPk: p.bigint("number").fieldName("delivery_pk"),
  },
})

/** Marks a delivery key as handled. The table also holds the keys of events (`actions/store/event-keys.ts`). */
export const HandledDeliveryEntity = defineEntity({
  name: "HandledDelivery",
  tableName: "blockwatcher_handled_deliveries",
  properties: {
    delivery: p.text().primary(),
    handledAt: p.bigint("number").fieldName("handled_at"),
    /** Set in the row of an event's key (`actions/store/event-keys.ts`). */
    payloadHash: p.text().fieldName("payload_hash").nullable(),
  },
})

/**
 * A delivery's provider call: the intent to send it, or its result. `place` is its index in the run.
 * The table also holds the refused repeats that wait for an operator (`actions/store/refused-repeats.ts`).
 */
export const ProviderCallEntity = defineEntity({
  name: "ProviderCall",
  tableName: "blockwatcher_provider_calls",
  properties: {
    delivery: p.text().primary(),
    place: p.bigint("number").primary(),
    operation: p.text(),
    argumentsHash: p.text().fieldName("arguments_hash"),
    state: p.text(),
    result: p.text().nullable(),
    sentAt: p.bigint("number").fieldName("sent_at"),
    idempotencyKey: p.text().fieldName("idempotency_key").nullable(),
  },
})

/**
 * The number of the newest run for a match, or for a delivery that has no match. The table also holds the notes of missed
 * blocks (`actions/store/loss-notes.ts`) and of lost writes (`actions/repair/comparison-notes.ts`).
 */
export const RunEntity = defineEntity({
  name: "Run",
  tableName: "blockwatcher_runs",
  properties: { subject: p.text().primary(), number: p.bigint("number") },
})
