import { IN_LIST, type Session } from "./session.ts"

/** Why a delivery is no longer retried automatically. */
export type Code =
  | "attempts_exhausted"
  | "call_diverged"
  | "call_refused"
  | "crashed"
  | "restored"
  | "event_chain_limit"
  | "maybe_duplicate"
  | "outcome_unknown"
  | "payload_unreadable"
  | "unknown_action"

/** A delivery that this process holds. */
export interface Held {
  readonly pk: number
  readonly holder: string
}

/** The concatenation keeps the planner from the index of running deliveries, which is full of those that have ended. */
const IS_HELD = "state || '' = 'running' and holder = ?"

const HELD = `where pk = ? and ${IS_HELD}`

const SUCCEEDED = "state = 'succeeded', code = null, reason = null, settled_at = ?"

/** The statement of `succeed`. Its values are the time, the delivery's `pk` and its holder. */
export const SUCCEED_HELD = `update blockwatcher_action_deliveries set holder = null, lease_until = null, ${SUCCEEDED} ${HELD}`

/** Another runner has claimed the delivery, or an operator has changed it. */
export class Lost extends Error {
  override readonly name = "Lost"

  constructor() {
    super("the delivery is not held any more")
  }
}

const change = async (
  session: Session,
  { pk, holder }: Held,
  sets: string,
  values: ReadonlyArray<string | number | null>,
) => {
  const changed = await session.run(
    `update blockwatcher_action_deliveries set holder = null, lease_until = null, ${sets} ${HELD}`,
    [...values, pk, holder],
  )
  if (changed === 0) throw new Lost()
}

/**
 * What the column `reader` says of a succeeded delivery.
 * - `standing`: a `whileStanding` action has handled it in another database, which must therefore show that.
 * - `replaced`: a repair has taken its place.
 * - `plain`: an `Action.make` has committed in another database, which must therefore have its handled record.
 * - `unwritten`: an `Action.make` has run without writing to that database.
 */
export const SUCCESS_MARKS = { standing: 0, replaced: 1, plain: 2, unwritten: 3 } as const

/**
 * Marks a delivery as succeeded. Like the other updates of one delivery, it throws `Lost` if that is no longer held.
 */
export const succeed = (session: Session, held: Held, now: number, mark: number | null): Promise<void> =>
  change(session, held, `${SUCCEEDED}, reader = ?`, [now, mark])

/** Locks a holder's deliveries until the transaction ends. Returns those that it still holds. */
export const holdDeliveries = async (
  session: Session,
  holder: string,
  pks: ReadonlyArray<number>,
): Promise<ReadonlySet<number>> => {
  const lock = session.database === "postgres" ? "order by pk for update" : ""
  const rows = await session.all<{ readonly pk: number | string }>(
    `select pk from blockwatcher_action_deliveries
      where pk ${IN_LIST[session.database]} and ${IS_HELD} ${lock}`,
    [pks, holder],
  )
  return new Set(rows.map(({ pk }) => Number(pk)))
}

/** Marks deliveries as succeeded. Lock them with `holdDeliveries` first. */
export const succeedAll = async (session: Session, pks: ReadonlyArray<number>, now: number): Promise<void> => {
  await session.run(
    `update blockwatcher_action_deliveries set holder = null, lease_until = null, ${SUCCEEDED}
      where pk ${IN_LIST[session.database]}`,
    [now, pks],
  )
}

/** Fails a delivery permanently. */
export const fail = (
  session: Session,
  held: Held,
  end: { readonly attempts: number; readonly code: Code; readonly reason: string },
  now: number,
): Promise<void> =>
  change(session, held, "state = 'failed', attempts = ?, code = ?, reason = ?, settled_at = ?", [
    end.attempts,
    end.code,
    end.reason,
    now,
  ])

/** Parks a delivery until an operator or a newer build resumes it. */
export const park = (
  session: Session,
  held: Held,
  end: { readonly code: Code; readonly reason: string; readonly reader: number | null },
): Promise<void> =>
  change(session, held, "state = 'parked', code = ?, reason = ?, reader = ?", [end.code, end.reason, end.reader])

/** Schedules the next attempt, and forgets earlier crashes, since this run has had a result. */
export const retryLater = (
  session: Session,
  held: Held,
  next: { readonly attempts: number; readonly due: number; readonly reason: string },
): Promise<void> =>
  change(session, held, "state = 'waiting', attempts = ?, due = ?, reason = ?, reader = null", [
    next.attempts,
    next.due,
    next.reason,
  ])

/** Releases a delivery without counting an attempt. */
export const giveBack = (session: Session, held: Held, now: number): Promise<void> =>
  change(session, held, "state = 'waiting', due = ?", [now])

/** Extends a delivery's lease. */
export const extend = async (session: Session, { pk, holder }: Held, until: number): Promise<void> => {
  const changed = await session.run(`update blockwatcher_action_deliveries set lease_until = ? ${HELD}`, [
    until,
    pk,
    holder,
  ])
  if (changed === 0) throw new Lost()
}

/** Throws `Lost` unless the delivery is held under an unexpired lease. */
export const checkHeld = async (session: Session, { pk, holder }: Held, now: number): Promise<void> => {
  const rows = await session.all(`select pk from blockwatcher_action_deliveries ${HELD} and lease_until > ?`, [
    pk,
    holder,
    now,
  ])
  if (rows.length === 0) throw new Lost()
}
