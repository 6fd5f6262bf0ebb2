/*
 * Proves that past blocks which were read again are on the fork that the network has read. A node may have moved to
 * another fork before the network has followed. A match from there could be a deposit that nobody made. Its hash would
 * also be stored as an anchor, and would end the rollback before the blocks that were replaced.
 *
 * 1. Each block for which the network has stored a hash must have that hash.
 * 2. The network does not store every hash. So the node must confirm that the newest of the blocks is on the fork of
 *    the next stored one. The scan has linked the older blocks to it.
 *
 * For example, the network has stored the hashes of blocks 100 and 200, and a scan returns blocks 90 to 150. Block 100
 * is compared with the stored hash. For block 150, the source is asked for its hash on the fork of the stored block 200.
 */
import { Data, Effect } from "effect"
import type { Anchor } from "./contract/source.ts"

/** A block that was read again is not the one that the network has read. */
export class OtherFork extends Data.TaggedError("OtherFork")<{ readonly primary: number }> {}

const byPrimary = (a: Anchor, b: Anchor): number => a.primary - b.primary

/** The hashes that a network has stored, in any order. */
export class StoredFork {
  readonly #hashes: ReadonlyMap<number, string>
  /** Oldest first. */
  readonly #anchors: ReadonlyArray<Anchor>

  constructor(anchors: ReadonlyArray<Anchor>) {
    this.#hashes = new Map(anchors.map(({ primary, hash }) => [primary, hash]))
    this.#anchors = anchors.toSorted(byPrimary)
  }

  /**
   * Fails with `OtherFork` unless the blocks, which one scan has returned, are on this fork. It fails with the error of
   * `blockAt` if no node can tell. Without `blockAt`, it only compares with the stored hashes. Blocks after the last of those
   * pass, because the network has nothing there to contradict them.
   */
  readonly prove = Effect.fnUntraced(function* <E = never>(
    this: StoredFork,
    blocks: ReadonlyArray<Anchor>,
    blockAt: ((primary: number, end: Anchor) => Effect.Effect<{ readonly hash: string }, E>) | undefined,
  ) {
    const sorted = blocks.toSorted(byPrimary)
    const changed = sorted.find(({ primary, hash }) => (this.#hashes.get(primary) ?? hash) !== hash)
    if (changed !== undefined) return yield* new OtherFork({ primary: changed.primary })

    const lastStored = this.#anchors.at(-1)?.primary ?? -Infinity
    const newest = sorted.findLast(({ primary }) => primary <= lastStored)
    if (blockAt === undefined || newest === undefined || this.#hashes.has(newest.primary)) return
    const next = this.#anchors.find(({ primary }) => primary > newest.primary)!
    const { hash } = yield* blockAt(newest.primary, next)
    if (hash !== newest.hash) return yield* new OtherFork({ primary: newest.primary })
  })
}
