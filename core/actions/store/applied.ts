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
const recordApplied = (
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

/** A change of the applied matches: the delivery that applies or reverts one. */
export type RowChange = Claimed

export const writeChanges = async (session: Session, changes: ReadonlyArray<RowChange>): Promise<void> => {
  for (const change of changes) await recordApplied(session, change)
}

/** The actions that have applied matches, and until when a process has announced each. One index lookup per action. */
export const readAppliers = async (
  session: Session,
): Promise<ReadonlyArray<{ readonly action: string; readonly knownUntil: number }>> => {
  const rows = await session.all<{ readonly action: string; readonly known: number | string | null }>(
    `with recursive names (action) as (
      select min(action) from blockwatcher_applied_matches
      union all
      select (select min(a.action) from blockwatcher_applied_matches a where a.action > names.action)
        from names where names.action is not null
    ) select action, (select max(k.known_until) from blockwatcher_known_actions k where k.action = names.action) as known
      from names where action is not null`,
  )
  return rows.map(({ action, known }) => ({ action, knownUntil: Number(known ?? 0) }))
}
