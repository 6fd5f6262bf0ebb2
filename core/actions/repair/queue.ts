/* Stores corrections in the runtime's database, and finds those that have not ended. */
import { randomUUID } from "node:crypto"
import { deliveryId } from "../../model/sink-event.ts"
import { ENCODING, MAYBE_DUPLICATE } from "../../storage/events.ts"
import type { Action } from "../define/action.ts"
import { CORRECTION, type Terms } from "../runner/correction.ts"
import { SUCCESS_MARKS } from "../store/deliveries.ts"
import { noteRetraction } from "../store/retracted-payments.ts"
import { IN_LIST, type Session } from "../store/session.ts"
import { typeOf } from "../subscribers/registry.ts"
import type { RepairedMatch } from "./report.ts"

export interface Correction {
  readonly kind: "match" | "retracted"
  readonly matchId: string
  readonly payload: string
  /** A network that exists, and so will prune the event. */
  readonly network: string
  readonly terms: Terms
  /** The `pk` of the deliveries that it takes the place of. */
  readonly replaces: ReadonlyArray<number>
  /** The key of the stored match, if the action has no delivery of it. */
  readonly undelivered?: number | undefined
}

/** A step of a repair, with the correction that carries it out. */
export interface Planned extends RepairedMatch {
  readonly correction?: Correction
  /** The ids of the matches and of the payment that it reverses, if the chain shows that they are false. */
  readonly disproved?: ReadonlyArray<string>
}

const ADD_EVENT = `insert into blockwatcher_events
  (id, type, created_at, version, encoding, depth, payload, match_pk, match_id, life, kind, network, primary_pos, emission)`

const addDelivery = (
  session: Session,
  matchId: string,
  event: string,
  action: string,
  state: "waiting" | "cancelled",
  now: number,
) =>
  session.run(
    `insert into blockwatcher_action_deliveries (event_seq, match_id, attempts, action, state, due, created_at, settled_at)
      select seq, match_id, 0, ?, ?, ?, ?, ? from blockwatcher_events where match_id = ? and id = ? on conflict do nothing`,
    [action, state, now, now, state === "waiting" ? null : now, matchId, event],
  )

/** Gives the action a cancelled delivery of a match, because a retraction goes only to those that have a delivery. */
const presumeDelivered = async (session: Session, pk: number, { matchId, terms: { as } }: Correction, now: number) => {
  // A rollback must either see the delivery, or have ended the match before.
  if (session.database === "postgres") await session.all("select pk from matches where pk = ? for update", [pk])
  const event = deliveryId(matchId, as.life!, "match")
  await session.run(
    `${ADD_EVENT} select ?, ?, ?, 1, ${ENCODING}, 0, null, pk, id, life, 'match', network, coalesce(kept_primary, primary_pos), emission
      from matches where pk = ? and ended = 0 on conflict do nothing`,
    [event, as.type, now, pk],
  )
  await addDelivery(session, matchId, event, as.action, "cancelled", now)
}

export const queueCorrection = async (
  session: Session,
  { name, on }: Action,
  correction: Correction,
  now: number,
): Promise<void> => {
  const { kind, matchId, network, terms, replaces, undelivered } = correction
  if (undelivered !== undefined) await presumeDelivered(session, undelivered, correction, now)
  const id = CORRECTION + randomUUID()
  // Runners claim only the types that the action has now.
  const type = on.map(typeOf).find((own) => own === terms.as.type) ?? typeOf(on[0]!)
  const payload = JSON.stringify({ repair: terms, ...JSON.parse(correction.payload) })
  await session.run(`${ADD_EVENT} values (?, ?, ?, 1, ${ENCODING}, 0, ?, -1, ?, 0, ?, ?, 0, null)`, [
    id,
    type,
    now,
    payload,
    matchId,
    kind,
    network,
  ])
  await addDelivery(session, matchId, id, name, "waiting", now)
  if (kind === "retracted") await noteRetraction(session, matchId, id, correction.payload)
  const replace = (sets: string, states: string) =>
    session.run(
      `update blockwatcher_action_deliveries set ${sets} where pk ${IN_LIST[session.database]} and state || '' in (${states})`,
      [replaces],
    )
  await replace(`reader = ${SUCCESS_MARKS.replaced}`, "'succeeded'")
  await replace(`state = 'cancelled', settled_at = ${Math.floor(now)}`, "'waiting', 'failed', 'parked'")
  // A possible duplicate gets no retraction, but the action now holds this match.
  await replace(`code = nullif(code, '${MAYBE_DUPLICATE.code}')`, "'cancelled'")
}

/** Whether an action has a correction that was cancelled, and that no later event of its match has replaced. */
export const hasCancelledCorrection = async (session: Session, action: string): Promise<boolean> => {
  const rows = await session.all(
    `select 1 as found from blockwatcher_action_deliveries d cross join blockwatcher_events e
      where d.action = ? and d.state = 'cancelled' and e.seq = d.event_seq and e.id like '${CORRECTION}%'
        and not exists (select 1 from blockwatcher_events l join blockwatcher_action_deliveries n on n.event_seq = l.seq
          where l.match_id = e.match_id and l.seq > e.seq and n.action = d.action) limit 1`,
    [action],
  )
  return rows.length > 0
}

/** Counts an action's corrections that have not ended, and those among them that have not failed either. */
export const countUnfinished = async (
  session: Session,
  action: string,
): Promise<{ readonly all: number; readonly untried: number }> => {
  const [row] = await session.all<Record<"total" | "untried", number | string>>(
    `select count(*) as total, count(case when d.state in ('waiting', 'running') and d.attempts = 0 then 1 end) as untried
      from blockwatcher_action_deliveries d where d.action = ? and d.state in ('waiting', 'running', 'failed', 'parked')
        and (select e.id from blockwatcher_events e where e.seq = d.event_seq) like '${CORRECTION}%'`,
    [action],
  )
  return { all: Number(row!.total), untried: Number(row!.untried) }
}
