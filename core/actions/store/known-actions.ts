import { matchType } from "../../storage/events.ts"
import { IS_PROCESS_ROW } from "../../storage/operations/subscribers.ts"
import { IN_LIST, places, type Session } from "./session.ts"

/** An action and one of the event types that it subscribes to. */
export interface Subscriber {
  readonly action: string
  readonly type: string
}

/** The type of a subscriber that gets only the retractions among the events of a type. */
export const retractionsOf = (type: string): string => `retracted ${type}`

/** Every monitor that an action has subscribed to. Release 7fd116e announced none, so there its deliveries tell. */
export const readPastSubscribers = async (
  session: Session,
): Promise<ReadonlyArray<{ readonly action: string; readonly monitor: string }>> => {
  const announced = await session.all<Subscriber>(
    `select action, type from blockwatcher_known_actions where not ${IS_PROCESS_ROW}`,
  )
  const subscribers =
    announced.length > 0
      ? announced
      : await session.all<Subscriber>(`select distinct d.action, e.type
          from blockwatcher_action_deliveries d join blockwatcher_events e on e.seq = d.event_seq`)
  const prefixes = [matchType(""), retractionsOf(matchType(""))]
  return subscribers.flatMap(({ action, type }) =>
    prefixes.flatMap((prefix) => (type.startsWith(prefix) ? [{ action, monitor: type.slice(prefix.length) }] : [])),
  )
}

/** The start of the column `action` in a row whose `type` names an action's event store. No action's name has a space. */
const STORE_OF = "store of "

/** The row with which a process announces the event store that an action writes to. */
export const eventStoreMark = (action: string, store: string): Subscriber => ({
  action: STORE_OF + action,
  type: store,
})

/** The event stores that these actions have written to, and until when a process has announced each. 0.10.0 announced none. */
export const readEventStores = async (
  session: Session,
  actions: ReadonlyArray<string>,
): Promise<ReadonlyArray<{ readonly action: string; readonly store: string; readonly knownUntil: number }>> => {
  const rows = await session.all<Subscriber & { readonly known: number | string }>(
    `select action, type, known_until as known from blockwatcher_known_actions where action ${IN_LIST[session.database]}`,
    [actions.map((action) => STORE_OF + action)],
  )
  return rows.map(({ action, type, known }) => ({
    action: action.slice(STORE_OF.length),
    store: type,
    knownUntil: Number(known),
  }))
}

/** The event stores that any action has written to, or only those that a process has announced since a time in ms. */
export const readAllEventStores = async (session: Session, since = 0): Promise<ReadonlyArray<string>> => {
  const rows = await session.all<Pick<Subscriber, "type">>(
    `select distinct type from blockwatcher_known_actions where action like '${STORE_OF}%' and known_until >= ?`,
    [since],
  )
  return rows.map(({ type }) => type)
}

/** Until when the deliveries of an action wait for a process, in ms since 1970. It is 0 if none has ever had the action. */
export const readKnownUntil = async (session: Session, action: string): Promise<number> => {
  const [row] = await session.all<{ readonly known: number | string | null }>(
    "select max(known_until) as known from blockwatcher_known_actions where action = ?",
    [action],
  )
  return Number(row!.known ?? 0)
}

/** Keeps other processes from failing the deliveries of these subscribers before `until`. */
export const markKnown = async (
  session: Session,
  subscribers: ReadonlyArray<Subscriber>,
  until: number,
): Promise<void> => {
  if (subscribers.length === 0) return
  await session.run(
    `insert into blockwatcher_known_actions (action, type, known_until) values ${places(subscribers.length, 3)}
      on conflict (action, type) do update set known_until = excluded.known_until
      where blockwatcher_known_actions.known_until < excluded.known_until`,
    subscribers.flatMap(({ action, type }) => [action, type, until]),
  )
}

/** A position among the waiting deliveries. */
export interface DuePosition {
  readonly due: number
  readonly pk: number
}

export interface Overdue extends Subscriber, DuePosition {
  readonly event: string
  readonly kind: string | null
  readonly knownUntil: number
}

/** A page of the deliveries that were due at `before` and still wait. */
export const readOverdue = async (
  session: Session,
  after: DuePosition,
  before: number,
  limit: number,
): Promise<ReadonlyArray<Overdue>> => {
  const rows = await session.all<Overdue>(
    `select d.pk, d.due, d.action, e.type, e.kind, e.id as event, coalesce(k.known_until, 0) as "knownUntil"
      from blockwatcher_action_deliveries d join blockwatcher_events e on e.seq = d.event_seq
      left join blockwatcher_known_actions k on k.action = d.action and k.type = e.type
      where d.state = 'waiting' and (d.due, d.pk) > (?, ?) and d.due <= ? order by d.due, d.pk limit ?`,
    [after.due, after.pk, before, limit],
  )
  return rows.map((row) => ({ ...row, pk: Number(row.pk), due: Number(row.due), knownUntil: Number(row.knownUntil) }))
}

/** Fails those of the deliveries that are still overdue, and returns their `pk`. */
export const failUnknown = async (
  session: Session,
  pks: ReadonlyArray<number>,
  { reason, before, now }: { readonly reason: string; readonly before: number; readonly now: number },
): Promise<ReadonlySet<number>> => {
  const rows = await session.all<{ readonly pk: number | string }>(
    `update blockwatcher_action_deliveries set state = 'failed', code = 'unknown_action', reason = ?, settled_at = ?
      where pk in ${places(1, pks.length)} and state = 'waiting' and due <= ? returning pk`,
    [reason, now, ...pks, before],
  )
  return new Set(rows.map(({ pk }) => Number(pk)))
}
