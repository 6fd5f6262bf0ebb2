/*
 * Records the gaps that `head_first` leaves, so that the first sample after a gap is compared with the last one before
 * it, also after a restart.
 */
import { Effect } from "effect"
import type { Answers, StoredAnswer } from "../../../../core/plugin/index.ts"
import { isBlock } from "../reading/gaps.ts"
import type { Range } from "../reading/range-reads.ts"
import { ANSWERS } from "../stored.ts"
import type { Header } from "../wire/header.ts"
import type { Fork } from "./fork.ts"

const KEY = ANSWERS.gap.key()

/**
 * A gap is remembered for this many times its length. A gap of eight hours is remembered for a week, which is as long
 * as it is a fault.
 */
const RETENTION_FACTOR = 21

/** Returns the record of a gap, which runs from the block `from` to the given block. */
export const encodeGap = (from: number, { number, hash }: Header): StoredAnswer => ({
  key: KEY,
  primary: from,
  hash,
  value: ANSWERS.gap.encode(number),
  keptUntil: number + RETENTION_FACTOR * (number - from),
})

const endOf = ({ value }: StoredAnswer): number => ANSWERS.gap.decode(value)

/**
 * Returns a view of the stored answers that hides those inside the gaps before a block. Samples there were read ahead
 * and never became events, so a change would go unreported if one of them served as `previous`.
 */
export const outsideGaps = Effect.fnUntraced(function* (answers: Answers, block: number) {
  const gaps = yield* answers.get([KEY], 0, block)
  const gapAt = ({ primary }: StoredAnswer) => gaps.find((gap) => gap.primary <= primary && primary < endOf(gap))
  const before: Answers["before"] = (key, primary) =>
    Effect.flatMap(answers.before(key, primary), (rows) => {
      const gap = rows[0] && gapAt(rows[0])
      return gap === undefined ? Effect.succeed(rows) : before(key, gap.primary)
    })
  const get: Answers["get"] = (...range) =>
    Effect.map(answers.get(...range), (rows) => rows.filter((row) => gapAt(row) === undefined))
  return { ...answers, before, get }
})

/** A gap, with the block up to which it is remembered. */
export interface Gap extends Range {
  readonly keptUntil: number
}

/** Returns the gaps that hold some of these blocks, oldest first. */
export const gapsIn = (answers: Answers, { from, to }: Range): Effect.Effect<ReadonlyArray<Gap>> =>
  Effect.map(answers.get([KEY], 0, to), (rows) =>
    rows
      .filter((row) => endOf(row) >= from)
      .map((row) => ({ from: row.primary, to: endOf(row), keptUntil: row.keptUntil ?? row.primary }))
      .toSorted((a, b) => a.from - b.from),
  )

/** Whether all these blocks lie in a gap, before its last one. Such blocks have no samples. */
export const isInGap = (answers: Answers, { from, to }: Range): Effect.Effect<boolean> =>
  Effect.map(answers.get([KEY], 0, from), (gaps) => gaps.some((gap) => endOf(gap) > to))

/**
 * Corrects the blocks of a monitor's interval to those that the network has sampled. Of a gap, that is only the last
 * block. A recheck must take the same samples, or it would report the gap's changes again.
 */
export const sampledDespiteGaps = Effect.fnUntraced(function* (
  fork: Fork,
  gaps: ReadonlyArray<Gap>,
  regular: ReadonlyArray<Header>,
) {
  if (gaps.length === 0) return regular
  const outside = regular.filter(({ number }) => !gaps.some(({ from, to }) => from <= number && number <= to))
  const ends = yield* fork.headers([...new Set(gaps.map(({ to }) => to))].filter((to) => to <= fork.end.number))
  return [...outside, ...ends.filter(isBlock)].toSorted((a, b) => a.number - b.number)
})

/**
 * Takes the blocks from `next` on out of the recorded gaps, because a rollback reads them again. The rollback itself
 * deletes no answers.
 */
export const cutGaps = Effect.fnUntraced(function* (answers: Answers, next: number) {
  const undone = (yield* answers.get([KEY], 0, Number.MAX_SAFE_INTEGER)).filter((gap) => endOf(gap) >= next)
  if (undone.length > 0)
    yield* answers.put(undone.map((gap) => ({ ...gap, value: ANSWERS.gap.encode(gap.primary < next ? next : -1) })))
})
