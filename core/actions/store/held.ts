/* What the hold reads and changes in an event store. */
import { restoredAt } from "../../storage/generation.ts"
import { TABLE_ID } from "../../storage/operations/copies.ts"
import type { Session } from "./session.ts"

export const readTableId = async (session: Session): Promise<string | null> => {
  const [row] = await session.all<{ readonly id: string | null }>(TABLE_ID[session.database])
  return row!.id
}

const IS_HELD = "state = 'parked' and code = 'held'"

export const hasHeld = async (session: Session): Promise<boolean> =>
  (await session.all(`select 1 as found from blockwatcher_action_deliveries where ${IS_HELD} limit 1`)).length > 0

/** Lets the held deliveries wait again. They keep their attempts and their order, because they have not run. */
export const requeueHeld = (session: Session): Promise<number> =>
  session.run(
    `update blockwatcher_action_deliveries set state = 'waiting', code = null, reason = null where ${IS_HELD}`,
  )

export interface Undecided {
  readonly pk: number
  readonly state: "waiting" | "running" | "parked"
}

/**
 * Reads the unfinished deliveries from before a restore, and those that follow from them. Any of them could change the
 * books after the operator has corrected them. One that the operator has retried is decided, unless it is parked again.
 *
 * @param withMatches whether this is the runtime's store, which knows the times of matches
 */
export const readUndecided = async (
  session: Session,
  withMatches: boolean,
  generation: number,
  limit: number,
): Promise<ReadonlyArray<Undecided>> => {
  const ofMatch = "(select event_time from matches where pk = e.match_pk)"
  const rows = await session.all<Undecided>(
    `select d.pk, d.state from blockwatcher_action_deliveries d join blockwatcher_events e on e.seq = d.event_seq
      where d.state in ('waiting', 'running', 'parked')
        and (${withMatches ? `coalesce(${ofMatch}, e.created_at)` : "e.created_at"} <= ?
          or e.doubt in ('restored', 'repaired') or d.code in ('restored', 'records_lost'))
        and (coalesce(d.doubted_in, 0) <> ? or (d.state = 'parked' and d.code <> 'held'))
      order by d.pk limit ?`,
    [restoredAt(generation), generation, limit],
  )
  return rows.map(({ pk, state }) => ({ pk: Number(pk), state }))
}
