import { type RpcFailure, wordsOf } from "./errors.ts"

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
