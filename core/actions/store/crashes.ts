/*
 * Counts the crashes that have cut off a delivery since its last result. The counts are the digits of a negative number
 * in the column `reader`, which otherwise has a value only for an unreadable payload. For example, -121 means
 * one crash among other deliveries, two alone, and that the latest run is alone too.
 */
import type { Session } from "./session.ts"

export interface Crashes {
  /** How many runs were cut off while their process was free to run other deliveries. */
  readonly amongOthers: number
  /** How many runs were cut off while they had their process to themselves. */
  readonly alone: number
  /** Whether the latest run has its process to itself. */
  readonly isAlone: boolean
}

/** Reads the counts from the column `reader`. They are null unless the delivery was cut off. */
export const crashesOf = (reader: number | null): Crashes | null =>
  reader === null || reader >= 0
    ? null
    : { amongOthers: Math.floor(-reader / 100), alone: Math.floor(-reader / 10) % 10, isAlone: reader % 10 === -1 }

/** The assignment that counts a crash of a running delivery. */
export const COUNT_CRASH = "reader = case when reader % 10 = -1 then reader + 1 - 10 else coalesce(reader, 0) - 100 end"

/** Records whether the run of a delivery that was cut off is alone. It does nothing if that is no longer held. */
export const setAlone = async (session: Session, pk: number, holder: string, isAlone: boolean): Promise<void> => {
  await session.run(
    `update blockwatcher_action_deliveries set reader = reader - reader % 10 - ${isAlone ? 1 : 0}
      where pk = ? and holder = ?`,
    [pk, holder],
  )
}
