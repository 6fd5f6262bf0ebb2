/*
 * Records the gaps that `head_first` leaves, so that the first sample after a gap is compared with the last one before
 * it, also after a restart.
 */
import { Effect } from "effect"
import type { Answers, StoredAnswer } from "../../../../core/plugin/index.ts"
import type { Range } from "../reading/range-reads.ts"
import type { Header } from "../wire/header.ts"
import type { Step } from "./step.ts"

const KEY = "gap"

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
  value: `${number}`,
  keptUntil: number + RETENTION_FACTOR * (number - from),
})

const endOf = ({ value }: StoredAnswer): number => Number(value)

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

/** Whether some blocks of a step lie in a gap. */
export const crossesGap = (answers: Answers, { before, after }: Step): Effect.Effect<boolean> =>
  Effect.map(answers.get([KEY], 0, after.block.number), (gaps) => gaps.some((gap) => endOf(gap) > before.block.number))

/** Whether all these blocks lie in a gap. State was compared across it, so samples there would repeat its alarms. */
export const isInGap = (answers: Answers, { from, to }: Range): Effect.Effect<boolean> =>
  Effect.map(answers.get([KEY], 0, from), (gaps) => gaps.some((gap) => endOf(gap) >= to))

/**
 * Takes the blocks from `next` on out of the recorded gaps, because a rollback reads them again. The rollback itself
 * deletes no answers.
 */
export const cutGaps = Effect.fnUntraced(function* (answers: Answers, next: number) {
  const undone = (yield* answers.get([KEY], 0, Number.MAX_SAFE_INTEGER)).filter((gap) => endOf(gap) >= next)
  if (undone.length > 0)
    yield* answers.put(undone.map((gap) => ({ ...gap, value: `${gap.primary < next ? next : -1}` })))
})
