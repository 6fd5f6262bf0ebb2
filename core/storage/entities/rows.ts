import { defineEntity, p } from "@mikro-orm/core"

/** A network's progress, ownership and feed position. It outlives the network, so that positions never restart. */
export const PipelineEntity = defineEntity({
  name: "Pipeline",
  tableName: "pipelines",
  properties: {
    network: p.text().primary(),
    epoch: p.bigint("number"),
    leaseUntil: p.bigint("number").fieldName("lease_until").default(0),
    leaseOwner: p.text().fieldName("lease_owner").nullable(),
    committedPrimary: p.bigint("number").fieldName("minted_primary").nullable(),
    committedSecondary: p.bigint("number").fieldName("minted_secondary").nullable(),
    checkpointPrimary: p.bigint("number").fieldName("checkpoint_primary").nullable(),
    checkpointSecondary: p.bigint("number").fieldName("checkpoint_secondary").nullable(),
    checkpointAt: p.bigint("number").fieldName("checkpoint_at").default(0),
    feedPosition: p.bigint("number").fieldName("feed_position").default(0),
    startPrimary: p.bigint("number").fieldName("start_primary").nullable(),
    startSecondary: p.bigint("number").fieldName("start_secondary").nullable(),
    highPrimary: p.bigint("number").fieldName("high_primary").nullable(),
    sweptPrimary: p.bigint("number").fieldName("swept_primary").nullable(),
    prunedPrimary: p.bigint("number").fieldName("pruned_primary").nullable(),
    paused: p.integer().default(0),
    invalidations: p.bigint("number").default(0),
    deleted: p.integer().default(0),
    caughtUp: p.integer().fieldName("caught_up").default(0),
    isHeld: p.integer().fieldName("is_held").default(0),
    resumedHead: p.bigint("number").fieldName("resumed_head").nullable(),
    keepsReading: p.integer().fieldName("keeps_reading").default(0),
    setsAsideFrom: p.bigint("number").fieldName("sets_aside_from").default(0),
    confirmedHead: p.bigint("number").fieldName("confirmed_head").nullable(),
  },
})

/**
 * One life of a match. `position` is null when the match is not in the feed. `kept…` is the cursor of the newest member
 * of its emission.
 */
export const MatchEntity = defineEntity({
  name: "Match",
  tableName: "matches",
  properties: {
    pk: p.bigint("number").primary().autoincrement(false),
    id: p.text(),
    life: p.bigint("number"),
    network: p.text(),
    monitor: p.text(),
    revision: p.text(),
    primaryPos: p.bigint("number").fieldName("primary_pos"),
    secondaryPos: p.bigint("number").fieldName("secondary_pos"),
    eventTime: p.bigint("number").fieldName("event_time").nullable(),
    position: p.bigint("number").nullable(),
    late: p.integer(),
    ended: p.integer(),
    endedPosition: p.bigint("number").fieldName("ended_position").nullable(),
    emission: p.text().nullable(),
    keptPrimary: p.bigint("number").fieldName("kept_primary").nullable(),
    keptSecondary: p.bigint("number").fieldName("kept_secondary").nullable(),
    payload: p.text(),
    acknowledgement: p.text().nullable(),
  },
})

/** A critical match that left the feed at `position` before anybody had acknowledged it. */
export const SparedMatchEntity = defineEntity({
  name: "SparedMatch",
  tableName: "spared_matches",
  properties: {
    matchPk: p.bigint("number").fieldName("match_pk").primary().autoincrement(false),
    network: p.text(),
    monitor: p.text(),
    position: p.bigint("number"),
  },
})

/** A delivery of a match or retraction to one sink. It is undelivered while `settled_at` is null. */
export const DeliveryEntity = defineEntity({
  name: "Delivery",
  tableName: "deliveries",
  properties: {
    seq: p.bigint("number").primary().autoincrement(false),
    network: p.text(),
    sink: p.text(),
    matchPk: p.bigint("number").fieldName("match_pk"),
    kind: p.text(),
    primaryPos: p.bigint("number").fieldName("primary_pos"),
    secondaryPos: p.bigint("number").fieldName("secondary_pos"),
    state: p.text(),
    attempts: p.bigint("number"),
    slot: p.integer(),
    due: p.bigint("number").nullable(),
    digest: p.text().nullable(),
    createdAt: p.bigint("number").fieldName("created_at"),
    settledAt: p.bigint("number").fieldName("settled_at").nullable(),
    died: p.bigint("number").nullable(),
    deadMonitor: p.text().fieldName("dead_monitor").nullable(),
    deadKind: p.text().fieldName("dead_kind").nullable(),
    reason: p.text().nullable(),
    cause: p.text().nullable(),
    autoReplay: p.integer().fieldName("auto_replay").nullable(),
  },
})

/** A hit of a gated monitor: held, or consumed by an emission; for `max_once`, the hits that opened a window. */
export const GateHitEntity = defineEntity({
  name: "GateHit",
  tableName: "gate_hits",
  properties: {
    pk: p.bigint("number").primary().autoincrement(false),
    network: p.text(),
    monitor: p.text(),
    revision: p.text(),
    gateKey: p.text().fieldName("gate_key"),
    id: p.text(),
    primaryPos: p.bigint("number").fieldName("primary_pos"),
    secondaryPos: p.bigint("number").fieldName("secondary_pos"),
    eventTime: p.bigint("number").fieldName("event_time"),
    windowMs: p.bigint("number").fieldName("window_ms"),
    consumed: p.integer(),
    amount: p.text().nullable(),
    distinctValue: p.text().fieldName("distinct_value").nullable(),
    keptPrimary: p.bigint("number").fieldName("kept_primary"),
    keptSecondary: p.bigint("number").fieldName("kept_secondary"),
    payload: p.text(),
  },
})

/** The number of dead letters, maintained by triggers. */
export const DeadLetterCountEntity = defineEntity({
  name: "DeadLetterCount",
  tableName: "dead_letter_counts",
  properties: {
    network: p.text().primary(),
    sink: p.text().primary(),
    monitor: p.text().primary(),
    kind: p.text().primary(),
    letters: p.bigint("number"),
  },
})

/** A network's pending invalidation. There is at most one. */
export const InvalidationEntity = defineEntity({
  name: "Invalidation",
  tableName: "invalidations",
  properties: {
    network: p.text().primary(),
    fromPrimary: p.bigint("number").fieldName("from_primary"),
    fromSecondary: p.bigint("number").fieldName("from_secondary"),
    cause: p.text(),
    retracted: p.integer().default(0),
  },
})

/** The hash of a primary, which a source verifies when it resumes. */
export const AnchorEntity = defineEntity({
  name: "Anchor",
  tableName: "anchors",
  properties: {
    network: p.text().primary(),
    primaryPos: p.bigint("number").fieldName("primary_pos").primary(),
    hash: p.text(),
  },
})

/** A value that a source needs after a restart, with the cursor where it was found. */
export const SourceRecordEntity = defineEntity({
  name: "SourceRecord",
  tableName: "source_records",
  properties: {
    network: p.text().primary(),
    key: p.text().fieldName("record_key").primary(),
    value: p.text().primary(),
    primaryPos: p.bigint("number").fieldName("primary_pos"),
    secondaryPos: p.bigint("number").fieldName("secondary_pos"),
  },
})

/** The newest feed position of a monitor and kind that is no longer kept. */
export const FeedTrimEntity = defineEntity({
  name: "FeedTrim",
  tableName: "feed_trims",
  properties: {
    network: p.text().primary(),
    monitor: p.text().primary(),
    kind: p.text().primary(),
    position: p.bigint("number"),
  },
})

/**
 * Counters. `match`, `delivery`, `died` and `hit` hold the last number used, and numbers are never reused. `resources`
 * holds the version of all resources.
 */
export const CounterEntity = defineEntity({
  name: "Counter",
  tableName: "counters",
  properties: { name: p.text().primary(), value: p.bigint("number") },
})
