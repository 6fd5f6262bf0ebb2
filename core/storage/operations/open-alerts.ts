/* The alerts that are firing, read from the states of their gates, which outlast the feed. Backfills open none. */
import { Struct } from "effect"
import type { Acknowledgement } from "../../model/acknowledgement.ts"
import type { Cursor } from "../../model/cursor.ts"
import { columnsOf, computed, cursorIn, rowOf } from "../columns.ts"
import { AlertStateEntity } from "../entities/alerts.ts"
import { alertIdOf } from "../migrations/0014-searches.ts"
import { escalationOf } from "../migrations/0026-seed-bases.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { among, FENCE, indexedBy, ROW_ID, type Sql, sql, unindexed } from "../sql.ts"
import { announcementOf, type Firing } from "../../rules/gates/alert-state.ts"

export interface AlertFilter {
  readonly network?: string
  readonly monitor?: string
}

/** An open alert's place in the order of pages. */
export type AlertPlace = readonly [network: string, primary: number, secondary: number, series: number, key: string]

export interface OpenAlert extends Pick<Firing, "alert" | "event" | "time"> {
  /** The id of the alert's escalation, or else of its firing match. */
  readonly id: string
  readonly place: AlertPlace
  readonly network: string
  readonly monitor: string
  readonly cursor: Cursor
  /** The acknowledgement that the alert's state holds. It counts only once the firing match is pruned. */
  readonly acknowledgement: Acknowledgement | null
}

export interface OpenAlertOperations {
  /** A page of open alerts, ordered by network and then by cursor. */
  readonly openAlerts: (filter: AlertFilter, after: AlertPlace | null, limit: number) => Read<ReadonlyArray<OpenAlert>>
  /** The first open alerts of a monitor that its gate has made critical. */
  readonly criticalAlerts: (monitor: string, limit: number) => Read<ReadonlyArray<OpenAlert>>
  readonly openAlertCount: (filter: AlertFilter) => Read<number>
  /** How many alerts are open, for each monitor that has any. */
  readonly firingMonitors: () => Read<ReadonlyMap<string, number>>
  /** Finds an open alert by its id, or by that of its escalation. */
  readonly openAlert: (id: string) => Read<OpenAlert | null>
  /**
   * Acknowledges an open alert whose `match` is pruned, by storing that in the alert's state. Returns 1 if it did, and
   * otherwise 0.
   */
  readonly acknowledgeAlert: (alert: string, match: string, acknowledgement: Acknowledgement) => Read<number>
}

const PLACE = "s.network, s.primary_pos, s.secondary_pos, s.series, s.gate_key"
const ALERT_ID: Sql = { sqlite: alertIdOf("sqlite", "s.firing"), postgres: alertIdOf("postgres", "s.firing") }
const ESCALATION: Sql = { sqlite: escalationOf("sqlite", "s.firing"), postgres: escalationOf("postgres", "s.firing") }
/** The JSON of a state before its event. It holds the alert, but none of the event's fields, which can have any name. */
const BEFORE_EVENT = sql`substr(s.firing, 1, ${{ sqlite: "instr", postgres: "strpos" }}(s.firing, '"event":'))`
const IS_LIVE = "coalesce(a.end_reason, '') <> 'backfill_ended'"
const monitorOf = (state: string) =>
  `(SELECT a.monitor FROM alert_series a WHERE a.network = ${state}.network AND a.series = ${state}.series AND ${IS_LIVE})`
const MONITOR = monitorOf("s")

/** The firing states `s` that pass a condition. `$1` and `$2` are the first and the last network. */
const firing = (where: string) =>
  sql`FROM alert_states s ${indexedBy("alert_states_open")}
    WHERE s.status = 'firing' AND s.expires IS NULL AND ${where} AND s.network <= $2`

/** The firing states `s` of the series `a` that pass a condition. */
const firingIn = (index: string, where: Sql): Sql => {
  const isOfSeries = "s.network = a.network AND s.series = a.series AND s.status = 'firing'"
  return {
    sqlite: `FROM alert_series a INDEXED BY ${index} CROSS JOIN alert_states s INDEXED BY alert_states_firing
      WHERE ${where.sqlite} AND ${isOfSeries}`,
    postgres: `FROM (SELECT * FROM alert_series a WHERE ${where.postgres} OFFSET 0) a CROSS JOIN LATERAL (
      SELECT ${PLACE}, s.firing, s.acknowledgement FROM alert_states s WHERE s.network = a.network AND s.status = 'firing'
      AND s.series BETWEEN a.series AND a.series ORDER BY s.series, s.primary_pos OFFSET 0) s WHERE true`,
  }
}

const OF_MONITOR = firingIn(
  "alert_series_monitor",
  sql`a.monitor = $3 AND ${unindexed("a.network")} BETWEEN $1 AND $2 AND ${IS_LIVE}`,
)

const OF_BACKFILLS = firingIn(
  "alert_series_backfill",
  sql`a.end_reason = 'backfill_ended' AND a.network BETWEEN $1 AND $2`,
)

const s = columnsOf(AlertStateEntity, "s")

const alertOf = (monitor: string) =>
  rowOf({
    ...Struct.pick(s, ["network", "series", "gateKey", "acknowledgement"]),
    cursor: cursorIn(s),
    monitor: computed<string>(monitor),
    json: s.firing.narrow<string>(),
  }).map(({ series, gateKey, json, acknowledgement, ...row }): OpenAlert => {
    const { event, time, ...firing }: Firing = JSON.parse(json)
    return {
      place: [row.network, row.cursor.primary, row.cursor.secondary, series, gateKey],
      ...row,
      ...announcementOf(firing),
      event,
      time,
      acknowledgement: acknowledgement === null ? null : JSON.parse(acknowledgement),
    }
  })

const ALERT = alertOf(MONITOR)
const ALERT_OF_SERIES = alertOf("a.monitor")

export const openAlertSql = {
  openAlerts: sql`SELECT ${ALERT} ${firing(`(${PLACE}) > ($1, $3, $4, $5, $6)`)}
    AND ${MONITOR} IS NOT NULL ORDER BY ${PLACE} LIMIT $7`,
  openAlertsOf: sql`SELECT ${ALERT_OF_SERIES} ${OF_MONITOR} AND (${PLACE}) > ($1, $4, $5, $6, $7)
    ORDER BY ${PLACE} LIMIT $8`,
  criticalAlerts: sql`SELECT ${ALERT_OF_SERIES} ${OF_MONITOR} AND ${BEFORE_EVENT} LIKE '%"severity":"critical"%'
    ORDER BY ${PLACE} LIMIT $4`,
  openAlertCount: sql`SELECT (SELECT count(*) FROM (SELECT 1 ${firing("s.network >= $1")} ${FENCE}) f)
    - (SELECT count(*) ${OF_BACKFILLS})`,
  openAlertCountOf: sql`SELECT count(*) ${OF_MONITOR}`,
  firingMonitors: sql`SELECT ${monitorOf("g")}, g.alerts FROM (SELECT network, series, count(*) AS alerts
    FROM (SELECT s.network, s.series ${firing("s.network >= $1")} ${FENCE}) f GROUP BY network, series) g`,
  openAlert: sql`SELECT ${ALERT} FROM alert_states s ${indexedBy("alert_states_id")}
    WHERE s.firing IS NOT NULL AND s.expires IS NULL AND ${ALERT_ID} = substr($1, 1, 7) AND ${MONITOR} IS NOT NULL`,
  // With `expires IS NULL`, PostgreSQL may scan the index of all open alerts instead.
  escalatedAlert: sql`SELECT ${ALERT} FROM alert_states s ${indexedBy("alert_states_escalation")}
    WHERE s.firing LIKE '%"escalatedAs":%' AND coalesce(s.expires, -1) = -1 AND ${ESCALATION} = substr($1, 1, 7) AND ${MONITOR} IS NOT NULL`,
  acknowledgeAlert: sql`UPDATE alert_states SET acknowledgement = $6 WHERE acknowledgement IS NULL
    AND ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM alert_states WHERE network = $1 AND series = $4 AND gate_key = $5
      AND primary_pos = $2 AND secondary_pos BETWEEN $3 AND $3 ORDER BY secondary_pos LIMIT 1`)}`,
}

function* findAlert(id: string): Queries<OpenAlert | null> {
  const found = (yield* ALERT.all(openAlertSql.openAlert, id)).find(({ alert }) => alert.id === id)
  return found ?? (yield* ALERT.all(openAlertSql.escalatedAlert, id)).find((open) => open.id === id) ?? null
}

/**
 * Acknowledges an open alert in its state, and returns 1 if it did. The acknowledgement of a warning does not count for
 * its escalation.
 * @param acknowledgement as JSON
 */
export function* acknowledgeAlert(alert: string, match: string, acknowledgement: string): Queries<number> {
  // The statement misses a row that a commit rewrites at that moment.
  for (let attempt = 0; attempt < 10; attempt++) {
    const open = yield* findAlert(alert)
    if (open?.id !== match || open.acknowledgement !== null) break
    if ((yield* run(openAlertSql.acknowledgeAlert, ...open.place, acknowledgement)) > 0) return 1
  }
  return 0
}

/** Every network's id is between these. */
const ALL_NETWORKS = ["", "\u{10ffff}"] as const

const networksOf = ({ network }: AlertFilter) => (network === undefined ? ALL_NETWORKS : ([network, network] as const))

function* page(filter: AlertFilter, after: AlertPlace | null, limit: number): Queries<ReadonlyArray<OpenAlert>> {
  const [first, last] = networksOf(filter)
  const [network, primary, secondary, series, key] =
    after !== null && after[0] >= first ? after : [first, Number.MIN_SAFE_INTEGER, 0, 0, ""]
  const rest = [primary, secondary, series, key, limit]
  return filter.monitor === undefined
    ? yield* ALERT.all(openAlertSql.openAlerts, network, last, ...rest)
    : yield* ALERT_OF_SERIES.all(openAlertSql.openAlertsOf, network, last, filter.monitor, ...rest)
}

export const openAlertOperations = ({ read }: Database): OpenAlertOperations => ({
  openAlerts: (filter, after, limit) => read("openAlerts", () => page(filter, after, limit)),

  criticalAlerts: (monitor, limit) =>
    read("criticalAlerts", () => ALERT_OF_SERIES.all(openAlertSql.criticalAlerts, ...ALL_NETWORKS, monitor, limit)),

  openAlertCount: (filter) =>
    read("openAlertCount", function* () {
      const [row] =
        filter.monitor === undefined
          ? yield* all<[number]>(openAlertSql.openAlertCount, ...networksOf(filter))
          : yield* all<[number]>(openAlertSql.openAlertCountOf, ...networksOf(filter), filter.monitor)
      return row![0]
    }),

  firingMonitors: () =>
    read("firingMonitors", function* () {
      const counts = new Map<string, number>()
      for (const [monitor, count] of yield* all<[string | null, number]>(openAlertSql.firingMonitors, ...ALL_NETWORKS))
        if (monitor !== null) counts.set(monitor, (counts.get(monitor) ?? 0) + count)
      return counts
    }),

  openAlert: (id) => read("openAlert", () => findAlert(id)),

  // It changes one row in one statement, so it needs no transaction and cannot deadlock.
  acknowledgeAlert: (alert, match, acknowledgement) =>
    read("acknowledgeAlert", () => acknowledgeAlert(alert, match, JSON.stringify(acknowledgement))),
})
