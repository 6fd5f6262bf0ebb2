/*
 * Reads the deliveries whose call 0.12.0 or an earlier release took as refused after an unknown outcome. They stay until an
 * operator has checked them, because the provider may have paid. Each is a row of `blockwatcher_provider_calls` under a name
 * that is no delivery's key, so no run reads it and no sweep takes it. Its `place` holds the delivery's number, and its
 * `result` the action.
 */
import type { RecordedCall } from "./calls.ts"
import { places, type Session } from "./session.ts"

/** A delivery's store and number. */
interface Delivery {
  readonly store: string
  readonly pk: number
}

/** A call whose refusal stands, although an earlier request with its key may have taken effect. */
export interface RefusedRepeat extends Delivery, Pick<RecordedCall, "operation" | "key" | "sentAt"> {
  readonly action: string
}

const listOf = (store: string): string => `refused repeats:${store}`

/** How many of a store's refused repeats are read. Further ones show as these are dismissed. */
const READ = 1_000

/** The refused repeats among a store's deliveries, oldest first. */
export const readRefusedRepeats = async (session: Session, store: string): Promise<ReadonlyArray<RefusedRepeat>> => {
  const rows = await session.all<Omit<RefusedRepeat, "store">>(
    `select place as pk, result as action, operation, idempotency_key as "key", sent_at as "sentAt"
      from blockwatcher_provider_calls where delivery = ? order by place limit ?`,
    [listOf(store), READ],
  )
  return rows.map((row) => ({ ...row, store, pk: Number(row.pk), sentAt: Number(row.sentAt) }))
}

/** Those of a store's deliveries that have a refused repeat. */
export const withRefusedRepeat = async (
  session: Session,
  store: string,
  pks: ReadonlyArray<number>,
): Promise<ReadonlySet<number>> => {
  const rows = await session.all<{ readonly place: number | string }>(
    `select place from blockwatcher_provider_calls where delivery = ? and place in ${places(1, pks.length)}`,
    [listOf(store), ...pks],
  )
  return new Set(rows.map(({ place }) => Number(place)))
}

/** Forgets a delivery's refused repeat. Returns false if it has none. */
export const forgetRefusedRepeat = async (session: Session, { store, pk }: Delivery): Promise<boolean> =>
  (await session.run("delete from blockwatcher_provider_calls where delivery = ? and place = ?", [listOf(store), pk])) >
  0
