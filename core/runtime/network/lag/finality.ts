import type { SourcePoll } from "../../../plugin/contract/source.ts"
import type { SourceReports } from "./reports.ts"

/** How many times the usual wait a block may take to become final. If 15 minutes are usual, 45 are a stall. */
const USUAL_WAITS = 3

/** How long a block may wait if the source does not know what is usual. Small rollups settle only every few hours. */
const UNKNOWN_MS = 5 * 3_600_000

/**
 * How many blocks of a local chain may wait to become final. Development nodes finalize at a depth of up to 64 blocks,
 * whatever their clock says.
 */
const LOCAL_DEPTH = 72

const CREEPING_STEPS = 3

/** The newest final primary of a poll that has `finality`. */
export const finalOf = ({ finality, confirmed }: SourcePoll): number => finality?.primary ?? confirmed

/** Judges whether blocks wait too long to become final. It goes by their times, so a restart hides nothing. */
export class Finality {
  #last: { readonly confirmed: number; readonly ageMs: number } | null = null
  /** The shortest wait after which the final block has moved. Unlike the longest, it learns nothing from a stall. */
  #usualMs: number | null = null
  /** How many verdicts in a row have found that the final block had moved. */
  #steps = 0
  #isStalled = false
  /** Whether finality seems stalled, so that `isLocal` and `firstUnconfirmed` must be looked up for the verdict. */
  isSuspect = false

  /** Returns how long the first block that is not final has waited, or null if that is normal. */
  judge({ poll, timedHead, isLocal, firstUnconfirmed }: SourceReports, now: number): number | null {
    this.isSuspect = false
    if (poll?.finality == null || timedHead === null || finalOf(poll) >= poll.latest) return this.#verdict(null)
    const { latest, finality } = poll
    const confirmed = finalOf(poll)
    const chainNow = timedHead.time + (isLocal ? 0 : now - timedHead.seenAt)
    const ageMs = chainNow - finality.time
    if (this.#last !== null && confirmed > this.#last.confirmed) {
      this.#usualMs = Math.min(this.#usualMs ?? Infinity, this.#last.ageMs)
      this.#steps++
    } else this.#steps = 0
    this.#last = { confirmed, ageMs }
    const limitMs =
      finality.usualMs == null
        ? Math.max(UNKNOWN_MS, USUAL_WAITS * (this.#usualMs ?? 0))
        : USUAL_WAITS * finality.usualMs
    const allowedMs = this.#isStalled ? (limitMs * (USUAL_WAITS - 1)) / USUAL_WAITS : limitMs
    this.isSuspect = ageMs > allowedMs && !(isLocal && latest - confirmed <= LOCAL_DEPTH)
    if (!this.isSuspect) return this.#verdict(null)
    // Finality that moves all the time, but far behind, outruns each look-up.
    if (isLocal === false && this.#steps >= CREEPING_STEPS) return this.#verdict(ageMs)
    if (isLocal === null || firstUnconfirmed?.primary !== confirmed + 1) return this.#isStalled ? ageMs : null
    // On a chain that makes blocks on demand, the final block can be old while the next has only just come.
    const waitedMs = chainNow - firstUnconfirmed.time
    return this.#verdict(waitedMs > allowedMs ? waitedMs : null)
  }

  #verdict(waitedMs: number | null): number | null {
    this.#isStalled = waitedMs !== null
    return waitedMs
  }
}
