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

/** Cancels many possible duplicates, except those whose event another action has not run. That action may be gone for good. */
export const cancelManyDuplicates = changeMany(
  CANCEL,
  `and not exists (select 1 from blockwatcher_action_deliveries twin
    where twin.event_seq = blockwatcher_action_deliveries.event_seq
      and (twin.state in ('waiting', 'running') or twin.code = 'unknown_action'))`,
)
