/** The tables whose rows belong to the network in their `network` column. */
export const NETWORK_TABLES = [
  "pipelines",
  "anchors",
  "source_records",
  "source_answers",
  "list_marks",
  "invalidations",
  "feed_trims",
  "gate_hits",
  "alert_series",
  "alert_states",
  "alert_reminders",
  "matches",
  "spared_matches",
  "deliveries",
  "receipts",
  "open_incidents",
  "rereads",
  "pruned_ranges",
  "pruned_matches",
  "sink_activity",
  "monitor_activity",
  "monitor_values",
  "monitor_revisions",
  "match_counts",
  "set_aside_payments",
  "ended_definitions",
  "blockwatcher_events",
]

export const RESOURCE_TABLES = ["networks", "monitors", "sinks", "routes", "silences", "watches"]

/** The tables that record what actions have done, and which actions the processes have. */
export const ACTION_RECORD_TABLES = [
  "blockwatcher_handled_deliveries",
  "blockwatcher_provider_calls",
  "blockwatcher_runs",
  "blockwatcher_applied_matches",
  "blockwatcher_known_actions",
  "blockwatcher_retracted_payments",
]

export const AUDIT_TABLE = "blockwatcher_audit"

export const FAULT_ALERTS_TABLE = "blockwatcher_fault_alerts"

/** The tables of the hold, and of what shows that a database is a copy. */
export const HOLD_TABLES = ["blockwatcher_holds", "blockwatcher_signs_of_life", "blockwatcher_table_ids"]

/** The tables whose rows are copied between databases. */
export const TABLES = [
  ...NETWORK_TABLES,
  ...RESOURCE_TABLES,
  ...ACTION_RECORD_TABLES,
  "blockwatcher_action_deliveries",
  AUDIT_TABLE,
  FAULT_ALERTS_TABLE,
  ...HOLD_TABLES,
  "open_streams",
  "deleted_feeds",
  "derivations",
  "list_entries",
  "seeds",
  "resource_changes",
  "counters",
]

/** The tables that count dead letters. They are not copied, because triggers fill them while `deliveries` is. */
export const COUNTS_TABLES = ["dead_letter_counts", "dead_letter_groups"]

export const MIGRATIONS_TABLE = "mikro_orm_migrations"

/** The prefix of the tables in which PostgreSQL keeps the rows from before the last upgrade. */
export const BEFORE_UPGRADE = "before_upgrade_"

export const CLUSTER_PREFIX = "blockwatcher_cluster"

/**
 * The tables that effect/cluster creates when the first server joins. They only list running servers, so they are not
 * copied.
 */
export const CLUSTER_TABLES = ["runners", "locks", "runner_migrations"].map((name) => `${CLUSTER_PREFIX}_${name}`)

/**
 * The names of the counters that number rows. SQLite keeps them in `counters`, and PostgreSQL in the sequences
 * `numbers_<name>`.
 */
export const COUNTERS = ["match", "delivery", "died", "hit"]

/** The tables with a key that the database generates. */
export const GENERATED_KEYS = [
  { table: "blockwatcher_events", key: "seq" },
  { table: "blockwatcher_action_deliveries", key: "pk" },
  { table: AUDIT_TABLE, key: "seq" },
]

export const counterSequence = (name: string): string => `'numbers_${name}'`

export const keySequence = ({ table, key }: (typeof GENERATED_KEYS)[number]): string =>
  `pg_get_serial_sequence('${table}', '${key}')`

/** PostgreSQL's sequences for the counters and the generated keys, as SQL expressions. */
export const SEQUENCES = [...COUNTERS.map(counterSequence), ...GENERATED_KEYS.map(keySequence)]

/** Whether a table belongs to an embedding program. */
export const isForeign = (table: string): boolean =>
  ![...TABLES, ...CLUSTER_TABLES, ...COUNTS_TABLES, MIGRATIONS_TABLE].includes(table) &&
  !table.startsWith(BEFORE_UPGRADE)

/** A query that has a row if a database with these tables is ours, and holds a resource. */
export const anyDefinition = (tables: ReadonlyArray<string>): string => {
  const ofResources = ["networks", "sinks", "routes", "silences", "watches", "list_entries", "seeds"]
  const own = tables.includes("feed_trims") ? ofResources.filter((table) => tables.includes(table)) : []
  return `SELECT 1 WHERE ${["false", ...own.map((table) => `EXISTS (SELECT 1 FROM ${table})`)].join(" OR ")}`
}
