/* The alerts that are open at receivers. Unlike receipts, they outlast their sink and their network. */
import { columnsOf, computed, rowOf } from "../columns.ts"
import { OpenIncidentEntity } from "../entities/alerts.ts"
import { all, type Database, type Queries, type Read, run } from "../queries.ts"
import { listedRows, sql } from "../sql.ts"

/** Where one network has opened incidents. */
export interface IncidentPlace {
  /** The network's id. It is empty for the alerts about faults. */
  readonly network: string
  readonly sink: string
  /** One of `SinkRuntime.receivers`. */
  readonly receiver: string
}

export interface Incident {
  readonly alertId: string
  readonly monitor: string
}

export interface IncidentOperations {
  readonly incidentPlaces: () => Read<ReadonlyArray<IncidentPlace & { readonly count: number }>>
  readonly incidentsAt: (place: IncidentPlace, limit: number) => Read<ReadonlyArray<Incident>>
  /**
   * Notes an open incident. Like `forgetIncidents`, it is one statement, which needs no owner and commits by itself.
   */
  readonly addIncident: (place: IncidentPlace, incident: Incident) => Read<void>
  readonly forgetIncidents: (place: IncidentPlace) => Read<void>
}

const i = columnsOf(OpenIncidentEntity)
const PLACE = rowOf({ network: i.network, sink: i.sink, receiver: i.receiver, count: computed<number>("count(*)") })

const AT_PLACE = "open_incidents WHERE network = $1 AND sink = $2 AND receiver = $3"

export const incidentSql = {
  incidentPlaces: sql`SELECT ${PLACE} FROM open_incidents GROUP BY 1, 2, 3 ORDER BY 1, 2, 3`,
  incidentsAt: sql`SELECT alert_id, monitor FROM ${AT_PLACE} ORDER BY alert_id LIMIT $4`,
  addIncident: sql`INSERT INTO open_incidents (network, sink, receiver, alert_id, monitor) VALUES ($1, $2, $3, $4, $5)
    ON CONFLICT DO NOTHING`,
  forgetIncidents: sql`DELETE FROM ${AT_PLACE}`,
  openIncidents: sql`INSERT INTO open_incidents (network, sink, receiver, alert_id, monitor)
    SELECT $1, u.sink, u.receiver, u.alert_id, coalesce((SELECT (SELECT m.monitor FROM matches m WHERE m.pk = d.match_pk)
      FROM deliveries d WHERE d.seq = u.seq), '')
    FROM ${listedRows({ sink: "text", receiver: "text", alert_id: "text", seq: "bigint" })} WHERE true ON CONFLICT DO NOTHING`,
  closeIncidents: {
    sqlite: `DELETE FROM ${AT_PLACE} AND alert_id = $4`,
    postgres: `DELETE FROM open_incidents WHERE ctid = ANY(ARRAY(
      SELECT i.ctid FROM unnest($2::text[], $3::text[], $4::text[]) u(sink, receiver, alert_id) CROSS JOIN LATERAL (
        SELECT ctid FROM open_incidents
        WHERE network = $1 AND sink = u.sink AND receiver = u.receiver AND alert_id = u.alert_id OFFSET 0) i))`,
  },
}

/** What the delivery `seq` has told a receiver about an alert. */
export interface IncidentChange {
  readonly sink: string
  readonly receiver: string
  readonly alertId: string
  readonly seq: number
  readonly isOpen: boolean
}

/**
 * Stores which alerts are open at their receivers.
 * @param changes in the order of their deliveries
 */
export function* putIncidents(network: string, changes: ReadonlyArray<IncidentChange>): Queries<void> {
  const newest = new Map(changes.map((one) => [`${one.alertId} ${one.sink} ${one.receiver}`, one]))
  const { open, closed } = Object.groupBy(newest.values(), ({ isOpen }) => (isOpen ? "open" : "closed"))
  const keysOf = (rows: ReadonlyArray<IncidentChange>) =>
    (["sink", "receiver", "alertId"] as const).map((name) => rows.map((row) => row[name]))
  if (open)
    yield* run(
      incidentSql.openIncidents,
      network,
      ...keysOf(open),
      open.map(({ seq }) => seq),
    )
  if (closed) yield* run(incidentSql.closeIncidents, network, ...keysOf(closed))
}

export const incidentOperations = ({ read }: Database): IncidentOperations => ({
  incidentPlaces: () => read("incidentPlaces", () => PLACE.all(incidentSql.incidentPlaces)),

  incidentsAt: ({ network, sink, receiver }, limit) =>
    read("incidentsAt", function* () {
      const rows = yield* all<[string, string]>(incidentSql.incidentsAt, network, sink, receiver, limit)
      return rows.map(([alertId, monitor]) => ({ alertId, monitor }))
    }),

  addIncident: ({ network, sink, receiver }, { alertId, monitor }) =>
    read("addIncident", function* () {
      yield* run(incidentSql.addIncident, network, sink, receiver, alertId, monitor)
    }),

  forgetIncidents: ({ network, sink, receiver }) =>
    read("forgetIncidents", function* () {
      yield* run(incidentSql.forgetIncidents, network, sink, receiver)
    }),
})
