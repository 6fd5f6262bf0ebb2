import { defineEntity, p } from "@mikro-orm/core"

/** How a sink's attempts on one network ended, and the last count of its backlog. */
export const SinkActivityEntity = defineEntity({
  name: "SinkActivity",
  tableName: "sink_activity",
  properties: {
    network: p.text().primary(),
    sink: p.text().primary(),
    deliveredAt: p.bigint("number").fieldName("delivered_at").nullable(),
    failedAt: p.bigint("number").fieldName("failed_at").nullable(),
    failure: p.text().nullable(),
    failing: p.integer().nullable(),
    counted: p.bigint("number").nullable(),
    countedSeq: p.bigint("number").fieldName("counted_seq").nullable(),
  },
})

/** What a monitor has seen since what it matches was last changed. */
export const MonitorActivityEntity = defineEntity({
  name: "MonitorActivity",
  tableName: "monitor_activity",
  properties: {
    network: p.text().primary(),
    monitor: p.text().primary(),
    events: p.bigint("number"),
    hits: p.bigint("number"),
    matches: p.bigint("number"),
    eventAt: p.bigint("number").fieldName("event_at").nullable(),
    matchAt: p.bigint("number").fieldName("match_at").nullable(),
    sample: p.text().nullable(),
  },
})

/** The number of a monitor's matches in one period. */
export const MatchCountEntity = defineEntity({
  name: "MatchCount",
  tableName: "match_counts",
  properties: {
    network: p.text().primary(),
    monitor: p.text().primary(),
    periodMs: p.bigint("number").fieldName("period_ms").primary(),
    start: p.bigint("number").primary(),
    matches: p.bigint("number"),
    keptUntil: p.bigint("number").fieldName("kept_until"),
  },
})

/** The number of dead letters whose reasons start alike, maintained by triggers. */
export const DeadLetterGroupEntity = defineEntity({
  name: "DeadLetterGroup",
  tableName: "dead_letter_groups",
  properties: {
    monitor: p.text().primary(),
    sink: p.text().primary(),
    summary: p.text().primary(),
    network: p.text().primary(),
    kind: p.text().primary(),
    letters: p.bigint("number"),
  },
})

/** A part of the history of the numbers in a monitor's samples. */
export const MonitorValuesEntity = defineEntity({
  name: "MonitorValues",
  tableName: "monitor_values",
  properties: {
    network: p.text().primary(),
    monitor: p.text().primary(),
    weight: p.bigint("number").primary(),
    revision: p.text(),
    toPrimary: p.bigint("number").fieldName("to_primary"),
    history: p.text(),
  },
})
