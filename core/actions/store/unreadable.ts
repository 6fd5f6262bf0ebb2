import type { StoredPayload } from "../model/stored-payload.ts"
import { places, type Session } from "./session.ts"

/** A delivery that is parked because its payload could not be read. */
export interface UnreadableRow {
  readonly pk: number
  readonly type: string
  readonly payload: StoredPayload
  /** The type version that failed to read it. Null if the encoding was the problem. */
  readonly reader: number | null
}

/** A page of an action's unreadable deliveries, in key order. */
export const readUnreadable = async (
  session: Session,
  withMatches: boolean,
  action: string,
  after: number,
  limit: number,
): Promise<ReadonlyArray<UnreadableRow>> => {
  const rows = await session.all<{ readonly [column: string]: unknown }>(
    `select d.pk, d.reader, e.type, e.version, e.encoding,
        ${withMatches ? "coalesce(e.payload, (select payload from matches where pk = e.match_pk))" : "e.payload"} as payload
      from blockwatcher_action_deliveries d join blockwatcher_events e on e.seq = d.event_seq
      where d.action = ? and d.state = 'parked' and d.pk > ? and d.code = 'payload_unreadable' order by d.pk limit ?`,
    [action, after, limit],
  )
  return rows.map((row) => ({
    pk: Number(row["pk"]),
    type: row["type"] as string,
    payload: {
      version: Number(row["version"]),
      encoding: row["encoding"] === null ? null : Number(row["encoding"]),
      text: row["payload"] as string | null,
    },
    reader: row["reader"] === null ? null : Number(row["reader"]),
  }))
}

/** Requeues unreadable deliveries. */
export const tryAgain = async (session: Session, pks: ReadonlyArray<number>, now: number): Promise<void> => {
  await session.run(
    `update blockwatcher_action_deliveries set state = 'waiting', due = ?, code = null, reason = null, reader = null
      where state = 'parked' and code = 'payload_unreadable' and pk in ${places(1, pks.length)}`,
    [now, ...pks],
  )
}
