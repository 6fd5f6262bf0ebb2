import { defineEntity, p } from "@mikro-orm/core"

/** A piece of a change of a list. */
export const ListEntryEntity = defineEntity({
  name: "ListEntry",
  tableName: "list_entries",
  properties: {
    seq: p.bigint("number").primary(),
    list: p.text(),
    kind: p.text(),
    lines: p.text(),
    forgets: p.integer().default(0),
  },
})

/** From which primaries a piece of a list's change counts on one network. */
export const ListMarkEntity = defineEntity({
  name: "ListMark",
  tableName: "list_marks",
  properties: {
    network: p.text().primary(),
    seq: p.bigint("number").primary(),
    addsFrom: p.bigint("number").fieldName("adds_from"),
    removesFrom: p.bigint("number").fieldName("removes_from"),
    since: p.bigint("number").nullable(),
    isOpen: p.integer().fieldName("is_open"),
    isBackdated: p.integer().fieldName("is_backdated").default(0),
    changedAt: p.bigint("number").fieldName("changed_at").nullable(),
    minHead: p.bigint("number").fieldName("min_head").nullable(),
    maxHead: p.bigint("number").fieldName("max_head").nullable(),
  },
})
