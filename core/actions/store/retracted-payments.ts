/* The runner's statements on `blockwatcher_retracted_payments`, which storage/retracted-payments.ts describes. */
import { noteRetractionSql, subjectsOf } from "../../storage/retracted-payments.ts"
import { IN_LIST, type Session } from "./session.ts"

/** The first retraction of a subject that an action has got. */
export interface Retraction {
  readonly subject: string
  readonly action: string
  readonly matchId: string
  /** The `pk` of its delivery. */
  readonly pk: number
}

export const readRetractions = async (
  session: Session,
  subjects: ReadonlyArray<string>,
): Promise<ReadonlyArray<Retraction>> => {
  const rows = await session.all<Retraction>(
    `select subject, action, match_id as "matchId", delivery_pk as pk from blockwatcher_retracted_payments
      where subject ${IN_LIST[session.database]}`,
    [subjects],
  )
  return rows.map((row) => ({ ...row, pk: Number(row.pk) }))
}

/** Notes that the deliveries of an event retract the match in `payload`. */
export const noteRetraction = async (session: Session, event: string, payload: string): Promise<void> => {
  for (const subject of subjectsOf(payload)) await session.run(noteRetractionSql("?", "?"), [subject, event])
}
