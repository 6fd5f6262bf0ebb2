/* Remembers what a Safe's queue has shown since the server started, to tell which transactions have run without it. */
import { Context, Effect } from "effect"

/** The most hashes, and the most nonces, that are remembered for one Safe. */
const MAX_REMEMBERED = 2000

/** Sets a key as the newest of a map, and drops the oldest if there are too many. */
const remember = <Key, Value>(map: Map<Key, Value>, key: Key, value: Value): void => {
  map.delete(key)
  map.set(key, value)
  if (map.size > MAX_REMEMBERED) map.delete(map.keys().next().value!)
}

/** A Safe's proposals by their hashes, with its nonce and threshold when they were read. */
interface SeenQueue {
  readonly proposals: ReadonlyMap<string, unknown>
  readonly nonce: bigint
  readonly threshold: bigint
}

/** What one Safe's queue has shown. */
export class ShownProposals {
  readonly #hashes = new Map<string, true>()
  /** The Safe's threshold at each nonce at which its whole queue was seen, since the last time that it was not. */
  readonly #thresholds = new Map<bigint, bigint>()

  /**
   * Notes what the queue shows now.
   *
   * @param isWhole whether no proposal can be missing
   */
  note({ proposals, nonce, threshold }: SeenQueue, isWhole: boolean): void {
    for (const hash of proposals.keys()) remember(this.#hashes, hash, true)
    if (isWhole) remember(this.#thresholds, nonce, threshold)
    else this.noteGap()
  }

  /** Notes that proposals may have gone unseen. */
  noteGap(): void {
    this.#thresholds.clear()
  }

  has(hash: string): boolean {
    return this.#hashes.has(hash)
  }

  /** The threshold when the queue was last seen before the Safe got to a nonce. Undefined if it was not read by then. */
  thresholdBefore(nonce: bigint): bigint | undefined {
    return [...this.#thresholds].findLast(([seenAt]) => seenAt < nonce)?.[1]
  }
}

/** Returns what a Safe's queue has shown; undefined unless that queue is being read. */
export type ShownInQueue = (safe: string) => Effect.Effect<ShownProposals | undefined>

/** What the queues of a running network have shown. Whatever reads the past knows of no queue. */
export const ShownInQueue = Context.Reference<ShownInQueue>("blockwatcher/evm-rpc/ShownInQueue", {
  defaultValue: () => () => Effect.succeed(undefined),
})
