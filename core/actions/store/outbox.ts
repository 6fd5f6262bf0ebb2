import { type Context, Iterable } from "effect"
import { codeAndReasonSql, ENCODING, type Recipient } from "../../storage/events.ts"
import { places, type Session } from "./session.ts"

/** Why an event may repeat an earlier one. runner/repeats.ts says what each reason parks. */
export type Doubt = "returned" | "repaired" | "restored"

/** The doubts about the events that a run emits with a key, and without one. */
export type Doubts = Readonly<Record<"keyed" | "unkeyed", Doubt | undefined>>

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
  readonly doubt?: Doubt | undefined
  /** What the idempotency keys of its calls derive from, in place of a random id. */
  readonly origin?: string | undefined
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
  for (const piece of Iterable.chunksOf(events, ROWS)) await writePiece(session, piece, recipients, now)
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
  const insert = `insert into blockwatcher_events
      (id, type, version, encoding, payload, tenant, traceparent, depth, created_at, origin, doubt)
    values ${places(events.length, 11)} returning seq, type, created_at`
  const ofEvents = events.flatMap(({ id, type, version, payload, tenant, traceparent, depth, origin, doubt }) => [
    id,
    type,
    version,
    ENCODING,
    payload,
    tenant,
    traceparent,
    depth,
    now,
    origin ?? null,
    doubt ?? null,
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
