import { type Claimed, noneRuns } from "./claim.ts"
import { crashesOf } from "./crashes.ts"
import { withPayment } from "../../storage/operations/last-matches.ts"
import { retractionsOf, type Subscriber } from "./known-actions.ts"
import { type Database, numberOf, places, type Session } from "./session.ts"

/** A delivery that could be claimed. */
export interface Due extends Claimed {
  readonly due: number
  readonly awaitedKey: string | null
  /** Whether it is a match, and any payment has ever been retracted. If not, it cannot be one that returns. */
  readonly mayReturn: boolean
}

export interface DueQuery {
  readonly subscribers: ReadonlyArray<Subscriber>
  /** The most deliveries per action, besides those that await a key. */
  readonly limit: number
  /** Whether to add the first delivery that awaits each key. The caller must hold the lock for keys. */
  readonly withKeys: boolean
  /** Whether this is the runtime's store, which holds the payloads of matches. */
  readonly withMatches: boolean
  readonly now: number
}

const WAITING = {
  sqlite: "blockwatcher_action_deliveries w indexed by blockwatcher_action_deliveries_waiting",
  postgres: "blockwatcher_action_deliveries w",
}

/**
 * Joins one row by its primary key, in a fixed order. If its statistics show an empty table, PostgreSQL would repeat the
 * search for every event, and take any index that contains the key. Only the right one gives the order of a range.
 */
const lookUp = (database: Database, table: string, alias: string, key: string, value: string): string =>
  database === "postgres"
    ? `cross join lateral (select * from ${table} where ${key} between ${value} and ${value} order by ${key} limit 1) ${alias}`
    : `cross join ${table} ${alias} on ${alias}.${key} = ${value}`

/** Whether the event `t` is of a payment. One can wait, or be set aside, for longer than its monitor exists. */
const isPayment = (database: Database): string =>
  `(select 1 from (select 1) one ${lookUp(database, "matches", "p", "pk", "t.match_pk")}
    where p.payload like ${withPayment("p.network")}) = 1`

/**
 * The oldest deliveries of the action in row `q` that this process can run now. Of a monitor that the action has left, those
 * are the retractions and the payments.
 */
const oldest = (database: Database, awaited: string, withMatches: boolean): string => `
  select w.pk from ${WAITING[database]}
  where w.state = 'waiting' and w.action = q.action and w.awaited_key ${awaited} and w.due <= ?
    and (select 1 from known k ${lookUp(database, "blockwatcher_events", "t", "seq", "w.event_seq")}
      where k.action = w.action
        and (k.type = t.type or (k.type = '${retractionsOf("")}' || t.type
          and (t.kind = 'retracted' ${withMatches ? `or ${isPayment(database)}` : ""})))) = 1
    and (w.match_id is null or ${noneRuns(database, "w.match_id")})
  order by w.awaited_key, w.due, w.pk`

const nextKey = (database: Database, after: string): string => `(
  select w.awaited_key from ${WAITING[database]}
  where w.state = 'waiting' and w.action = q.action and w.awaited_key > ${after} order by w.awaited_key limit 1)`

const dueSql = (database: Database, { subscribers, withKeys, withMatches }: DueQuery): string => {
  const free = `${oldest(database, "is null", withMatches)} limit cast(? as integer)`
  const ofActions =
    database === "postgres"
      ? `select o.pk from names q cross join lateral (${free} ${withKeys ? "" : "for update skip locked"}) o`
      : `select o.pk from names q cross join blockwatcher_action_deliveries o where o.pk in (${free})`
  // One index lookup per key, however many deliveries await it.
  const keys = `, awaited (action, name) as (
    select q.action, ${nextKey(database, "''")} from names q
    union all select q.action, ${nextKey(database, "q.name")} from awaited q where q.name is not null)`
  // With `=`, PostgreSQL could get the order from the index of all due deliveries.
  const ofKeys = `union all select (${oldest(database, database === "postgres" ? "between q.name and q.name" : "= q.name", withMatches)} limit 1) from awaited q where q.name is not null`
  // `any_retracted` is null until a payment has been retracted, which saves each claim a search for returning payments.
  return `
    with recursive known (action, type) as (values ${places(subscribers.length, 2)}),
      names as (select distinct action from known) ${withKeys ? keys : ""}
    select d.pk, d.action, d.attempts, d.due, d.awaited_key, e.id, e.type, e.version, e.encoding, e.tenant, e.traceparent,
      e.depth, e.match_id, e.life, e.kind, e.network, e.emission, e.created_at, d.reader,
      e.origin, e.doubt, d.doubted_in, d.has_row_key,
      ${withMatches ? "(select min(subject) from blockwatcher_retracted_payments)" : "null"} as any_retracted,
      ${withMatches ? "coalesce(e.payload, m.payload)" : "e.payload"} as payload,
      ${withMatches ? "coalesce(m.event_time, e.created_at)" : "e.created_at"} as occurred_at
    from (${ofActions} ${withKeys ? ofKeys : ""}) found
      ${lookUp(database, "blockwatcher_action_deliveries", "d", "pk", "found.pk")}
      ${lookUp(database, "blockwatcher_events", "e", "seq", "d.event_seq")}
      ${withMatches ? "left join matches m on m.pk = e.match_pk" : ""}`
}

/** Reads the columns of a delivery and its event. */
export const dueOf = (row: { readonly [column: string]: unknown }): Due => ({
  pk: Number(row["pk"]),
  action: row["action"] as string,
  attempts: Number(row["attempts"]),
  crashes: crashesOf(numberOf(row["reader"])),
  due: Number(row["due"]),
  awaitedKey: row["awaited_key"] as string | null,
  event: row["id"] as string,
  type: row["type"] as string,
  version: Number(row["version"]),
  encoding: numberOf(row["encoding"]),
  payload: row["payload"] as string | null,
  tenant: row["tenant"] as string | null,
  traceparent: row["traceparent"] as string | null,
  depth: Number(row["depth"]),
  occurredAt: Number(row["occurred_at"]),
  createdAt: Number(row["created_at"]),
  matchId: row["match_id"] as string | null,
  life: numberOf(row["life"]),
  kind: row["kind"] as Claimed["kind"],
  network: row["network"] as string | null,
  emission: row["emission"] as string | null,
  origin: (row["origin"] ?? null) as string | null,
  doubt: (row["doubt"] ?? null) as Claimed["doubt"],
  doubtedIn: numberOf(row["doubted_in"]),
  hasRowKey: row["has_row_key"] != null,
  mayReturn: row["kind"] === "match" && row["any_retracted"] != null,
})

/** Reads the deliveries of each action that have been due longest, the oldest first. */
export const readDue = async (session: Session, query: DueQuery): Promise<ReadonlyArray<Due>> => {
  const { subscribers, limit, withKeys, now } = query
  const rows = await session.all<{ readonly [column: string]: unknown }>(dueSql(session.database, query), [
    ...subscribers.flatMap(({ action, type }) => [action, type]),
    now,
    limit,
    ...(withKeys ? [now] : []),
  ])
  return rows.map(dueOf).toSorted((a, b) => a.due - b.due || a.pk - b.pk)
}
