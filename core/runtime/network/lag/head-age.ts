import { HEAD_AGE } from "../../../model/block-time.ts"
import { keepSince } from "./reading-pace.ts"
import type { SourceReports } from "./reports.ts"

/**
 * How much older than the youngest recent head a new one may be, which shows a slow node early. If heads have lately
 * arrived 2 s old, then 62 s is the limit.
 */
const GROWTH = { ms: 60_000, withinMs: 600_000 }

/**
 * How long heads must keep arriving late before that is a fault. Nodes that make up for half of this time meanwhile are
 * catching up, which is none.
 */
export const LASTS_MS = 40_000

interface Arrival {
  readonly at: number
  readonly ageMs: number
}

/** Judges whether the nodes follow the chain from behind, by how old their heads are when they arrive. */
export class HeadAge {
  readonly #lately: Array<Arrival> = []
  /** The recent arrivals of heads that were late, since the last head that was in time. */
  #late: Array<Arrival> = []
  #limitMs = HEAD_AGE.oldestMs
  #isBehind = false

  /** Whether the nodes seem to be behind, so that `isLocal` must be looked up for the verdict. */
  get isSuspect(): boolean {
    return this.#isBehind
  }

  /** Returns the age of the head, or null if that is normal. */
  judge({ poll, timedHead, isLocal }: SourceReports, now: number): number | null {
    if (poll?.clock == null || isLocal) {
      this.#isBehind = false
      return null
    }
    if (timedHead !== null) {
      const { time, seenAt, missedAt } = timedHead
      if (poll.clock !== "exact") this.#note({ at: now, ageMs: seenAt - time }, poll.clock.maxAgeMs)
      // The first head says nothing: the chain may be idle.
      else if (missedAt !== null && seenAt !== this.#lately.at(-1)?.at)
        this.#noteExact({ at: seenAt, ageMs: missedAt - time })
    }
    return this.#isBehind && isLocal === false ? this.#late.at(-1)!.ageMs : null
  }

  #noteExact(arrival: Arrival): void {
    keepSince(this.#lately, arrival, GROWTH.withinMs)
    const leastMs = Math.max(0, Math.min(...this.#lately.map(({ ageMs }) => ageMs)))
    if (!this.#isBehind) this.#limitMs = Math.min(HEAD_AGE.oldestMs, leastMs + GROWTH.ms)
    this.#note(arrival, this.#limitMs)
  }

  #note(arrival: Arrival, limitMs: number): void {
    if (arrival.ageMs <= limitMs - (this.#isBehind ? GROWTH.ms / 2 : 0) || arrival.ageMs > HEAD_AGE.credibleMs) {
      this.#late = []
      this.#isBehind = false
      return
    }
    keepSince(this.#late, arrival, LASTS_MS)
    const first = this.#late[0]!
    const spanMs = arrival.at - first.at
    this.#isBehind ||= spanMs >= LASTS_MS && first.ageMs - arrival.ageMs < spanMs / 2
  }
}
