import { Effect } from "effect"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Header } from "../../wire/header.ts"

/** Intervals are regular if this fraction of them is within `TOLERANCE` of their median. */
const REGULAR_PART = 2 / 3
const TOLERANCE = 1 / 3

/** The median of at least one interval, and the intervals that are close to it. Null if too few are. */
export const regularIntervals = <A>(intervals: ReadonlyArray<A>, msOf: (interval: A) => number) => {
  const median = intervals.map(msOf).toSorted((a, b) => a - b)[intervals.length >> 1]!
  const usual = intervals.filter((interval) => Math.abs(msOf(interval) - median) <= TOLERANCE * median)
  return usual.length >= REGULAR_PART * intervals.length ? { median, usual } : null
}

/**
 * The time without a block after which a regular chain has halted. It leaves room for four missed slots of 20 s, and for
 * the requests that find it out within two minutes.
 */
export const HALT_MS = 105_000

/**
 * The longest block time at which `HALT_MS` without a block means a halt. On slower chains, a few missed slots take
 * that long.
 */
const SLOWEST_MS = 21_000

const INTERVALS = 16

/**
 * The span over which one interval of a fast chain is measured. It covers several blocks, because timestamps are whole
 * seconds, and a burst shows no pace.
 */
const INTERVAL_MS = 10_000
const MAX_STRIDE = 100

/** The fewest intervals between blocks that can show a pace. */
const FEWEST_INTERVALS = 4
const SHORTEST_SPAN_MS = 60_000

type ReadHeaders = (numbers: ReadonlyArray<number>) => Effect.Effect<Headers, RpcFailure>
type Headers = { readonly headers: ReadonlyArray<Header | null> }

/** The head and every `stride`-th block before it. Block 0 is left out, because its time is arbitrary. */
const headersBefore = Effect.fnUntraced(function* (read: ReadHeaders, head: Header, stride: number) {
  const length = Math.max(0, Math.min(INTERVALS, Math.floor((head.number - 1) / stride)))
  return [head, ...(yield* read(Array.from({ length }, (_, i) => head.number - (i + 1) * stride))).headers]
})

const intervalsBetween = (headers: ReadonlyArray<Header | null>): ReadonlyArray<number> => {
  const times = headers.flatMap((header) => (header?.timestamp == null ? [] : [header.timestamp * 1000]))
  return times.slice(1).map((time, i) => times[i]! - time)
}

const sumOf = (intervals: ReadonlyArray<number>): number => intervals.reduce((sum, ms) => sum + ms, 0)

/** The block time in ms, if the blocks before the head came so regularly that `HALT_MS` without one means a halt. */
const regularBlockMs = Effect.fnUntraced(function* (read: ReadHeaders, head: Header, newest: ReadonlyArray<number>) {
  const wanted = Math.ceil((INTERVAL_MS * newest.length) / Math.max(1, sumOf(newest)))
  const stride = Math.min(MAX_STRIDE, wanted)
  const intervals = stride === 1 ? newest : intervalsBetween(yield* headersBefore(read, head, stride))
  if (intervals.length < FEWEST_INTERVALS || sumOf(intervals) < SHORTEST_SPAN_MS) return null
  const regular = regularIntervals(intervals, (ms) => ms)
  if (regular === null || Math.max(...intervals) >= HALT_MS) return null
  const blockMs = regular.median / stride
  return blockMs <= SLOWEST_MS ? blockMs : null
})

/** How many times its longest recent interval a chain with irregular blocks may pause. */
const LONGEST_INTERVALS = 5

/**
 * Reads the blocks before a head. Returns the block time if they came regularly, and the longest pause that is normal
 * for the chain.
 */
export const readPastBlocks = Effect.fnUntraced(function* (read: ReadHeaders, head: Header) {
  const headers = yield* headersBefore(read, head, 1)
  const intervals = intervalsBetween(headers)
  if (intervals.length < FEWEST_INTERVALS) return { regularMs: null, pauseMs: Infinity }
  const isSlowAndRegular = (regularIntervals(intervals, (ms) => ms)?.median ?? 0) > SLOWEST_MS
  // Blocks on demand are irregular, and none is empty.
  const hasEmpty = headers.some((header) => header?.transactions === 0)
  return {
    regularMs: yield* regularBlockMs(read, head, intervals),
    pauseMs: isSlowAndRegular || hasEmpty ? LONGEST_INTERVALS * Math.max(...intervals) : Infinity,
  }
})
