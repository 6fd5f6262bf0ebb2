/* Compares waits for confirmations. The console uses it too, so it imports only types. */
import type { Confirmations } from "./confirmations.ts"

/** Whether a wait is certainly no shorter than another. A tag and a number of blocks above 0 cannot be compared. */
export const covers = (wait: Confirmations, other: Confirmations): boolean =>
  typeof wait === "number" && typeof other === "number"
    ? wait >= other
    : other === 0 || wait === other || (wait === "finalized" && other === "safe")

/** The longer of a recipient's wait and its network's. It is the recipient's if they cannot be compared. */
export const longerWait = (own: Confirmations, ofNetwork: Confirmations): Confirmations =>
  covers(ofNetwork, own) ? ofNetwork : own

/**
 * The wait that a change may shorten for a recipient, or undefined if each is kept. Both lists have the recipient's own
 * wait and its network's, so a wait that only moves between the two is kept.
 */
export const lostWait = (
  before: ReadonlyArray<Confirmations>,
  after: ReadonlyArray<Confirmations>,
): Confirmations | undefined => before.find((wait) => !after.some((kept) => covers(kept, wait)))
