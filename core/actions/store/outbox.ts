import { type Context, Iterable } from "effect"
import { codeAndReasonSql, ENCODING, type Recipient } from "../../storage/events.ts"
import { places, type Session } from "./session.ts"

export interface NewEvent {
  readonly id: string
  /** Whether its id follows from a key, and so may have been emitted before. */
  readonly isKeyed: boolean
  /** Whether it is refused if its key has a stored event with another payload. */
  readonly needsSamePayload: boolean
  /** Set if it is refused when no action would get it. */
  readonly needsRecipient?: boolean
  readonly type: string
  readonly version: number
  /** Its payload's JSON. */
  readonly payload: string
  readonly tenant: string | null
  readonly traceparent: string | null
  /** How many events led to this one, through the actions that emitted them. */
  readonly depth: number
  /** The context of its emit, whose log gets the warnings about it. */
  readonly emitter: Context.Context<never>
  /** Set if a lost run may have emitted it before, so that its deliveries are parked. */
  readonly mayBeRepeat?: boolean
}

/** Rows per statement. Databases allow a few tens of thousands of parameters. */
const ROWS = 1_000

/** Writes events, each with a delivery for every action that gets it. */
export const writeEvents = async (
  session: Session,
  events: ReadonlyArray<NewEvent>,
  recipients: ReadonlyArray<Recipient>,
  now: number,
): Promise<void> => {
  for (const piece of Iterable.chunksOf(events, ROWS)) {
    await writePiece(session, piece, recipients, now)
    await parkRepeats(session, piece)
  }
}

const REPEAT_REASON =
  "a repair has emitted this event, and it may have been handled before; check with the providers, then retry or cancel it"

const parkRepeats = async (session: Session, events: ReadonlyArray<NewEvent>): Promise<void> => {
  const ids = events.filter(({ mayBeRepeat }) => mayBeRepeat).map(({ id }) => id)
  if (ids.length === 0) return
  await session.run(
    `update blockwatcher_action_deliveries set state = 'parked', code = 'restored', reason = ? || coalesce('. Also, ' || reason, '')
      where event_seq in (select seq from blockwatcher_events where id in ${places(1, ids.length)})`,
    [REPEAT_REASON, ...ids],
  )
}

/** Inserts a delivery for each recipient of the events that the statement `added` returns. */
const deliveriesSql = (added: string, recipients: ReadonlyArray<Recipient>): string => {
  const rows = recipients.map(({ isParked }, place) => `(?, ?, '${isParked ? "parked" : "waiting"}', ${place})`)
  return `with added as (${added}), recipients (type, action, state, place) as (values ${rows.join(", ")})
    insert into blockwatcher_action_deliveries (event_seq, action, due, created_at, attempts, state, code, reason)
    select e.seq, r.action, e.created_at, e.created_at, 0, r.state, ${codeAndReasonSql("r.state")}
    from added e join recipients r on r.type = e.type order by e.seq, r.place`
}

const writePiece: typeof writeEvents = async (session, events, recipients, now) => {
  const ofRecipients = recipients.flatMap(({ type, action }) => [type, action])
  const insert = `insert into blockwatcher_events (id, type, version, encoding, payload, tenant, traceparent, depth, created_at)
    values ${places(events.length, 9)} returning seq, type, created_at`
  const ofEvents = events.flatMap(({ id, type, version, payload, tenant, traceparent, depth }) => [
    id,
    type,
    version,
    ENCODING,
    payload,
    tenant,
    traceparent,
    depth,
    now,
  ])
  if (recipients.length === 0) await session.all(insert, ofEvents)
  // One statement for both inserts makes up for the round trip that has found the recipients.
  else if (session.database === "postgres")
    await session.run(deliveriesSql(insert, recipients), [...ofEvents, ...ofRecipients])
  else {
    const seqs = (await session.all<{ readonly seq: number }>(insert, ofEvents)).map(({ seq }) => Number(seq))
    const added = `select seq, type, created_at from blockwatcher_events where seq in ${places(1, seqs.length)}`
    await session.run(deliveriesSql(added, recipients), [...seqs, ...ofRecipients])
  }
}
