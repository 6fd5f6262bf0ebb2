import { backoff } from "../../../../core/plugin/index.ts"

/** Successful requests before a larger one is tried. The wait doubles while the trials fail. */
const SHORTEST_WAIT = 16
const LONGEST_WAIT = 512

export const half = (size: number): number => Math.max(1, size >> 1)

/**
 * How much a node accepts in one request (calls or blocks), learned from its refusals. A refusal may have had another
 * cause, so a single larger request is tried from time to time.
 */
export class LearnedLimit {
  #known = Number.POSITIVE_INFINITY
  /** Trials since a larger size was last accepted. */
  #trials = 0
  #successes = 0

  /** The size that is expected to work. */
  get known(): number {
    return this.#known
  }

  /** The largest size of the next request. */
  get next(): number {
    const wait = backoff(SHORTEST_WAIT, LONGEST_WAIT, this.#trials + 1)
    return this.#successes < wait ? this.#known : this.#known + half(this.#known)
  }

  /** The size of a request that is sent now. Uses up the trial, so that concurrent requests are not all refused. */
  take(wanted: number): number {
    const size = Math.min(wanted, this.next)
    if (size > this.#known) {
      this.#successes = 0
      this.#trials++
    }
    return size
  }

  accepted(size: number): void {
    this.#successes++
    if (size <= this.#known) return
    this.#known = size
    this.#trials = 0
    this.#successes = SHORTEST_WAIT
  }

  /** @param isNamed whether the node stated this size, which makes a trial unlikely to succeed */
  lower(size: number, isNamed = false): void {
    this.#known = Math.min(this.#known, size)
    this.#successes = 0
    if (isNamed) this.#trials = Infinity
  }
}
