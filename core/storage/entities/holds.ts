import { defineEntity, p } from "@mikro-orm/core"

/** One cause of a hold. `HoldRecord` describes the columns. */
export const HoldEntity = defineEntity({
  name: "Hold",
  tableName: "blockwatcher_holds",
  properties: {
    cause: p.text().primary(),
    beganAt: p.bigint("number").fieldName("began_at"),
    missingSince: p.bigint("number").fieldName("missing_since").nullable(),
    holdsPayouts: p.integer().fieldName("holds_payouts"),
    holdsNetworks: p.integer().fieldName("holds_networks"),
    hasReadOn: p.integer().fieldName("has_read_on"),
  },
})

/** When a process was last known to use the database, and whether it has stopped cleanly then. */
export const SignOfLifeEntity = defineEntity({
  name: "SignOfLife",
  tableName: "blockwatcher_signs_of_life",
  properties: {
    holder: p.text().primary(),
    seenAt: p.bigint("number").fieldName("seen_at"),
    hasStopped: p.integer().fieldName("has_stopped"),
  },
})

/** Which tables of PostgreSQL an action has last written to. The runtime's own tables have the action "". */
export const TableIdEntity = defineEntity({
  name: "TableId",
  tableName: "blockwatcher_table_ids",
  properties: {
    store: p.text().primary(),
    action: p.text().primary(),
    tableId: p.text().fieldName("table_id"),
  },
})
