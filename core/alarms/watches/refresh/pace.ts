import { hash } from "node:crypto"
import { addressKey, type Derivation } from "../../../model/watch.ts"
import { stateOf } from "../state.ts"
import { waitToContinue } from "./unfinished-search.ts"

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
  const { monitors, recheckAt, unfinishedSearch } = stateOf(last)
  const early = Number.parseInt(hash("sha256", addressKey(last)).slice(0, 8), 16) % DAILY.spreadMs
  const retirements = Object.values(monitors).map(({ goneAt = Infinity }) => goneAt + RETIRE_AFTER_MS)
  const coming = retirements.filter((at) => at > last.inspectedAt!)
  if (unfinishedSearch) coming.push(last.inspectedAt! + waitToContinue(unfinishedSearch))
  return Math.min(last.inspectedAt! + DAILY.mostMs - early, recheckAt ?? Infinity, ...coming)
}

/**
 * Each cause may act `burst` times at once, and then once in `everyMs`. They are counted apart, so that what strangers can
 * cause delays nothing else. `clue`, `trifle` and `fee` lead to the cheap `hasAcquired`, and the others to
 * an inspection.
 */
const LIMITS = {
  /** A change of code or control. */
  control: { burst: 10, everyMs: 6 * HOUR },
  /** A loss that a monitor has reported. */
  alarm: { burst: 10, everyMs: 6 * HOUR },
  /** A new token that `hasAcquired` has found. */
  acquired: { burst: 10, everyMs: 6 * HOUR },
  /** What `findArrivals` has found. It has no limit, because each asset is reported once. */
  arrival: { burst: 1, everyMs: 0 },
  /** A fall that is no alarm, or a transaction of the address. */
  clue: { burst: 20, everyMs: 3 * HOUR },
  /** A very small fall. */
  trifle: { burst: 5, everyMs: 6 * HOUR },
  /** A still smaller fall of the coin, which shows that an account has sent a transaction. */
  fee: { burst: 10, everyMs: 6 * HOUR },
}

export type Cause = keyof typeof LIMITS

/** What is counted against a limit. */
export interface Counted {
  readonly cause: Cause
  /** The monitor that has caused it, if that only warns. A stranger may control such a monitor, so each is counted apart. */
  readonly suspect?: string | undefined
}

/** The limit of each cause for a monitor that only warns. */
const SUSPECT_LIMIT = { burst: 3, everyMs: 24 * HOUR }

export const counterOf = ({ cause, suspect = "" }: Counted): string => `${cause} ${suspect}`

const limitOf = ({ cause, suspect }: Counted) => (suspect === undefined ? LIMITS[cause] : SUSPECT_LIMIT)

export const needsInspection = (cause: Cause): boolean => cause !== "clue" && cause !== "trifle" && cause !== "fee"

/** Counts how often each cause has acted for one address, against `LIMITS`. */
export class Allowances {
  /** The time at which each cause has its whole burst again. */
  readonly #wholeAt = new Map<string, number>()

  has(counted: Counted, now: number): boolean {
    const { burst, everyMs } = limitOf(counted)
    return everyMs === 0 || (this.#wholeAt.get(counterOf(counted)) ?? now) - now <= (burst - 1) * everyMs
  }

  spend(counted: Counted, now: number): void {
    const counter = counterOf(counted)
    if (this.has(counted, now))
      this.#wholeAt.set(counter, Math.max(now, this.#wholeAt.get(counter) ?? now) + limitOf(counted).everyMs)
  }
}
