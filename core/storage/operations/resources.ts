import { type Effect, Struct } from "effect"
import { columnsOf, rowOf } from "../columns.ts"
import { MonitorEntity } from "../entities/resources.ts"
import type { StaleResources, StorageError } from "../error.ts"
import { matchType, OUTBOX_SINK } from "../events.ts"
import { all, type Database, type Queries, type Read } from "../queries.ts"
import { amongJson, equalities, type Sql, sql } from "../sql.ts"
import type {
  MonitorProgress,
  ResourceChanges,
  ResourceUpdate,
  SeedRecord,
  StampedVersion,
  StoredResources,
} from "../stored.ts"
import { deadLetterCountSql } from "./dead-letters.ts"
import { UNDELIVERED } from "./deliveries.ts"
import { SINK_OF_RECIPIENT, UNCONFIRMED_MATCHES } from "./unconfirmed.ts"

export interface ResourceOperations {
  readonly resources: Read<StoredResources>
  /** Reads only what changed after a version. It reads everything if that is unknown, or without a version. */
  readonly resourcesSince: (known: StampedVersion | null) => Read<ResourceUpdate>
  /** The stamp of a version of the resources. Null if the version is not among the logged ones. */
  readonly resourcesStamp: (version: number) => Read<string | null>
  /** The current version of the stored resources. */
  readonly resourcesVersion: Read<number>
  /** The ids of all stored networks. */
  readonly networkIds: () => Read<ReadonlyArray<string>>
  /**
   * The progress of the monitors of one or more networks. It is much cheaper than `resources`, because it decodes no
   * definitions.
   */
  readonly monitorProgress: (networks: ReadonlyArray<string>) => Read<ReadonlyArray<MonitorProgress>>
  /** A page of the progress of these networks' monitors, ordered by the monitor's id. It decodes no definitions. */
  readonly monitorProgressPage: (
    networks: ReadonlyArray<string>,
    page: { readonly after: string; readonly limit: number },
  ) => Read<ReadonlyArray<MonitorProgress>>
  /** Applies changes of resources in one transaction, and returns the new version. */
  readonly change: (changes: ResourceChanges) => Effect.Effect<number, StorageError | StaleResources>
  readonly seeds: Read<ReadonlyArray<SeedRecord>>
  /** Counts what a deletion would drop: undelivered and unconfirmed rows, dead letters and unfinished deliveries to actions. */
  readonly countBacklog: (by: {
    readonly network?: string
    readonly monitor?: string
    readonly sink?: string
  }) => Read<{
    readonly undelivered: number
    readonly unconfirmed: number
    readonly dead: number
    readonly actions: number
  }>
}

/** The counter that holds the version of all resources. */
export const RESOURCES = "resources"

/** How many versions the log of changes keeps. */
export const LOGGED_VERSIONS = 1_000

interface ProgressRow {
  readonly matchRevision: string
  readonly effectivePrimary?: number | null | undefined
  readonly effectiveSecondary?: number | null | undefined
  readonly skipped?: string | null | undefined
}

export const progressOf = (row: ProgressRow): Omit<MonitorProgress, "id"> => ({
  matchRevision: row.matchRevision,
  effectiveFrom:
    row.effectivePrimary == null || row.effectiveSecondary == null
      ? null
      : { primary: row.effectivePrimary, secondary: row.effectiveSecondary },
  ...(row.skipped == null ? {} : { skipped: JSON.parse(row.skipped) }),
})

const PROGRESS = rowOf(
  Struct.pick(columnsOf(MonitorEntity), ["id", "matchRevision", "effectivePrimary", "effectiveSecondary", "skipped"]),
).map((row): MonitorProgress => ({ id: row.id, ...progressOf(row) }))

const OF_NETWORKS = sql`SELECT ${PROGRESS} FROM monitors WHERE network ${amongJson("$1")}`

export const resourceSql = {
  resourcesVersion: sql`SELECT value FROM counters WHERE name = '${RESOURCES}'`,
  resourcesStamp: sql`SELECT stamp FROM resource_changes WHERE slot = $1 AND version = $2`,
  networkIds: sql`SELECT id FROM networks ORDER BY id`,
  monitorProgress: OF_NETWORKS,
  monitorProgressPage: sql`${OF_NETWORKS} AND id > $2 ORDER BY id LIMIT $3`,
}

/** Counts the undelivered or the unconfirmed rows. Optional parameters, in order: network, sink, monitor. */
export const undeliveredCountSql = (
  by: { readonly network: boolean; readonly sink: boolean; readonly monitor: boolean },
  state: "undelivered" | "unconfirmed" = "undelivered",
): Sql => {
  const [rows, sink] = state === "undelivered" ? [UNDELIVERED, "d.sink"] : [UNCONFIRMED_MATCHES, SINK_OF_RECIPIENT]
  const filter = equalities(1, { "p.network": by.network, [sink]: by.sink, "m.monitor": by.monitor })
  return sql`SELECT coalesce(sum((SELECT count(*) FROM ${rows} AND d.network = p.network ${filter})), 0)
    FROM pipelines p ${by.network ? "WHERE p.network = $1" : ""}`
}

/**
 * Counts unfinished deliveries of matches to actions. Failed ones count only for a whole network, whose deletion removes
 * them for good. Optional parameters, in order: network, event type.
 */
export const openActionsSql = (by: { readonly network: boolean; readonly type: boolean }): Sql => {
  const isOpen = `state IN ('waiting', 'running', 'parked'${by.network && !by.type ? ", 'failed'" : ""})`
  const filter = `e.network IS NOT NULL ${equalities(1, { "e.network": by.network, "e.type": by.type })}`
  return {
    sqlite: `SELECT count(*) FROM blockwatcher_action_deliveries d INDEXED BY blockwatcher_action_deliveries_due
      CROSS JOIN blockwatcher_events e ON e.seq = d.event_seq WHERE d.${isOpen} AND ${filter}`,
    postgres: `SELECT count(*) FROM (SELECT event_seq FROM blockwatcher_action_deliveries WHERE ${isOpen} OFFSET 0) d
      CROSS JOIN LATERAL (SELECT network, type FROM blockwatcher_events WHERE seq = d.event_seq OFFSET 0) e
      WHERE ${filter}`,
  }
}

/** Reads one number, with those parameters that are defined. */
function* readNumber(statement: Sql, ...values: ReadonlyArray<string | undefined>): Queries<number> {
  const [row] = yield* all<[number]>(statement, ...values.filter((value) => value !== undefined))
  return row![0]
}

/** The operations on resources that go through MikroORM. */
export type OrmOperation = "resources" | "resourcesSince" | "seeds" | "change"

export const resourceOperations = ({ read }: Database): Omit<ResourceOperations, OrmOperation> => ({
  resourcesVersion: read("resourcesVersion", () => readNumber(resourceSql.resourcesVersion)),

  resourcesStamp: (version) =>
    read("resourcesStamp", function* () {
      const [row] = yield* all<[string]>(resourceSql.resourcesStamp, version % LOGGED_VERSIONS, version)
      return row?.[0] ?? null
    }),

  networkIds: () =>
    read("networkIds", function* () {
      return (yield* all<[string]>(resourceSql.networkIds)).flat()
    }),

  monitorProgress: (networks) =>
    read("monitorProgress", () => PROGRESS.all(resourceSql.monitorProgress, JSON.stringify(networks))),

  monitorProgressPage: (networks, { after, limit }) =>
    read("monitorProgressPage", () =>
      PROGRESS.all(resourceSql.monitorProgressPage, JSON.stringify(networks), after, limit),
    ),

  countBacklog: ({ network, sink, monitor }) =>
    read("debts", function* () {
      const by = { network: network !== undefined, sink: sink !== undefined, monitor: monitor !== undefined }
      const undelivered = yield* readNumber(undeliveredCountSql(by), network, sink, monitor)
      const unconfirmed = yield* readNumber(undeliveredCountSql(by, "unconfirmed"), network, sink, monitor)
      const dead = yield* readNumber(deadLetterCountSql(by), network, sink, monitor)
      if (by.sink && sink !== OUTBOX_SINK) return { undelivered, unconfirmed, dead, actions: 0 }
      const type = monitor === undefined ? undefined : matchType(monitor)
      const actions = yield* readNumber(openActionsSql({ network: by.network, type: by.monitor }), network, type)
      return { undelivered, unconfirmed, dead, actions }
    }),
})
