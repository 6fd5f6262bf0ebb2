/**
 * A network keeps up if no confirmed block waits this long to be read. Once one waits `LATE_MS`, the network must gain
 * on the head.
 */
const PROMPT_MS = 15_000
const LATE_MS = 45_000

/** How long a network may fail to gain on the head, and how long a catch-up may take however fast it gains. */
const WINDOW_MS = 100_000

/** The time for the catch-up after an error. Its fault must begin before people are told that the error is over. */
const AFTER_ERROR_MS = 20_000

/** How many times the chain's pace counts as gaining after a setback. Less could be noise, and the fault would flap. */
const CLEAR_GAIN = 1.2

/** The time for one batch of a catch-up: at least this, or this many times the longest so far. */
const BATCH = { ms: 600_000, longest: 3 }

const SEPARATE_OUTAGES_MS = 300_000

/** The longest step by which finality advances, as a multiple of the final block's distance from the head. */
const LONGEST_STEP = 2

export interface Position {
  /** When the network was at this position, in ms. */
  readonly at: number
  readonly head: number
  readonly confirmed: number
  readonly read: number
}

const lagOf = ({ head, read }: Position): number => head - read

/**
 * Judges whether a network loses ground, or takes long to catch up. The lag grows during every batch, so it is compared only where batches ended.
 * It is measured to the head, because confirmed blocks can come in large steps. No block's time is trusted.
 */
export class ReadingPace {
  /** The positions of the last `WINDOW_MS`, and one before. */
  readonly #recent: Array<Position> = []
  /** The ends of batches in the last `WINDOW_MS`, and one before. */
  #ends: Array<Position> = []
  #best: Position | null = null
  #longestMs = 0
  #isBehind = false
  #outageAt = -Infinity
  /** When the network was last unable to read, and how long it has from then on to read what was confirmed. */
  #grace = { from: -Infinity, ms: WINDOW_MS }

  /** Forgets the ground that was lost for another reason. A network that was behind must still catch up. */
  excuse(at: number): void {
    this.#best = null
    this.#grace = { from: at, ms: WINDOW_MS }
  }

  /**
   * Forgets the ground that the network lost in an outage, unless the last outage was recent and is not made up for.
   * Otherwise errors that keep coming would hide any lag.
   */
  excuseOutage(at: number): void {
    if (at - this.#outageAt >= SEPARATE_OUTAGES_MS) this.excuse(at)
    if (this.#recent.length > 0) this.#grace = { from: at, ms: AFTER_ERROR_MS }
    this.#outageAt = at
  }

  /** Returns null if the network keeps up, and otherwise an earlier position from which to show its pace. */
  judge(now: Position): Position | null {
    keepSince(this.#recent, now, WINDOW_MS)
    const oldest = this.#recent.find(({ confirmed }) => confirmed > now.read) ?? now
    const waitedMs = now.at - oldest.at
    const last = this.#ends.at(-1) ?? now
    if (waitedMs < PROMPT_MS) this.#isBehind = false
    if (now.read >= now.confirmed) this.#outageAt = -Infinity
    if (this.#best === null || waitedMs < PROMPT_MS || now.read < last.read) {
      this.#best = now
      this.#ends = [now]
    } else if (now.read > last.read) {
      this.#longestMs = Math.max(this.#longestMs, now.at - last.at)
      keepSince(this.#ends, now, WINDOW_MS)
      if (this.#gains(now, this.#best)) [this.#best, this.#isBehind] = [now, this.#isBehind && waitedMs >= LATE_MS]
    }
    this.#isBehind ||= this.#isFarBehind(now, oldest) || (waitedMs >= LATE_MS && this.#hasLost(now, this.#best))
    return this.#isBehind ? this.#earlierOf(this.#best) : null
  }

  /**
   * Returns the position from which to show the pace. While the network gains, `best` is the newest, and shows none.
   */
  #earlierOf(best: Position): Position {
    return this.#ends[0]!.at < best.at ? this.#ends[0]! : best
  }

  /**
   * Whether confirmed blocks have waited too long, and are more than one step of finality can explain.
   *
   * @param oldest the first position at which an unread block was confirmed
   */
  #isFarBehind({ at, head, confirmed, read }: Position, oldest: Position): boolean {
    const { from, ms } = oldest.at <= this.#grace.from ? this.#grace : { from: oldest.at, ms: WINDOW_MS }
    return at - from >= ms && confirmed - read > LONGEST_STEP * (head - confirmed)
  }

  #gains(now: Position, best: Position): boolean {
    if (lagOf(now) < lagOf(best) * (this.#isBehind ? 1 / CLEAR_GAIN : 1)) return true
    const from = this.#ends[0]!
    return now.at - best.at >= WINDOW_MS && now.read - from.read > CLEAR_GAIN * (now.head - from.head) + 1
  }

  #hasLost(now: Position, best: Position): boolean {
    const last = this.#ends.at(-1)!
    if (last.at - best.at >= WINDOW_MS) return true
    // Even if the batch under way holds all that was confirmed, it comes too late to be a gain.
    if (now.at - best.at >= WINDOW_MS && now.head - last.confirmed > lagOf(best)) return true
    return now.at - last.at >= Math.max(BATCH.ms, BATCH.longest * this.#longestMs)
  }
}

/** Appends an entry, and keeps only one that is at least `ms` older. */
export const keepSince = <Entry extends { readonly at: number }>(all: Array<Entry>, entry: Entry, ms: number): void => {
  all.push(entry)
  while (all.length > 1 && entry.at - all[1]!.at >= ms) all.shift()
}
