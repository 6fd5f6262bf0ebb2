import { setImmediate } from "node:timers/promises"
import { Iterable } from "effect"
import { numberOf, places, type Session, type Value } from "./session.ts"

/**
 * The states of a delivery. It begins as `waiting`, or as `parked` if it may be a duplicate.
 *
 * - `waiting` becomes `running` when it is claimed with a lease (store/claim.ts), and `failed` when it is overdue and
 *   no process has its action (runner/unknown-actions.ts).
 * - `running` becomes `succeeded` when its run commits, or it needs none (store/deliveries.ts).
 * - `running` becomes `waiting` when an attempt fails or the runner stops (runner/completer.ts), or when its lease
 *   expires or its process has died (runner/recovery.ts).
 * - `running` becomes `failed` when its last attempt fails, or no retry can help (runner/completer.ts).
 * - `running` becomes `parked` when it needs an operator, for example because a call's outcome is unknown, or it keeps
 *   crashing its process (runner/verdict.ts, runner/decide.ts, runner/repeats.ts).
 * - `parked` becomes `waiting` when a release starts that can read its payload (runner/recovery.ts).
 * - An operator makes a `failed`, `parked` or `cancelled` delivery wait again by retrying it or resolving its call, and
 *   can cancel one that is `waiting`, `failed` or `parked` (operate/commands.ts).
 */
export const deliveryStates = ["waiting", "running", "succeeded", "failed", "parked", "cancelled"] as const
export type DeliveryState = (typeof deliveryStates)[number]

/** A delivery with its event, as it is shown. */
export interface DeliveryRow {
  readonly pk: number
  readonly action: string
  readonly state: DeliveryState
  /** The number of failed runs. */
  readonly attempts: number
  /** When the delivery may be run, in ms since 1970. */
  readonly due: number
  /** Why it is failed or parked: `attempts_exhausted`, `outcome_unknown`, `call_diverged`, `payload_unreadable`, … */
  readonly code: string | null
  /** A description of `code`. For a waiting delivery, the reason why its last run failed. */
  readonly reason: string | null
  readonly createdAt: number
  readonly settledAt: number | null
  /** The event's id and type (`match:<monitor>` for a monitor's matches and retractions). */
  readonly event: string
  readonly type: string
  /** The version of the event's type when the event was emitted. */
  readonly version: number
  readonly tenant: string | null
  /** When the event was emitted, in ms since 1970. */
  readonly emittedAt: number
  /** The id of the match. It and the following fields are null unless the event is a match or retraction. */
  readonly matchId: string | null
  readonly life: number | null
  readonly kind: "match" | "retracted" | null
  readonly network: string | null
}

export interface DeliveryFilter {
  /** The states to select; by default all. */
  readonly states?: ReadonlyArray<DeliveryState>
  /** The actions to select; by default all. */
  readonly actions?: ReadonlyArray<string>
  readonly matchId?: string | undefined
}

type Row = { readonly [column: string]: unknown }

const COLUMNS = `d.pk, d.action, d.state, d.attempts, d.due, d.code, d.reason, d.created_at, d.settled_at,
  e.id as event, e.type, e.version, e.tenant, e.match_id, e.life, e.kind, e.network, e.created_at as emitted_at
  from blockwatcher_action_deliveries d join blockwatcher_events e on e.seq = d.event_seq`

const rowOf = (row: Row): DeliveryRow => ({
  pk: Number(row["pk"]),
  action: row["action"] as string,
  state: row["state"] as DeliveryState,
  attempts: Number(row["attempts"]),
  due: Number(row["due"]),
  code: row["code"] as string | null,
  reason: row["reason"] as string | null,
  createdAt: Number(row["created_at"]),
  settledAt: numberOf(row["settled_at"]),
  event: row["event"] as string,
  type: row["type"] as string,
  version: Number(row["version"]),
  tenant: row["tenant"] as string | null,
  matchId: row["match_id"] as string | null,
  life: numberOf(row["life"]),
  kind: row["kind"] as DeliveryRow["kind"],
  network: row["network"] as string | null,
  emittedAt: Number(row["emitted_at"]),
})

/** The two orders of keys. */
const ORDERS = {
  oldest: { beyond: ">", by: "asc", sign: 1 },
  newest: { beyond: "<", by: "desc", sign: -1 },
} as const
type Order = keyof typeof ORDERS

/** One page for one action and state. This is an index lookup, whatever the table's size. */
const ofPair = (order: Order) => `select pk from (select pk from blockwatcher_action_deliveries
  where action = ? and state = ? and pk ${ORDERS[order].beyond} ? order by pk ${ORDERS[order].by} limit ?) pair`

/** Action-state pairs per statement. SQLite allows 500 selects in a union, and each count blocks it for up to 5 ms. */
const PAIRS = { read: 250, counted: 6 }

const pairsOf = ({ states = deliveryStates, actions = [] }: DeliveryFilter) =>
  actions.flatMap((action) => states.map((state) => [action, state] as const))

/** All deliveries of a match that pass a filter, in key order. They are few, so only the match is looked up by an index. */
export const readDeliveriesOfMatch = async (
  session: Session,
  matchId: string,
  { states = deliveryStates, actions }: DeliveryFilter,
): Promise<ReadonlyArray<DeliveryRow>> => {
  // No id has this character, and PostgreSQL refuses it.
  if (matchId.includes("\0")) return []
  const rows = await session.all<Row>(`select ${COLUMNS} where e.match_id = ?`, [matchId])
  return rows
    .map(rowOf)
    .filter(({ state, action }) => states.includes(state) && (actions?.includes(action) ?? true))
    .toSorted((a, b) => a.pk - b.pk)
}

/** A page of deliveries in key order. A filter with `states` must also have `actions`. */
export const readDeliveries = async (
  session: Session,
  filter: DeliveryFilter,
  after: number,
  limit: number,
  order: Order = "oldest",
): Promise<ReadonlyArray<DeliveryRow>> => {
  const { beyond, by, sign } = ORDERS[order]
  const pageOf = (rows: ReadonlyArray<DeliveryRow>) => rows.toSorted((a, b) => sign * (a.pk - b.pk)).slice(0, limit)
  if (filter.matchId !== undefined) {
    const rows = await readDeliveriesOfMatch(session, filter.matchId, filter)
    return pageOf(rows.filter(({ pk }) => sign * (pk - after) > 0))
  }
  if (filter.actions === undefined) {
    const rows = await session.all<Row>(`select ${COLUMNS} where d.pk ${beyond} ? order by d.pk ${by} limit ?`, [
      after,
      limit,
    ])
    return rows.map(rowOf)
  }
  const found: Array<DeliveryRow> = []
  for (const pairs of Iterable.chunksOf(pairsOf(filter), PAIRS.read)) {
    const values: ReadonlyArray<Value> = pairs.flatMap((pair) => [...pair, after, limit])
    const rows = await session.all<Row>(
      `select ${COLUMNS} where d.pk in (${pairs.map(() => ofPair(order)).join(" union all ")}) order by d.pk ${by} limit ?`,
      [...values, limit],
    )
    found.push(...rows.map(rowOf))
  }
  return pageOf(found)
}

/** The position before the newest delivery. */
export const ABOVE_ALL = Number.MAX_SAFE_INTEGER

/** The stored payloads of one or more deliveries, by `pk`. Only the runtime's database has matches. */
export const readPayloads = async (
  session: Session,
  pks: ReadonlyArray<number>,
  withMatches: boolean,
): Promise<ReadonlyMap<number, string | null>> => {
  const payload = withMatches
    ? "coalesce(e.payload, (select m.payload from matches m where m.pk = e.match_pk))"
    : "e.payload"
  const rows = await session.all<Row>(
    `select d.pk, (select ${payload} from blockwatcher_events e where e.seq = d.event_seq) as payload
      from blockwatcher_action_deliveries d where d.pk in ${places(1, pks.length)}`,
    pks,
  )
  return new Map(rows.map((row) => [Number(row["pk"]), row["payload"] as string | null]))
}

export const readDelivery = async (session: Session, pk: number): Promise<DeliveryRow | null> => {
  const [row] = await session.all<Row>(`select ${COLUMNS} where d.pk = ?`, [pk])
  return row === undefined ? null : rowOf(row)
}

/**
 * How many of an action's oldest deliveries are searched for a failing one. Such a delivery stays while others finish.
 */
const SEARCHED = 1_000

/** The oldest delivery of an action that is being retried, and has reached one of the limits. */
export const readFailing = async (
  session: Session,
  action: string,
  { attempts, createdBy }: { readonly attempts: number; readonly createdBy: number },
): Promise<DeliveryRow | null> => {
  const [row] = await session.all<Row>(
    `select ${COLUMNS} where d.pk in (${ofPair("oldest")} union all ${ofPair("oldest")})
      and d.attempts > 0 and (d.attempts >= ? or d.created_at <= ?) order by d.created_at, d.pk limit 1`,
    [...["waiting", "running"].flatMap((state) => [action, state, 0, SEARCHED]), attempts, createdBy],
  )
  return row === undefined ? null : rowOf(row)
}

/** The actions that have deliveries, including those that the program no longer declares. */
export const readActions = async (session: Session): Promise<ReadonlyArray<string>> => {
  const rows = await session.all<Row>(
    `with recursive names (action) as (
      select min(action) from blockwatcher_action_deliveries
      union all
      select (select min(d.action) from blockwatcher_action_deliveries d where d.action > names.action)
        from names where names.action is not null
    ) select action from names where action is not null`,
  )
  return rows.map((row) => row["action"] as string)
}

/** How many deliveries an action has in a state. */
export interface DeliveryCount {
  readonly action: string
  readonly state: DeliveryState
  /** The number of deliveries, counted up to `COUNTED`. */
  readonly deliveries: number
  /** When the oldest of the counted deliveries was created, in ms since 1970. */
  readonly oldest: number
}

/** The cap on counts. Succeeded deliveries are kept for a long time, and counting all of them is slow. */
export const COUNTED = 10_000

/** Counts deliveries by action and state, omitting zero counts. */
export const countDeliveries = async (
  session: Session,
  filter: Required<Omit<DeliveryFilter, "matchId">>,
): Promise<ReadonlyArray<DeliveryCount>> => {
  const one = `select count(*) as deliveries, min(pk) as pk from (select pk from blockwatcher_action_deliveries
    where action = ? and state = ? order by pk limit ?) counted`
  const found: Array<DeliveryCount> = []
  for (const pairs of Iterable.chunksOf(pairsOf(filter), PAIRS.counted)) {
    const selects = pairs.map((_, place) => `select ${place} as place, pair${place}.* from (${one}) pair${place}`)
    const rows = await session.all<Row>(
      `select c.place, c.deliveries, d.created_at from (${selects.join(" union all ")}) c
        join blockwatcher_action_deliveries d on d.pk = c.pk order by c.place`,
      pairs.flatMap((pair) => [...pair, COUNTED]),
    )
    for (const row of rows) {
      const [action, state] = pairs[Number(row["place"])]!
      found.push({ action, state, deliveries: Number(row["deliveries"]), oldest: Number(row["created_at"]) })
    }
    // SQLite responds synchronously, so the counts of many busy actions would add up to one long pause.
    if (rows.some((row) => Number(row["deliveries"]) >= COUNTED / 10)) await setImmediate()
  }
  return found
}

/** Counts those of an action's first `COUNTED` deliveries in a state that have a code, or that have none. */
export const countWithCode = async (session: Session, action: string, state: DeliveryState, code: string | null) => {
  const [row] = await session.all<Row>(
    `select count(*) as scanned, count(created_at) as found, min(created_at) as oldest
      from (select case when coalesce(code, '') = ? then created_at end as created_at from blockwatcher_action_deliveries
        where action = ? and state = ? order by pk limit ?) counted`,
    [code ?? "", action, state, COUNTED],
  )
  return { scanned: Number(row!["scanned"]), count: Number(row!["found"]), oldest: numberOf(row!["oldest"]) }
}

/** The number of waiting deliveries and their earliest due time. */
export const readBacklog = async (
  session: Session,
): Promise<{ readonly waiting: number; readonly oldest: number | null }> => {
  const [row] = await session.all<Row>(
    `select count(*) as waiting, min(due) as oldest from blockwatcher_action_deliveries where state = 'waiting'`,
  )
  return { waiting: Number(row!["waiting"]), oldest: numberOf(row!["oldest"]) }
}
