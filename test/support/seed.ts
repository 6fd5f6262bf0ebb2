/** Whether this is a soak run, which takes as long as it needs. */
export const isSoak = process.env["BLOCKWATCHER_TEST_SOAK"] !== undefined

/** Whether the running file belongs to the suite `slow`. Such a file may import another, to run its tests at a larger size. */
export const isLong = process.env["BLOCKWATCHER_TEST_LONG"] !== undefined

/** The cases of a file that has two sizes: the `first` in its own suite, and the `further` ones in the suite `slow`. */
export const casesOf = <A>(first: ReadonlyArray<A>, further: ReadonlyArray<A>): ReadonlyArray<A> =>
  isLong ? further : first

/** The seed of a run's random choices. Only the soak tries a new one each time. */
export const seed = Number(process.env["BLOCKWATCHER_TEST_SEED"] ?? (isSoak ? Date.now() % 1_000_000 : 1))

/** The options of a property test, which would otherwise draw other cases in each run. */
export const SEEDED = { arbitrary: { seed } }

/** Random choices that a seed decides; `stream` keeps those of different parts of a test apart. */
export interface Choices {
  /** A number in [0, 1). */
  readonly next: () => number
  /** An integer from `least` to `most`. */
  readonly between: (least: number, most: number) => number
  /** True in so many of 1 cases. */
  readonly chance: (share: number) => boolean
}

export const choices = (stream: number): Choices => {
  let state = (seed * 31 + stream) >>> 0
  // mulberry32: small, and good enough to pick moments.
  const next = () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
  const between = (least: number, most: number) => least + Math.floor(next() * (most - least + 1))
  return { next, between, chance: (share) => next() < share }
}
