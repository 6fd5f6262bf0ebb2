import { BoundedMap } from "../../../../../core/base/bounded-map.ts"
import type { Anchor } from "../../../../../core/plugin/index.ts"

/** The hashes of emitted blocks, newest last. The oldest are dropped at the limit. */
export class HashWindow {
  readonly #hashes: BoundedMap<number, string>
  #newest: Anchor | undefined = undefined

  constructor(limit: number, anchors: ReadonlyArray<Anchor>) {
    this.#hashes = new BoundedMap(Math.max(limit, anchors.length))
    for (const anchor of anchors.toSorted((a, b) => a.primary - b.primary)) this.put(anchor)
  }

  /** Adds the hash of a block after all known ones. */
  put({ primary, hash }: Anchor): void {
    this.#newest = { primary, hash }
    this.#hashes.renew(primary, hash)
  }

  hashOf(number: number): string | undefined {
    return this.#hashes.get(number)
  }

  get newestFirst(): ReadonlyArray<Anchor> {
    return [...this.#hashes].map(([primary, hash]) => ({ primary, hash })).toReversed()
  }

  get newest(): Anchor | undefined {
    return this.#newest
  }

  atOrBefore(number: number): Anchor | undefined {
    return this.newestFirst.find(({ primary }) => primary <= number)
  }
}

/** The emitted hash and a node's current hash at one height. `theirs` is null if the node lacks the block. */
export interface Comparison {
  readonly primary: number
  readonly ours: string
  readonly theirs: string | null
}

/**
 * The result of comparing hashes. `intact` means that none differs. `common` is the newest height with the same hash,
 * or undefined if none was found.
 */
export interface Divergence {
  readonly intact: boolean
  /** The lowest height with another hash. */
  readonly lowestOther: Comparison | undefined
  readonly common: number | undefined
}

/**
 * Compares emitted hashes with a node's, down to the newest common height. A block that the node does not have proves
 * nothing.
 */
export const compareHistory = (newestFirst: ReadonlyArray<Comparison>): Divergence => {
  let lowestOther: Comparison | undefined
  for (const comparison of newestFirst) {
    if (comparison.theirs === null) continue
    if (comparison.theirs === comparison.ours)
      return { intact: lowestOther === undefined, lowestOther, common: comparison.primary }
    lowestOther = comparison
  }
  return { intact: lowestOther === undefined, lowestOther, common: undefined }
}
