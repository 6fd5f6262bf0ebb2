import type { DeliveryName } from "../model/keys.ts"
import { places, type Session } from "./session.ts"
import type { DeliveryState } from "./views.ts"

const AGAIN = `update blockwatcher_action_deliveries
  set state = 'waiting', due = ?, attempts = 0, code = null, reason = null, reader = null, settled_at = null`

const CANCEL = "update blockwatcher_action_deliveries set state = 'cancelled', settled_at = ?"

const changeOne =
  (update: string) =>
  async (session: Session, pk: number, from: ReadonlyArray<DeliveryState>, now: number): Promise<boolean> =>
    (await session.run(`${update} where pk = ? and state in ${places(1, from.length)}`, [now, pk, ...from])) > 0

/** Requeues a delivery with a fresh attempt count. Returns false if its state is not in `from`. */
export const startAgain = changeOne(AGAIN)

/** Cancels a delivery. Returns false if its state is not in `from`. */
export const cancelDelivery = changeOne(CANCEL)

const changeMany =
  (update: string, condition: string) =>
  async (
    session: Session,
    pks: ReadonlyArray<number>,
    from: ReadonlyArray<DeliveryState>,
    now: number,
  ): Promise<ReadonlySet<number>> => {
    const rows = await session.all<{ readonly pk: number | string }>(
      `${update} where pk in ${places(1, pks.length)} and state in ${places(1, from.length)} ${condition} returning pk`,
      [now, ...pks, ...from],
    )
    return new Set(rows.map(({ pk }) => Number(pk)))
  }

/** Requeues many deliveries, except those with an unknown outcome. Returns the `pk` of the changed ones. */
export const startManyAgain = changeMany(AGAIN, "and (state <> 'parked' or code <> 'outcome_unknown')")

/** Cancels many deliveries, and returns the `pk` of the changed ones. */
export const cancelMany = changeMany(CANCEL, "")

const HAS_NOT_RUN = "twin.state in ('waiting', 'running', 'failed')"

/**
 * Cancels many possible duplicates, except those whose twin has not run, because its action or monitor may be gone for good.
 * A twin of another monitor has another event, so any match in the same block counts as one.
 */
export const cancelManyDuplicates = changeMany(
  CANCEL,
  `and not exists (select 1 from blockwatcher_action_deliveries twin
    where twin.event_seq = blockwatcher_action_deliveries.event_seq
      and (${HAS_NOT_RUN} or twin.code = 'unknown_action'))
  and (select coalesce(primary_pos, -1) from blockwatcher_events where seq = event_seq) not in (
    select e.primary_pos from blockwatcher_action_deliveries twin cross join blockwatcher_events e
      where ${HAS_NOT_RUN} and e.seq = twin.event_seq and e.primary_pos is not null)`,
)

/** Reads the other deliveries of a delivery's event that have ended because no process had their action. */
export const readAbandonedTwins = async (session: Session, pk: number): Promise<ReadonlyArray<DeliveryName>> => {
  const rows = await session.all<DeliveryName>(
    `select twin.pk, twin.action, e.id as event from blockwatcher_action_deliveries d
      join blockwatcher_events e on e.seq = d.event_seq join blockwatcher_action_deliveries twin on twin.event_seq = e.seq
      where d.pk = ? and twin.code = 'unknown_action'`,
    [pk],
  )
  return rows.map((row) => ({ ...row, pk: Number(row.pk) }))
}
