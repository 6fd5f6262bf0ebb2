import { type Cursor, compareCursors } from "../model/cursor.ts"
import type { NetworkRow } from "./network-row.ts"
import { StorageError } from "./error.ts"
import type { Invalidation, Retracted } from "./storage.ts"

export type InvalidationTuple = readonly [primary: number, secondary: number, cause: string, retracted: number]

export const toInvalidation = (tuple: InvalidationTuple | undefined): Invalidation | null => {
  if (tuple === undefined) return null
  const [primary, secondary, cause, retracted] = tuple
  return { from: { primary, secondary }, cause, retracted: retracted === 1 }
}

/** A canonical match. `position` is its feed position, and `kept…` is the cursor of its emission's newest member. */
export type CanonicalTuple = readonly [
  pk: number,
  primary: number,
  secondary: number,
  position: number | null,
  keptPrimary: number | null,
  keptSecondary: number | null,
]

/** Where the next step resumes. The matches between `from` and `next` are already retracted. */
interface Reached {
  readonly epoch: number
  readonly from: Cursor
  readonly next: Cursor
}

/** The result and progress of a retraction step. */
export interface Step {
  readonly retracted: Retracted
  readonly reached: Reached | null
}

/** The result when there is nothing to retract. */
export const noStep = (network: NetworkRow): Step => ({
  retracted: { matches: 0, done: true, feedPosition: network.feedPosition, shown: 0 },
  reached: null,
})

/** The smallest cursor after this one. */
export const nextCursor = ({ primary, secondary }: Cursor): Cursor => ({ primary, secondary: secondary + 1 })

/**
 * Remembers per network how far the retraction steps got, so that they do not rescan. It is kept only in memory: after
 * a restart, the scan starts at the invalidated cursor.
 */
export class RetractProgress {
  readonly #reached = new Map<string, Reached>()

  /** Where to resume the scan for canonical matches. */
  next(network: NetworkRow, from: Cursor): Cursor {
    const known = this.#reached.get(network.id)
    return known !== undefined && known.epoch === network.epoch && compareCursors(known.from, from) === 0
      ? known.next
      : nextCursor(from)
  }

  /** Call this only after the step has committed. */
  remember(network: string, { reached, retracted }: Step): Retracted {
    if (reached === null) this.#reached.delete(network)
    else this.#reached.set(network, reached)
    return retracted
  }
}

/** The caller tried to finish a rollback before all matches were retracted. */
export const retractionIncomplete = (network: string): StorageError =>
  new StorageError({
    operation: "rewind",
    reason: `network ${network} still has matches to retract; call retract until it is done`,
    retryable: false,
  })
