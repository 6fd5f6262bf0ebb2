import { backoff } from "../../../core/plugin/index.ts"
import { type RpcFailure, wordsOf } from "./errors.ts"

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

  /**
   * Lowers the limit after the node has refused a request.
   * @param isNamed whether the node stated this size, which makes a trial unlikely to succeed
   */
  lower(size: number, isNamed = false): void {
    this.#known = Math.min(this.#known, size)
    this.#successes = 0
    if (isNamed) this.#trials = Infinity
  }
}

/** A request that fails this often is suspected of being too large. */
const FAILURES = 3

const MAX_REQUESTS = 256

/** Distinguishes a request that keeps failing from a short outage, for errors that could mean either. */
export class RepeatedFailures<Key> {
  readonly #requests = new Map<Key, { readonly count: number; readonly size: number }>()
  #cured: string | null = null

  /** Counts a failure. True if a smaller request should be tried. */
  failed(key: Key, size: number, failure: RpcFailure): boolean {
    const count = (this.#requests.get(key)?.count ?? 0) + 1
    if (this.#requests.size >= MAX_REQUESTS) this.#requests.clear()
    this.#requests.set(key, { count, size })
    return count >= FAILURES || wordsOf(failure) === this.#cured
  }

  succeeded(key: Key, size: number): void {
    if (size >= (this.#requests.get(key)?.size ?? 0)) this.#requests.delete(key)
  }

  /** Records that a smaller request fixed this error, so that next time one is tried at once. */
  cured(failure: RpcFailure): void {
    this.#cured = wordsOf(failure)
  }
}
