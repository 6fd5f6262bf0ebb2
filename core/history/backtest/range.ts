/*
 * Turns the range that a user asks for, such as "the last 7 days", into the numbers of confirmed blocks (primaries).
 * `checkRange` refuses what is wrong on any chain. `resolveRange` then asks the source:
 *
 * 1. The range ends at `to`, at the last block of the time `until`, or else at the newest confirmed block.
 * 2. It starts at `from`, a number of blocks before its end, or at the first block of a time.
 * 3. To find a time, it looks 64, 1,024, 16,384 and more blocks back until it has passed that time, and searches the
 *    last interval. It starts from the end because nodes may lack old blocks.
 *
 * For example, if block 10,000 is the newest confirmed one, `last: 500` gives blocks 9,501 to 10,000. With a block
 * every 12 seconds, `last: "1h"` reads blocks 9,936 and 8,976, searches between them, and gives 9,701 to 10,000.
 */
import { Effect, Option } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import { formatTime } from "../../base/format.ts"
import { Refused } from "../../definitions/error.ts"
import { type BlockTime, firstBlockAfter, withTime } from "../../model/block-time.ts"
import { periodMs } from "../../model/duration.ts"
import type { Problem } from "../../model/problem.ts"
import type { SourceError } from "../../plugin/contract/error.ts"
import type { Source, SourceHead } from "../../plugin/contract/source.ts"
import { RANGE } from "./items.ts"

/**
 * Either the `last` confirmed primaries (blocks), as a number or a duration such as `"7d"`, or `from` to `to`, both
 * included. `to` defaults to the newest confirmed one.
 */
export interface BacktestRange {
  readonly last?: number | string | undefined
  readonly from?: number | undefined
  readonly to?: number | undefined
  /** In place of `from`: the first primary of this time or later, in ms since 1970. */
  readonly since?: number | undefined
  /** In place of `to`: the last confirmed one of this time or earlier. */
  readonly until?: number | undefined
}

export interface ResolvedRange {
  readonly from: number
  readonly to: number
  readonly fromTime: number | null
  readonly toTime: number | null
  /** Why the range is shorter than the one that was asked for. */
  readonly problem: string | null
}

const refuse = (...problems: ReadonlyArray<Problem>) => new Refused({ resource: RANGE, problems })

const isAtLeast = (value: number, minimum: number): boolean => Number.isSafeInteger(value) && value >= minimum

/** Reads `last` as a number of primaries, which may be written as text. Returns NaN for a duration. */
export const countOf = (last: number | string): number =>
  typeof last === "number" || /^\d+$/.test(last) ? Number(last) : NaN

/** Refuses a range that is wrong on any chain. */
export const checkRange = ({ last, from, to, since, until }: BacktestRange): Effect.Effect<void, Refused> => {
  const problems: Array<Problem> = []
  if (last === undefined ? (from ?? since) === undefined : (from ?? since ?? to ?? until) !== undefined) {
    problems.push({ path: "", message: "give either last, or from with an optional to" })
  }
  if (from !== undefined && since !== undefined) problems.push({ path: "since", message: "give either from or since" })
  if (to !== undefined && until !== undefined) problems.push({ path: "until", message: "give either to or until" })
  for (const [path, time] of Object.entries({ since, until })) {
    if (time !== undefined && !Number.isFinite(time))
      problems.push({ path, message: "expected a time in ms since 1970" })
  }
  if (since !== undefined && until !== undefined && until < since) {
    problems.push({ path: "", message: `it ends at ${formatTime(until)}, before it starts; swap the times` })
  }
  if (last !== undefined && !isAtLeast(countOf(last), 1) && !(periodMs(String(last)) > 0)) {
    const message = `is ${JSON.stringify(last)}; expected a number of blocks, such as 5000, or a duration, such as 30m, 12h or 7d`
    problems.push({ path: "last", message })
  }
  for (const [path, block] of Object.entries({ from, to })) {
    if (block !== undefined && !isAtLeast(block, 0))
      problems.push({ path, message: `is ${block}; expected a whole number of at least 0` })
  }
  if (from !== undefined && to !== undefined && to >= 0 && to < from) {
    problems.push({ path: "to", message: `is ${to}, which is before from (${from}); swap them` })
  }
  return problems.length === 0 ? Effect.void : Effect.fail(refuse(...problems))
}

/** Retries a read a few times only, because the user is waiting and should soon hear of a node that is down. */
const retried = <A>(read: Effect.Effect<A, SourceError>, times: number) =>
  Effect.retry(read, { schedule: backoffSchedule(200, 2000), times, while: ({ _tag }) => _tag === "SourceUnavailable" })

/** Reads the head of a source. Returns null if the source does not tell it. */
export const headOrNull = (source: Source<unknown>): Effect.Effect<SourceHead | null, SourceError> =>
  source.head === undefined ? Effect.succeed(null) : retried(source.head, 3)

/** Reads the hash and time of a primary. Returns null if no node serves it. */
export const blockOrNull = (source: Source<unknown>, primary: number): Effect.Effect<BlockTime | null> =>
  source.blockAt === undefined
    ? Effect.succeed(null)
    : Effect.map(Effect.option(retried(source.blockAt(primary), 1)), Option.getOrNull)

/**
 * Steps back from `first` by up to `margin` primaries, to the earliest that may have been mined after `time`. On Bitcoin, a
 * block of 00:05 has a median time of about 23:15, and its day would otherwise begin without it.
 */
const stepBack = Effect.fnUntraced(function* (source: Source<unknown>, first: number, time: number, margin: number) {
  let from = Math.max(0, first - margin)
  while (from < first && ((yield* retried(source.blockAt!(from), 3)).minedAt ?? Infinity) <= time) from++
  return { from, problem: null }
})

/**
 * Steps back from `last` by up to `margin` primaries, to the newest that may have been mined by `time`. On Bitcoin, a day
 * would otherwise end with the blocks up to about 00:50 of the next.
 */
const lastMinedBy = Effect.fnUntraced(function* (source: Source<unknown>, last: number, time: number, margin: number) {
  const lowest = Math.max(0, last - margin)
  let to = last
  while (to > lowest && ((yield* retried(source.blockAt!(to), 3)).minedAt ?? -Infinity) > time) to--
  return to
})

/**
 * The first primary after a time, or `to + 1` if there is none. The search goes backwards, because nodes may lack old blocks.
 *
 * @param timeFor gets the time of `to`
 */
const firstAfter = Effect.fnUntraced(function* (
  source: Source<unknown>,
  to: number,
  path: keyof BacktestRange,
  timeFor: (end: number) => number,
  margin = 0,
) {
  const end = source.blockAt === undefined ? null : (yield* retried(source.blockAt(to), 3)).time
  if (end === null) {
    return yield* refuse({
      path,
      message: `the source does not tell the time of blocks; give ${path === "last" ? "a number of them" : "their numbers"}`,
    })
  }
  const time = timeFor(end)
  if (end <= time) return yield* stepBack(source, to + 1, time, margin)
  const missing = new Set<number>()
  const read = (primary: number) =>
    Effect.map(blockOrNull(source, primary), (block) => {
      if (block === null) missing.add(primary)
      return block ?? { primary, hash: "", time: null }
    })
  const blockAt = (primary: number) =>
    Effect.flatMap(read(primary), (block) => (missing.has(primary) ? Effect.succeed(block) : withTime(read, block, to)))
  let low = to
  let high = to
  for (let step = 64; low > 0; step *= 16) {
    ;[low, high] = [Math.max(0, to - step), low]
    if (((yield* blockAt(low)).time ?? -Infinity) <= time) break
  }
  const from = (yield* firstBlockAfter(blockAt, time, { from: low, to: high }))?.primary ?? high
  const isCut = from > 1 && missing.has(from - 1)
  if (isCut) return { from, problem: `the range starts at block ${from}, because no node served the one before` }
  return yield* stepBack(source, from, time, margin)
})

const startOfRange = (source: Source<unknown>, { last, from, since }: BacktestRange, to: number, margin: number) => {
  if (since !== undefined) return firstAfter(source, to, "since", () => since - 1, margin)
  const count = last === undefined ? to - from! + 1 : countOf(last)
  return Number.isNaN(count)
    ? firstAfter(source, to, "last", (end) => end - periodMs(String(last)), margin)
    : Effect.succeed({ from: Math.max(0, to - count + 1), problem: null })
}

/**
 * Turns a requested range into confirmed primaries with their times.
 *
 * @param lastRead the last primary that the network has read, which stands in for a source without `head`
 * @param margin the `sinceMargin` of the source's plugin
 */
export const resolveRange = Effect.fnUntraced(function* (
  source: Source<unknown>,
  range: BacktestRange,
  lastRead: number | null,
  margin = 0,
): Effect.fn.Return<ResolvedRange, Refused | SourceError> {
  const head = yield* headOrNull(source)
  let to = range.to ?? head?.confirmed ?? lastRead
  if (to === null) {
    return yield* refuse({ path: "", message: "the source does not tell its newest block; give from and to" })
  }
  const confirmed = head?.confirmed ?? to
  if (confirmed < 0) return yield* refuse({ path: "", message: "no block is confirmed yet; try again later" })
  for (const [path, block] of Object.entries({ from: range.from ?? 0, to })) {
    if (block <= confirmed) continue
    const state = head !== null && block <= head.latest ? "confirmed" : "on the chain"
    const message = `block ${block} is not ${state} yet; the newest confirmed block is ${confirmed}`
    return yield* refuse({ path, message })
  }
  const { until } = range
  if (until !== undefined) {
    const after = yield* firstAfter(source, to, "until", () => until)
    if (after.problem !== null) {
      const message = `no node served the blocks of ${formatTime(until)}; choose a later time, or add an archive node`
      return yield* refuse({ path: "", message })
    }
    to = yield* lastMinedBy(source, after.from - 1, until, margin)
  }
  const { from, problem } = to < 0 ? { from: 0, problem: null } : yield* startOfRange(source, range, to, margin)
  if (from > to) return yield* refuse({ path: "", message: "no confirmed block is in this period; check its dates" })
  const timeOf = (primary: number) => Effect.map(blockOrNull(source, primary), (block) => block?.time ?? null)
  const [fromTime, toTime] = yield* Effect.all([timeOf(from), timeOf(to)], { concurrency: 2 })
  return { from, to, fromTime, toTime, problem }
})
