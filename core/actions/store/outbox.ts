import { Iterable } from "effect"
import { ENCODING } from "../../storage/events.ts"
import { places, type Session } from "./session.ts"

export interface NewEvent {
  readonly id: string
  /** Whether its id follows from a key, and so may have been emitted before. */
  readonly isKeyed: boolean
  readonly type: string
  readonly version: number
  /** Its payload's JSON. */
  readonly payload: string
  readonly tenant: string | null
  readonly traceparent: string | null
  /** How many events led to this one, through the actions that emitted them. */
  readonly depth: number
  /** The actions to deliver it to. */
  readonly actions: ReadonlyArray<string>
}

/** Rows per statement. Databases allow a few tens of thousands of parameters. */
const ROWS = 1_000

/** Writes events, each with a delivery for every action that gets it. */
export const writeEvents = async (session: Session, events: ReadonlyArray<NewEvent>, now: number): Promise<void> => {
  for (const piece of Iterable.chunksOf(events, ROWS)) await writePiece(session, piece, now)
}

const writePiece = async (session: Session, events: ReadonlyArray<NewEvent>, now: number): Promise<void> => {
  const rows = await session.all<{ readonly seq: number | string; readonly id: string }>(
    `insert into blockwatcher_events (id, type, version, encoding, payload, tenant, traceparent, depth, created_at)
      values ${places(events.length, 9)} returning seq, id`,
    events.flatMap(({ id, type, version, payload, tenant, traceparent, depth }) => [
      id,
      type,
      version,
      ENCODING,
      payload,
      tenant,
      traceparent,
      depth,
      now,
    ]),
  )
  const seqs = new Map(rows.map(({ seq, id }) => [id, Number(seq)]))
  const deliveries = events.flatMap(({ id, actions }) => actions.map((action) => [seqs.get(id)!, action, now, now]))
  for (const piece of Iterable.chunksOf(deliveries, ROWS)) {
    await session.run(
      `insert into blockwatcher_action_deliveries (event_seq, action, due, created_at, state, attempts)
        values ${piece.map(() => "(?, ?, ?, ?, 'waiting', 0)").join(", ")}`,
      piece.flat(),
    )
  }
}
