import type { Claimed } from "./claim.ts"
import type { Session } from "./session.ts"

/** A match that an action has applied, with the payload that it got. */
export interface Applied extends Pick<Claimed, "encoding" | "payload"> {
  /** The newest delivery that found the match canonical. */
  readonly pk: number
  readonly life: number
}

export const readApplied = async (session: Session, { action, matchId }: Claimed): Promise<Applied | null> => {
  const [row] = await session.all<Applied>(
    "select delivery_pk as pk, life, encoding, payload from blockwatcher_applied_matches where action = ? and match_id = ?",
    [action, matchId],
  )
  if (row === undefined) return null
  return {
    pk: Number(row.pk),
    life: Number(row.life),
    encoding: row.encoding === null ? null : Number(row.encoding),
    payload: row.payload,
  }
}

/** Records a match as applied, or forgets it for a retraction. A match that is applied already keeps its payload. */
export const recordApplied = (
  session: Session,
  { kind, action, matchId, pk, life, encoding, payload }: Claimed,
): Promise<number> =>
  kind === "retracted"
    ? session.run("delete from blockwatcher_applied_matches where action = ? and match_id = ?", [action, matchId])
    : session.run(
        `insert into blockwatcher_applied_matches (action, match_id, delivery_pk, life, encoding, payload)
          values (?, ?, ?, ?, ?, ?)
          on conflict (action, match_id) do update set delivery_pk = excluded.delivery_pk, life = excluded.life`,
        [action, matchId, pk, life, encoding, payload],
      )
