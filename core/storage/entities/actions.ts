import { defineEntity, p } from "@mikro-orm/core"

/** Until when the deliveries of an action and event type wait for a process that has them. */
export const KnownActionEntity = defineEntity({
  name: "KnownAction",
  tableName: "blockwatcher_known_actions",
  properties: {
    action: p.text().primary(),
    type: p.text().primary(),
    knownUntil: p.bigint("number").fieldName("known_until"),
  },
})

/**
 * A match that a `whileStanding` action has applied and not reverted, or the record of a payment that it has applied.
 * `core/actions/store/applied.ts` owns both kinds of row.
 */
export const AppliedMatchEntity = defineEntity({
  name: "AppliedMatch",
  tableName: "blockwatcher_applied_matches",
  properties: {
    action: p.text().primary(),
    matchId: p.text().fieldName("match_id").primary(),
    deliveryPk: p.bigint("number").fieldName("delivery_pk"),
    life: p.bigint("number"),
    encoding: p.bigint("number").nullable(),
    payload: p.text().nullable(),
  },
})
