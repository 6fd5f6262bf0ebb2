/* Reads and ends the unfinished work of a name that gets no more events. */
import { MAYBE_DUPLICATE, parkingRecipientOf, recipientOfAction } from "../../storage/events.ts"
import { DROPPED_STATE } from "../../storage/operations/recipients.ts"
import type { DeliveryName } from "../model/keys.ts"
import { BOTH_NAMES_HAVE_CALLED } from "./second-deliveries.ts"
import { IN_LIST, numberOf, type Session } from "./session.ts"

export interface Unfinished extends DeliveryName {
  readonly kind: "match" | "retracted" | null
}

/** The waiting ones come last, because those that get parked would otherwise be counted again. */
export const UNFINISHED_STATES = ["failed", "parked", "waiting"] as const

export type UnfinishedState = (typeof UNFINISHED_STATES)[number]

/** Reads a page of an action's deliveries in one state that were due at `dueBy`, in key order. A running one is due when its lease expires. */
export const readUnfinished = async (
  session: Session,
  query: { readonly action: string; readonly state: UnfinishedState | "running"; readonly dueBy: number },
  after: number,
  limit: number,
): Promise<ReadonlyArray<Unfinished>> => {
  const due = query.state === "running" ? "lease_until" : "due"
  const rows = await session.all<Unfinished>(
    `select d.pk, d.action, e.id as event, e.kind from (select pk, action, event_seq from blockwatcher_action_deliveries
        where action = ? and state = ? and pk > ? and ${due} + 0 <= ? order by pk limit ?) d
      join blockwatcher_events e on e.seq = d.event_seq order by d.pk`,
    [query.action, query.state, after, query.dueBy, limit],
  )
  return rows.map((row) => ({ ...row, pk: Number(row.pk) }))
}

/** Counts an action's running deliveries whose lease has expired. `oldest` is when the first of them was created. */
export const countExpired = async (session: Session, action: string, now: number) => {
  const [row] = await session.all<{ readonly total: number | string; readonly oldest: number | string | null }>(
    `select count(*) as total, min(created_at) as oldest from blockwatcher_action_deliveries
      where action = ? and state = 'running' and lease_until <= ?`,
    [action, Math.floor(now)],
  )
  return { count: Number(row!.total), oldest: numberOf(row!.oldest) }
}

/**
 * Cancels deliveries of a retired action that are still in a state, and returns their codes by `pk`. The code keeps a bulk cancel
 * from taking a possible duplicate of the same event too. A possible duplicate keeps its own, so that no bulk retry runs it.
 */
export const cancelAsRetired = async (
  session: Session,
  pks: ReadonlyArray<number>,
  state: UnfinishedState,
  now: number,
): Promise<ReadonlyMap<number, string>> => {
  const rows = await session.all<{ readonly pk: number | string; readonly code: string }>(
    `update blockwatcher_action_deliveries set state = 'cancelled', settled_at = ?, reason = 'its action is retired',
        code = case code when '${MAYBE_DUPLICATE.code}' then code else 'unknown_action' end
      where pk ${IN_LIST[session.database]} and state || '' = ? returning pk, code`,
    [now, pks, state],
  )
  return new Map(rows.map(({ pk, code }) => [Number(pk), code]))
}

const HAS_CALLED =
  "its action is retired, but it has called a provider; check with the provider, finish its work yourself, and cancel it; " +
  "or deploy the action again, and retry it"

/** Parks deliveries of a retired action that have called a provider and still wait, and returns their `pk`. */
export const parkAsRetired = async (
  session: Session,
  pks: ReadonlyArray<number>,
  now: number,
): Promise<ReadonlySet<number>> => {
  const rows = await session.all<{ readonly pk: number | string }>(
    `update blockwatcher_action_deliveries set state = 'parked', code = 'unknown_action', reason = ?, settled_at = ?
      where pk ${IN_LIST[session.database]} and state || '' = 'waiting' returning pk`,
    [HAS_CALLED, now, pks],
  )
  return new Set(rows.map(({ pk }) => Number(pk)))
}

const UNCONFIRMED = `state = 'unconfirmed' and network in (select network from pipelines) and sink in (?, ?)`

const recipientsOf = (action: string) => [recipientOfAction(action), parkingRecipientOf(action)]

/** Counts the matches that wait for an action's confirmations. Only the runtime's database has them. */
export const countUnconfirmed = async (session: Session, action: string): Promise<number> => {
  const [row] = await session.all<{ readonly total: number | string }>(
    `select count(*) as total from deliveries where ${UNCONFIRMED}`,
    recipientsOf(action),
  )
  return Number(row!.total)
}

/** Drops up to `limit` of the matches that wait for an action's confirmations, and returns their number. */
export const dropUnconfirmed = (session: Session, action: string, limit: number): Promise<number> =>
  session.run(
    `update deliveries set state = ${DROPPED_STATE}
      where seq in (select seq from deliveries where ${UNCONFIRMED} limit ?) and state || '' = 'unconfirmed'`,
    [...recipientsOf(action), limit],
  )

/**
 * Cancels up to `limit` possible duplicates under one name of an action, whose event also has a delivery under another of its
 * `names` that runs or has run. Those that have called a provider too stay for the operator. Returns their number.
 */
export const cancelSecondNames = (
  session: Session,
  { action, names }: { readonly action: string; readonly names: ReadonlyArray<string> },
  limit: number,
  now: number,
): Promise<number> =>
  session.run(
    `update blockwatcher_action_deliveries set state = 'cancelled', settled_at = ? where state || '' = 'parked' and pk in (
      select d.pk from blockwatcher_action_deliveries d
      where d.action = ? and d.state = 'parked' and d.code = '${MAYBE_DUPLICATE.code}' and coalesce(d.reason, '') <> ?
        and (select 1 from blockwatcher_action_deliveries twin
          where twin.event_seq = d.event_seq and twin.action || '' ${IN_LIST[session.database]} and twin.state || '' <> 'cancelled'
            and coalesce(twin.code, '') <> '${MAYBE_DUPLICATE.code}' limit 1) = 1
      order by d.pk limit ?)`,
    [now, action, BOTH_NAMES_HAVE_CALLED, names, limit],
  )
