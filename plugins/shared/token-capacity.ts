/* Shares out the places that a watched address has for tokens which anyone may have sent. */

/** The most such tokens with a balance that are added. As many empty ones can stay beside them. */
export const TOKEN_CAPACITY = 20

/** The most empty tokens that page without taking a place. */
export const MAX_EMPTY = 150

/** How long an empty token keeps its place, so that its monitor can still report the loss, as after an outage. */
const KEEPS_EMPTY_MS = 12 * 3_600_000

interface Placed {
  /** The time since which inspections have found none of the token, in ms since 1970. */
  readonly emptyAt?: number | undefined
}

/**
 * Gives places to waiting tokens in their order, and takes them from those that have been empty longest. For example,
 * twenty airdrops have left, and a grant comes. The grant is admitted at once, and one airdrop is displaced as soon as it
 * has been empty for twelve hours.
 */
export const shareCapacity = <Kept extends Placed, Waiting>(
  kept: ReadonlyArray<Kept>,
  waiting: ReadonlyArray<Waiting>,
  now: number,
) => {
  const empty = kept.filter(({ emptyAt }) => emptyAt !== undefined).toSorted((a, b) => a.emptyAt! - b.emptyAt!)
  const idle = empty.filter(({ emptyAt }) => now - emptyAt! >= KEEPS_EMPTY_MS)
  const free = TOKEN_CAPACITY - kept.length + Math.min(empty.length, idle.length + TOKEN_CAPACITY)
  const admitted = waiting.slice(0, Math.max(0, free))
  const displaced = idle.slice(0, Math.max(0, kept.length + admitted.length - TOKEN_CAPACITY))
  return { admitted, displaced, isFull: waiting.length >= free }
}
