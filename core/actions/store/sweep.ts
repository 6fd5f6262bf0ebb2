import type { DeliveryName } from "../model/keys.ts"
import { LIST, places, type Session } from "./session.ts"

/** A finished delivery. */
export interface Settled extends DeliveryName {
  readonly matchId: string | null
}

type Row = { readonly [column: string]: unknown }

const DELIVERIES = `select d.pk, d.action, d.state, d.created_at, d.settled_at, e.id as event, e.match_id
  from blockwatcher_action_deliveries d join blockwatcher_events e on e.seq = d.event_seq`

const deliveryOf = (row: Row): Settled => ({
  pk: Number(row["pk"]),
  action: row["action"] as string,
  event: row["event"] as string,
  matchId: row["match_id"] as string | null,
})

const hasSucceeded = (row: Row, before: number): boolean =>
  row["state"] === "succeeded" && Number(row["settled_at"]) < before

/**
 * Scans a page of the deliveries created before `before`, in key order. Returns those that succeeded before that time,
 * and the last key. The others are `kept`: they may still be retried and need their recorded calls.
 */
export const readSucceeded = async (
  session: Session,
  after: number,
  before: number,
  limit: number,
): Promise<{
  readonly over: ReadonlyArray<Settled>
  readonly kept: ReadonlyArray<Settled>
  readonly last: number
  readonly more: boolean
}> => {
  const rows = await session.all<Row>(`${DELIVERIES} where d.pk > ? order by d.pk limit ?`, [after, limit])
  const young = rows.findIndex((row) => Number(row["created_at"]) >= before)
  const old = young < 0 ? rows : rows.slice(0, young)
  return {
    over: old.filter((row) => hasSucceeded(row, before)).map(deliveryOf),
    kept: old.filter((row) => !hasSucceeded(row, before)).map(deliveryOf),
    last: old.length === 0 ? after : Number(old.at(-1)!["pk"]),
    more: rows.length === limit && young < 0,
  }
}

/** Returns those of these `pks` whose deliveries still exist, and did not succeed before the time `before`. */
export const readKept = async (
  session: Session,
  pks: ReadonlyArray<number>,
  before: number,
): Promise<ReadonlySet<number>> => {
  // One lookup for each key. For `pk in (…)`, PostgreSQL scans a table of ten thousand rows whole.
  const rows = await session.all<Row>(
    `select value as pk from ${LIST[session.database]} where (select 1 from blockwatcher_action_deliveries d
      where d.pk = cast(value as bigint) and (d.state <> 'succeeded' or d.settled_at >= ?)) = 1`,
    [pks, Math.ceil(before)],
  )
  return new Set(rows.map((row) => Number(row["pk"])))
}

/** Deletes the records of deliveries and the run counters of subjects. */
export const forget = async (
  session: Session,
  keys: ReadonlyArray<string>,
  subjects: ReadonlyArray<string>,
): Promise<void> => {
  for (const table of ["blockwatcher_handled_deliveries", "blockwatcher_provider_calls"]) {
    await session.run(`delete from ${table} where delivery in ${places(1, keys.length)}`, keys)
  }
  await session.run(`delete from blockwatcher_runs where subject in ${places(1, subjects.length)}`, subjects)
}

/** A position among the events, in the order of their age. */
export type EventPlace = readonly [createdAt: number, seq: number]

export const BEFORE_ALL_EVENTS: EventPlace = [Number.MIN_SAFE_INTEGER, 0]

/** A scanned page of events. */
interface OldEvents {
  /** The events that can be removed. */
  readonly seqs: ReadonlyArray<number>
  /** The deliveries of those events. */
  readonly over: ReadonlyArray<Settled>
  readonly scanned: number
  readonly last: EventPlace
}

/** Scans a page of the events without a network, for those whose deliveries all succeeded or were cancelled before `before`. */
export const readOldEvents = async (
  session: Session,
  after: EventPlace,
  before: number,
  limit: number,
): Promise<OldEvents> => {
  // PostgreSQL takes the order from the index only if it begins with `network`.
  const rows = await session.all<Row>(
    `select e.seq, e.id, e.created_at, (select 1 from blockwatcher_action_deliveries d
        where d.event_seq = e.seq and (d.state = 'failed' or d.settled_at is null or d.settled_at >= ?) limit 1) as kept
      from blockwatcher_events e where e.network is null and e.created_at < ? and (e.created_at, e.seq) > (?, ?)
      order by e.network, e.created_at, e.seq limit ?`,
    [before, before, ...after, limit],
  )
  const end = rows.at(-1)
  const last: EventPlace = end === undefined ? after : [Number(end["created_at"]), Number(end["seq"])]
  const ids = new Map(
    rows.filter((row) => row["kept"] === null).map((row) => [Number(row["seq"]), row["id"] as string]),
  )
  if (ids.size === 0) return { seqs: [], over: [], scanned: rows.length, last }
  const deliveries = await session.all<Row>(
    `select pk, event_seq, action from blockwatcher_action_deliveries where event_seq in ${places(1, ids.size)}`,
    [...ids.keys()],
  )
  const over = deliveries.map((row) => ({
    pk: Number(row["pk"]),
    action: row["action"] as string,
    event: ids.get(Number(row["event_seq"]))!,
    matchId: null,
  }))
  return { seqs: [...ids.keys()], over, scanned: rows.length, last }
}

export const removeEvents = async (session: Session, seqs: ReadonlyArray<number>): Promise<void> => {
  await session.run(`delete from blockwatcher_action_deliveries where event_seq in ${places(1, seqs.length)}`, seqs)
  await session.run(`delete from blockwatcher_events where seq in ${places(1, seqs.length)}`, seqs)
}
