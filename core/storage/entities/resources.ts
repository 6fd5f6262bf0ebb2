import { defineEntity, p } from "@mikro-orm/core"

/** A network resource; `definition` is its JSON. */
export const NetworkEntity = defineEntity({
  name: "Network",
  tableName: "networks",
  properties: { id: p.text().primary(), definition: p.text(), revision: p.text() },
})

/**
 * A monitor resource. `effective…` is where its current `matchRevision` began; null before its first batch.
 * `missed…` are the blocks that were read before it was added (see `missed-blocks.ts`).
 */
export const MonitorEntity = defineEntity({
  name: "Monitor",
  tableName: "monitors",
  properties: {
    id: p.text().primary(),
    network: p.text(),
    definition: p.text(),
    revision: p.text(),
    matchRevision: p.text().fieldName("match_revision"),
    effectivePrimary: p.bigint("number").fieldName("effective_primary").nullable(),
    effectiveSecondary: p.bigint("number").fieldName("effective_secondary").nullable(),
    skipped: p.text().nullable(),
    missedFrom: p.bigint("number").fieldName("missed_from").nullable(),
    missedTo: p.bigint("number").fieldName("missed_to").nullable(),
    firstMissedTo: p.bigint("number").fieldName("first_missed_to").nullable(),
  },
})

/** A sink resource. `definition` is its JSON, and `paused` is the reason for a pause. */
export const SinkEntity = defineEntity({
  name: "Sink",
  tableName: "sinks",
  properties: { id: p.text().primary(), definition: p.text(), revision: p.text(), paused: p.text().nullable() },
})

export const RouteEntity = defineEntity({
  name: "Route",
  tableName: "routes",
  properties: { id: p.text().primary(), definition: p.text(), revision: p.text() },
})

export const SilenceEntity = defineEntity({
  name: "Silence",
  tableName: "silences",
  properties: { id: p.text().primary(), definition: p.text(), revision: p.text() },
})

/** A watch resource. `canonical` is a JSON array with the canonical form of each of its addresses. */
export const WatchEntity = defineEntity({
  name: "Watch",
  tableName: "watches",
  properties: { id: p.text().primary(), definition: p.text(), revision: p.text(), canonical: p.text() },
})

/** What was derived for one watched address, as JSON. `id` is its `addressKey`. */
export const DerivationEntity = defineEntity({
  name: "Derivation",
  tableName: "derivations",
  properties: { id: p.text().primary(), derivation: p.text() },
})

/** The seed file that was last applied to a resource; stays when the resource is deleted. */
export const SeedEntity = defineEntity({
  name: "Seed",
  tableName: "seeds",
  properties: {
    kind: p.text().primary(),
    id: p.text().primary(),
    path: p.text(),
    hash: p.text(),
    base: p.text().nullable(),
  },
})

/** A former revision of a monitor. It ended at `until…`, and `neededBy` is a match that it made. */
export const MonitorRevisionEntity = defineEntity({
  name: "MonitorRevision",
  tableName: "monitor_revisions",
  properties: {
    network: p.text().primary(),
    monitor: p.text().primary(),
    number: p.bigint("number").primary(),
    revision: p.text(),
    matchRevision: p.text().fieldName("match_revision"),
    severity: p.text(),
    untilPk: p.bigint("number").fieldName("until_pk"),
    untilPrimary: p.bigint("number").fieldName("until_primary"),
    neededBy: p.bigint("number").fieldName("needed_by").nullable(),
    definition: p.text(),
  },
})
