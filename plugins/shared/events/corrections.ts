/*
 * Finds the corrections of a stream whose pages can change within a distance of its newest position. Each poll reads the last
 * positions again, and compares their hashes with the anchors. A page that has changed or was added is a correction.
 *
 * A page that is gone was either removed, which is a correction, or has expired, which is not. With `corrections: 30`, a
 * network that stopped at position 100, and a stream that is now at 140:
 *
 * - If the stream begins at 91, the pages 71 to 90 have expired, because streams expire their oldest pages first.
 * - If page 95 is gone but page 94 is there, it was removed while it was among the newest 30.
 *
 * A page that is gone although it is still among the newest 30 always counts as removed.
 */
import { Effect } from "effect"
import type { Anchor, SourceError } from "../../../core/plugin/index.ts"
import { readKept } from "./expiry.ts"
import { NO_PAGE } from "./pages.ts"
import type { Reads } from "./reads.ts"

/** What a poll knows when it looks for a correction. */
interface Poll {
  /** The anchors of the positions that were emitted, oldest first. */
  readonly anchors: ReadonlyArray<Anchor>
  /** The first and the last position that the network has read. */
  readonly start: number
  readonly last: number
  /** The newest position, as far as it was known when the poll began. */
  readonly latest: number
}

/** A page that was emitted, and that the stream no longer has. */
interface MissingPage {
  readonly position: number
  /** The position of the emitted page before it, if that is known. */
  readonly previous: number | undefined
}

/** One finder serves all runs of a source, so that what it has learned outlasts a rollback. */
export class CorrectionFinder {
  readonly #reads: Reads
  /** How far below the newest position a page can still change. */
  readonly distance: number
  /**
   * No comparison begins before this position, so that a rollback does not move the compared range back. It is 0 after a
   * comparison in which no page was unchanged, because the change may then begin before the range.
   */
  #compareFrom = 0
  /** The pages before this position were found intact after they had become final, so they can only expire. */
  #finalBelow = 0

  constructor(reads: Reads, distance: number) {
    this.#reads = reads
    this.distance = distance
  }

  /** Returns the first position at which a page was changed, added or removed, or null. */
  readonly find = Effect.fnUntraced(function* (
    this: CorrectionFinder,
    { anchors, start, last, latest }: Poll,
  ): Effect.fn.Return<number | null, SourceError> {
    const from = Math.max(last - this.distance + 1, anchors[0]?.primary ?? Infinity, start, this.#compareFrom)
    // A server whose `latest` is behind may only be catching up.
    const to = this.#reads.latest === undefined ? last : Math.min(last, latest)
    if (from > to) return null

    const finalUpTo = Math.min(to, latest - this.distance)
    const { keptFrom, hashes } = yield* this.#readHashes(from, to, finalUpTo)
    const emitted = anchors.filter(({ hash }) => hash !== NO_PAGE)
    const emittedHashes = new Map(emitted.map(({ primary, hash }) => [primary, hash]))
    const isUnchanged = (position: number) => hashes.get(position) === emittedHashes.get(position)
    const changed = hashes.keys().find((position) => !isUnchanged(position))

    const removableFrom = Math.max(keptFrom, this.#finalBelow)
    const missing = emitted.flatMap(({ primary: position }, i): ReadonlyArray<MissingPage> => {
      const mayBeRemoved = position >= removableFrom && position <= (changed ?? to)
      return mayBeRemoved && !hashes.has(position) ? [{ position, previous: emitted[i - 1]?.primary }] : []
    })
    const corrected = (yield* this.#firstRemoved(missing, to)) ?? changed ?? null

    this.#compareFrom = hashes.keys().some(isUnchanged) ? keptFrom : 0
    this.#finalBelow = Math.max(this.#finalBelow, Math.min(finalUpTo + 1, corrected ?? Infinity))
    return corrected
  })

  /** Reads the hashes of a range's pages by position. The plugin has thrown for the positions before `keptFrom`. */
  readonly #readHashes = Effect.fnUntraced(function* (
    this: CorrectionFinder,
    from: number,
    to: number,
    mayExpireUpTo: number,
  ) {
    const hashes = new Map<number, string>()
    let keptFrom = from
    let next = from
    while (next <= to) {
      const kept = yield* readKept(this.#reads, { from: next, mayExpireUpTo, wanted: to - next + 1 })
      if (kept.from > next) keptFrom = kept.from
      for (const { number, hash } of kept.positions) {
        if (number <= to && hash !== NO_PAGE) hashes.set(number, hash)
      }
      next = (kept.positions.at(-1)?.number ?? to) + 1
    }
    return { keptFrom, hashes }
  })

  /** Returns the position of the first missing page that has not just expired, or null. */
  readonly #firstRemoved = Effect.fnUntraced(function* (
    this: CorrectionFinder,
    missing: ReadonlyArray<MissingPage>,
    to: number,
  ) {
    if (missing.length === 0) return null
    // The stream is asked only now, because it may have grown and expired more pages since the poll began.
    const finalUpTo = yield* this.#finalUpTo(to)
    let expired: number | null = null
    for (const { position, previous } of missing) {
      if (position > finalUpTo) return position
      if (previous !== expired) {
        const older = yield* readKept(this.#reads, { from: previous ?? 0, mayExpireUpTo: finalUpTo, wanted: 1 })
        const hasOlderPage = older.positions.some(({ number }) => number < position)
        if (hasOlderPage) return position
      }
      expired = position
    }
    return null
  })

  /** Returns the last position up to `to` that is too far below the newest one to change. */
  readonly #finalUpTo = Effect.fnUntraced(function* (this: CorrectionFinder, to: number) {
    const { after, latest } = this.#reads
    if (latest !== undefined) return Math.min(to, (yield* latest) - this.distance)
    let newest = to
    while (newest - this.distance < to) {
      const furthest = (yield* after(newest)).at(-1)
      if (furthest === undefined) break
      newest = furthest.number
    }
    return Math.min(to, newest - this.distance)
  })
}
