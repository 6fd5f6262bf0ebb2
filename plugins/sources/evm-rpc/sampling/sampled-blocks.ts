import { Effect } from "effect"
import { blockNumbers } from "../reading/block-reads.ts"
import type { Reading } from "../reading/chain.ts"
import { isBlock } from "../reading/gaps.ts"
import type { Range } from "../reading/range-reads.ts"
import type { Interval, WatchedState } from "../selectors/state.ts"
import type { Header } from "../wire/header.ts"
import type { Fork } from "./fork.ts"

export interface SampledBlocks {
  /** The headers of the sampled blocks, oldest first. */
  readonly headers: ReadonlyArray<Header>
  /** Blocks that may be due, but a timestamp is missing. */
  readonly untimed: ReadonlyArray<Range>
}

/** The number of whole intervals from 1970 to a block's time, if that is known. */
const periodOf = (time: number | null, seconds: number): number | null =>
  time === null ? null : Math.floor(time / seconds)

/** Returns the time of a block's parent. For block 0 it is -1, so that the first block of a chain begins a period. */
const timeBefore = (fork: Fork, block: number): Reading<number | null> =>
  block === 0 ? Effect.succeed(-1) : Effect.map(fork.earlier(block - 1), (parent) => parent?.timestamp ?? null)

/** The blocks `from` to `last`, and the time of the block before them. */
interface Span {
  readonly time: number | null
  readonly from: number
  readonly last: Header
}

/**
 * How many rounds of the search interpolate. Later rounds halve, because interpolation is slow where the pace of blocks
 * changes.
 */
const GUESSED_ROUNDS = 4

/**
 * Returns the block after which to split a span in the search for the start of a period. That is where an even pace of
 * blocks would begin the span's only new period, or else the span's middle.
 */
const splitOf = ({ time, from, last }: Span, seconds: number, round: number): number => {
  const middle = Math.floor((from + last.number) / 2)
  if (round >= GUESSED_ROUNDS || time === null || last.timestamp === null) return middle
  const start = periodOf(last.timestamp, seconds)! * seconds
  if (time < start - seconds || time >= start) return middle
  // Timestamps are rounded down, by half a second on average.
  const guess = from - 1 + ((start - 0.5 - time) * (last.number - from + 1)) / (last.timestamp - time)
  return Math.min(last.number - 1, Math.max(from, Math.round(guess)))
}

/**
 * Finds the first block of each period: with 60 seconds, the first block of each minute. It splits only the spans in
 * which the period changes, so that a long range needs few headers.
 */
const byTime = Effect.fnUntraced(function* (fork: Fork, first: number, seconds: number) {
  const headers: Array<Header> = []
  const untimed: Array<Range> = []
  let spans: ReadonlyArray<Span> = [{ time: yield* timeBefore(fork, first), from: first, last: fork.end }]
  for (let round = 0; spans.length > 0; round++) {
    const open: Array<Span> = []
    for (const span of spans) {
      const { time, from, last } = span
      const before = periodOf(time, seconds)
      const period = periodOf(last.timestamp, seconds)
      if (period !== before && from < last.number) open.push(span)
      else if (period === null || before === null) untimed.push({ from, to: last.number })
      else if (period > before) headers.push(last)
    }
    const middles = yield* fork.headers(open.map((span) => splitOf(span, seconds, round)))
    spans = middles.flatMap((middle, i) => [
      { ...open[i]!, last: middle },
      { time: middle.timestamp, from: middle.number + 1, last: open[i]!.last },
    ])
  }
  return { headers: headers.toSorted((a, b) => a.number - b.number), untimed }
})

const multiples = (from: number, to: number, length: number): ReadonlyArray<number> =>
  blockNumbers(Math.ceil(from / length), Math.floor(to / length)).map((i) => i * length)

/** The sampled blocks from `from` to the end of the fork. They depend on the chain alone. */
export const sampledBlocks = (fork: Fork, from: number, { unit, length }: Interval): Reading<SampledBlocks> =>
  unit === "seconds"
    ? byTime(fork, from, length)
    : Effect.map(fork.headers(multiples(from, fork.end.number, length)), (found) => ({
        headers: found.filter(isBlock),
        untimed: [],
      }))

/**
 * Counts the sampled blocks without reading their headers. The result is too high if the chain paused for a whole
 * interval.
 */
export const countSampled = Effect.fnUntraced(function* (fork: Fork, from: number, { unit, length }: Interval) {
  if (unit === "blocks") return multiples(from, fork.end.number, length).length
  const blocks = fork.end.number - from + 1
  const before = periodOf(yield* timeBefore(fork, Math.max(1, from)), length)
  const last = periodOf(fork.end.timestamp, length)
  return before === null || last === null ? blocks : Math.min(blocks, last - before + Number(from === 0))
})

/** The oldest block up to `last` from which on all pass a test, as far as the nodes have them. */
const firstOfRun = Effect.fnUntraced(function* (fork: Fork, last: Header, test: (header: Header) => boolean) {
  let found = last
  for (let low = 0, step = 1; low < found.number; step *= 2) {
    const number: number = Math.max(found.number - step, Math.floor((low + found.number) / 2))
    const header: Header | null = yield* fork.earlier(number)
    if (header !== null && test(header)) found = header
    else low = number + 1
  }
  return found
})

/** The newest sampled block before the end of the fork that is at least `ago` seconds older, if the nodes have it. */
const sampledBeforeEnd = Effect.fnUntraced(function* (fork: Fork, { unit, length }: Interval, ago: number | null) {
  const isTooNew = ({ timestamp }: Header) => (fork.end.timestamp ?? 0) - (timestamp ?? 0) < ago!
  const newest = (ago === null ? fork.end : yield* firstOfRun(fork, fork.end, isTooNew)).number - 1
  if (newest < 0) return []
  const found = yield* fork.earlier(unit === "blocks" ? newest - (newest % length) : newest)
  if (found === null) return []
  if (unit === "blocks") return [found]
  return [
    yield* firstOfRun(
      fork,
      found,
      (header) => periodOf(header.timestamp, length) === periodOf(found.timestamp, length),
    ),
  ]
})

/** The most samples of a window that a monitor test reads. They are evenly spread. */
const MAX_TESTED = 250

/** The blocks to read for a test of the fork's last block: those with which it is compared, and itself. */
export const testedBlocks = Effect.fnUntraced(function* (fork: Fork, { every, ago, window }: WatchedState) {
  const blocks = [...(yield* sampledBeforeEnd(fork, every, ago)), fork.end]
  if (window !== null) {
    const oldest = yield* sampledBeforeEnd(fork, every, window)
    const from = oldest[0]?.number ?? 0
    const thinning = Math.max(1, Math.ceil((yield* countSampled(fork, from, every)) / MAX_TESTED))
    blocks.push(...oldest, ...(yield* sampledBlocks(fork, from, { ...every, length: every.length * thinning })).headers)
  }
  const byNumber = new Map(blocks.filter(isBlock).map((header) => [header.number, header]))
  return [...byNumber.values()].toSorted((a, b) => a.number - b.number)
})
