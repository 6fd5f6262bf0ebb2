/* The runner's statements on `blockwatcher_retracted_payments`, which storage/retracted-payments.ts describes. */
import { noteRetractionSql, subjectsOf } from "../../storage/retracted-payments.ts"
import { IN_LIST, numberOf, type Session } from "./session.ts"

/** The first retraction of a subject that an action has got. */
export interface Retraction {
  readonly subject: string
  readonly action: string
  readonly matchId: string
  /** The `pk` of its delivery. */
  readonly pk: number
  /** The time of the retracted match, in ms. Null if it has none, or is no longer stored. */
  readonly occurredAt: number | null
}

export const readRetractions = async (
  session: Session,
  subjects: ReadonlyArray<string>,
): Promise<ReadonlyArray<Retraction>> => {
  const rows = await session.all<Retraction>(
    `select r.subject, r.action, r.match_id as "matchId", r.delivery_pk as pk,
        (select m.event_time from blockwatcher_action_deliveries d join blockwatcher_events e on e.seq = d.event_seq
          join matches m on m.pk = e.match_pk where d.pk = r.delivery_pk) as "occurredAt"
      from blockwatcher_retracted_payments r where r.subject ${IN_LIST[session.database]}`,
    [subjects],
  )
  return rows.map((row) => ({ ...row, pk: Number(row.pk), occurredAt: numberOf(row.occurredAt) }))
}

/** Notes that the deliveries of an event retract the match in `payload`. */
export const noteRetraction = async (
  session: Session,
  matchId: string,
  event: string,
  payload: string,
): Promise<void> => {
  for (const subject of subjectsOf(payload))
    await session.run(noteRetractionSql("?", "?", "?"), [subject, matchId, event])
}
