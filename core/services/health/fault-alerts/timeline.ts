/* Decides when a fault has lasted long enough to be sent, and when it has been gone long enough to be over. */
import { knownRow } from "../../../model/causes.ts"
import { type FaultRef, idOf } from "./root-faults.ts"

export const DUE_AFTER_MS = 60_000

/** A fault that has not been sent may be gone this long without starting anew, as between two retries. */
const GAP_MS = 15_000

/** How long a fault must be gone, by how often it has ended within `RECENT_MS`. So one that flaps keeps one alert. */
const OVER_AFTER_MS = [30_000, 60_000, 90_000, 900_000]
const RECENT_MS = 3_600_000

/** A process that has taken an alert over needs this long to run into the same fault. */
const AFTER_TAKE_OVER_MS = 75_000

/** Replaces `AFTER_TAKE_OVER_MS` for a fault that shows only after a network has been watched for a while. */
const SLOW_TO_SHOW_MS = 240_000

/**
 * What a look at the faults shows of one. It is `hidden` while something that it needs fails or starts, and `doubtful` if a
 * part of the list could not be read.
 */
export type Sighting = "present" | "hidden" | "doubtful" | "absent"

interface Entry {
  readonly ref: FaultRef
  readonly firstAt: number
  presentMs: number
  isPresent: boolean
  goneAt: number | null
  /** How long the fault must be gone to count as over. */
  patienceMs: number
  hasAlert: boolean
  /**
   * The time before which the fault cannot count as over, after its alert was taken over. Seeing the fault clears it.
   */
  unknownUntil: number
}

export class Timeline {
  readonly #entries = new Map<string, Entry>()
  /** By id, when its recent alerts ended. */
  readonly #ends = new Map<string, ReadonlyArray<number>>()
  #lookedAt = 0

  #entry(ref: FaultRef, now: number): Entry {
    const fresh = { ref, firstAt: now, presentMs: 0, isPresent: false, goneAt: null, unknownUntil: 0 }
    const entry = this.#entries.get(idOf(ref)) ?? { ...fresh, patienceMs: GAP_MS, hasAlert: false }
    this.#entries.set(idOf(ref), entry)
    return entry
  }

  /** Records a look. Returns the ids of the faults that are over now, each with the time at which it went. */
  look(
    present: ReadonlyArray<FaultRef>,
    sighting: (ref: FaultRef) => Sighting,
    now: number,
  ): ReadonlyMap<string, number> {
    const over = new Map<string, number>()
    for (const ref of present) this.#entry(ref, now)
    for (const [key, entry] of this.#entries) {
      const seen = sighting(entry.ref)
      if (seen === "present" && entry.isPresent) entry.presentMs += Math.max(0, now - this.#lookedAt)
      entry.isPresent = seen === "present"
      if (entry.isPresent) entry.unknownUntil = 0
      entry.goneAt = seen === "present" || seen === "hidden" ? null : Math.min(entry.goneAt ?? now, now)
      const patienceMs = seen === "doubtful" && entry.hasAlert ? OVER_AFTER_MS.at(-1)! : entry.patienceMs
      if (entry.goneAt === null || now - entry.goneAt < patienceMs || now < entry.unknownUntil) continue
      this.#entries.delete(key)
      over.set(key, entry.goneAt)
      if (entry.hasAlert) this.#ends.set(key, [...this.#recentEnds(key, now), now])
    }
    for (const key of this.#ends.keys()) if (this.#recentEnds(key, now).length === 0) this.#ends.delete(key)
    this.#lookedAt = now
    return over
  }

  #recentEnds(key: string, now: number): ReadonlyArray<number> {
    return (this.#ends.get(key) ?? []).filter((at) => now - at < RECENT_MS)
  }

  /** Records that a fault has an alert, in this process or another. */
  alerted(ref: FaultRef, now: number): void {
    const entry = this.#entry(ref, now)
    const usual = OVER_AFTER_MS[this.#recentEnds(idOf(ref), now).length] ?? OVER_AFTER_MS.at(-1)!
    entry.patienceMs = Math.max(entry.patienceMs, usual)
    entry.hasAlert = true
  }

  takenOver(ref: FaultRef, cause: string, now: number): void {
    this.alerted(ref, now)
    this.#entry(ref, now).unknownUntil = now + (knownRow(cause)?.isSlowToShow ? SLOW_TO_SHOW_MS : AFTER_TAKE_OVER_MS)
  }

  clear(): void {
    this.#entries.clear()
  }

  isDue(ref: FaultRef): boolean {
    return (this.#entries.get(idOf(ref))?.presentMs ?? 0) >= DUE_AFTER_MS
  }

  firstSeenAt(ref: FaultRef): number {
    return this.#entries.get(idOf(ref))?.firstAt ?? this.#lookedAt
  }
}
