import { hash } from "node:crypto"
import { addressKey, type Derivation } from "../../../model/watch.ts"
import { stateOf } from "../state.ts"

/* When an address is inspected again. */

const HOUR = 3_600_000

/** After this time, the monitors of former controllers are retired. */
export const RETIRE_AFTER_MS = 7 * 24 * HOUR

/** The time after which a refresh that changed something is repeated, because a fork may undo what it saw, or more may follow unseen. */
export const RECHECK_MS = HOUR / 4

/** The period of routine inspections. Each address has its own, between 21 and 24 hours, so that those added together drift apart. */
const DAILY = { mostMs: 24 * HOUR, spreadMs: 3 * HOUR }

/** Returns the time of an address's next routine inspection, in ms since 1970. */
export const scheduledAt = (last: Derivation): number => {
  const { monitors, recheckAt } = stateOf(last)
  const early = Number.parseInt(hash("sha256", addressKey(last)).slice(0, 8), 16) % DAILY.spreadMs
  const retirements = Object.values(monitors).map(({ goneAt = Infinity }) => goneAt + RETIRE_AFTER_MS)
  const coming = retirements.filter((at) => at > last.inspectedAt!)
  return Math.min(last.inspectedAt! + DAILY.mostMs - early, recheckAt ?? Infinity, ...coming)
}

/**
 * Each cause may act `burst` times at once, and then once in `everyMs`. They are counted apart, so that what strangers can
 * cause delays nothing else. The first three lead to an inspection, and the others to the cheaper `hasAcquired`.
 */
const LIMITS = {
  control: { burst: 10, everyMs: 6 * HOUR },
  alarm: { burst: 10, everyMs: 6 * HOUR },
  arrival: { burst: 10, everyMs: 6 * HOUR },
  clue: { burst: 20, everyMs: 3 * HOUR },
  trifle: { burst: 5, everyMs: 6 * HOUR },
}

export type Cause = keyof typeof LIMITS

export const needsInspection = (cause: Cause): boolean => cause !== "clue" && cause !== "trifle"

/** Counts how often each cause has acted for one address, against `LIMITS`. */
export class Allowances {
  /** The time at which each cause has its whole burst again. */
  readonly #wholeAt = new Map<Cause, number>()

  has(cause: Cause, now: number): boolean {
    const { burst, everyMs } = LIMITS[cause]
    return (this.#wholeAt.get(cause) ?? now) - now <= (burst - 1) * everyMs
  }

  spend(cause: Cause, now: number): void {
    if (this.has(cause, now))
      this.#wholeAt.set(cause, Math.max(now, this.#wholeAt.get(cause) ?? now) + LIMITS[cause].everyMs)
  }
}
