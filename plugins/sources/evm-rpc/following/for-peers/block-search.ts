import { Effect } from "effect"
import { BoundedMap } from "../../../../../core/base/bounded-map.ts"
import type { Header } from "../../wire/header.ts"

export type TimedHeader = Header & { readonly timestamp: number }

interface Point {
  readonly number: number
  readonly timestamp: number
}

/** A block and its child. The block is the last one for every time from its own until just before the child's. */
export interface Bracket {
  /** The block; null before the first block of the chain. */
  readonly block: TimedHeader | null
  readonly next: TimedHeader
}

/** Gives a block and its child from one node; null for those that are older than anything that the nodes have. */
export type ReadPair<E> = (number: number) => Effect.Effect<readonly [TimedHeader | null, TimedHeader | null], E>

const KEPT_POINTS = 256

/** The first step, in blocks, by which the search goes back. The steps grow until a block before the time is found. */
const FIRST_STEP = 16

/** The last block before the end of that second, on the line through two points. */
const interpolate = (a: Point, b: Point, time: number): number =>
  Math.ceil(a.number + ((time + 1 - a.timestamp) * (b.number - a.number)) / (b.timestamp - a.timestamp)) - 1

/**
 * Finds the last block at or before a time. Earlier searches only guide the guesses: the result always rests on two linked
 * headers from one answer, so a reorg cannot mislead it.
 */
export class BlockSearch {
  /** Timestamps by block number, the most recently seen last. */
  readonly #points = new BoundedMap<number, number>(KEPT_POINTS)

  /**
   * Returns `lacks` if the nodes do not have the block. Returns null if the chain changed during the search.
   *
   * @param later a block after the time
   */
  readonly find = Effect.fnUntraced(function* <E>(
    this: BlockSearch,
    time: number,
    later: TimedHeader,
    readPair: ReadPair<E>,
  ): Effect.fn.Return<Bracket | { readonly lacks: number } | null, E> {
    this.#note(later)
    // The block is from `low` to `high`.
    let low = 0
    let high = later.number - 1
    if (high < 0) return { block: null, next: later }
    for (let round = 0, step = FIRST_STEP; low <= high; round++) {
      const guess = this.#guess(time)
      // Interpolation crawls where the pace changes, as at a halt, so every third round from the fourth on halves.
      const halves = low > 0 && (guess === null || (round > 0 && round % 3 === 0))
      const wanted = halves ? Math.floor((low + high) / 2) : round < 3 || low > 0 ? guess : null
      const number = Math.max(low, Math.min(high, wanted ?? high - (step *= 4)))
      const [block, next] = yield* readPair(number)
      for (const header of [block, next]) if (header !== null) this.#note(header)
      if (next === null || next.timestamp <= time) {
        if (next === null && number === high) return { lacks: number }
        low = number + 1
      } else if (block === null) return { lacks: number }
      else if (block.timestamp <= time) return next.parentHash === block.hash ? { block, next } : null
      else if (number === 0) return { block: null, next: block }
      else high = number - 1
    }
    return null
  })

  #note({ number, timestamp }: Point): void {
    const points = this.#points
    // Times never decrease, so a point that says otherwise is of another fork.
    for (const [other, time] of points)
      if (other === number || (other - number) * (time - timestamp) < 0) points.delete(other)
    points.set(number, timestamp)
  }

  /** Interpolates between the nearest points around the time, or else extrapolates from those after it. */
  #guess(time: number): number | null {
    const points = Array.from(this.#points, ([number, timestamp]) => ({ number, timestamp }))
    points.sort((a, b) => a.number - b.number)
    const after = points.find(({ timestamp }) => timestamp > time)
    const other = points.findLast(({ timestamp }) => timestamp <= time) ?? points.at(-1)!
    return after === undefined || after.timestamp === other.timestamp ? null : interpolate(other, after, time)
  }
}
