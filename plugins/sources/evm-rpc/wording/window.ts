import { Predicate } from "effect"
import type { Move } from "../../../shared/extremes.ts"
import { isQuantity } from "../../../shared/worded-values.ts"
import type { Block, Sample } from "./event.ts"

/* Chooses what to say of a sample that has `highest` and `lowest`. */

interface Extreme {
  readonly value: string
  readonly trusted?: string
  readonly unchecked?: boolean
  readonly block: Block
}

/** How one integer of the reads has moved in the window. */
export interface Change {
  /** The path of the integer, which begins with the name of the read. */
  readonly path: ReadonlyArray<string>
  readonly move: Move
  /** The size of the move, and of its part since the last sample. */
  readonly size: bigint
  readonly lastStep: bigint
  readonly isUnchecked: boolean
  /** Whether the last step covered most of the window's range. If that ends an alert, the value has really come back. */
  readonly isReversal: boolean
}

const at = (json: unknown, path: ReadonlyArray<string>): unknown =>
  path.reduce((part, key) => (Predicate.isObject(part) ? part[key] : undefined), json)

const distance = (a: bigint, b: bigint): bigint => (a > b ? a - b : b - a)

const changesIn = (sample: Sample, path: ReadonlyArray<string>): ReadonlyArray<Change> => {
  const json = at(sample.reads, path)
  if (Predicate.isObject(json)) return Object.keys(json).flatMap((key) => changesIn(sample, [...path, key]))
  const [highest, lowest] = [sample.highest, sample.lowest].map((all) => at(all, path) as Extreme | null | undefined)
  if (typeof json !== "string" || !highest || !lowest || !isQuantity(path.at(-1)!, BigInt(json))) return []
  const to = BigInt(json)
  const before = BigInt((at(sample.previous?.reads, path) as string | null | undefined) ?? json)
  // Only a step away from an extreme can make an alert fire, so its direction tells which extreme is meant.
  const extreme = (to === before ? BigInt(highest.value) > to : to < before) ? highest : lowest
  const from = BigInt(extreme.value)
  const trusted = BigInt(extreme.trusted ?? 0)
  const now = sample.block?.timestamp
  const then = extreme.block.timestamp
  const lastStep = distance(to, before)
  return [
    {
      path,
      move: { from, to, trusted, ms: now == null || then === null ? null : (now - then) * 1000 },
      size: distance(from, to) - trusted,
      lastStep,
      isUnchecked: extreme.unchecked === true,
      isReversal: from !== to && lastStep * 2n > BigInt(highest.value) - BigInt(lowest.value),
    },
  ]
}

const shareOf = ({ size, move }: Change): number => Number(size) / Math.max(1, Math.abs(Number(move.from)))

/**
 * The change by the largest share; undefined if the sample has no window, or no integer with a value. Beside a read with
 * a unit, those without one only serve the predicate.
 */
export const largestChange = (sample: Sample, hasUnit: (read: string) => boolean): Change | undefined =>
  changesIn(sample, []).toSorted(
    (a, b) => Number(hasUnit(b.path[0]!)) - Number(hasUnit(a.path[0]!)) || shareOf(b) - shareOf(a),
  )[0]

const lossOf = ({ from, to, trusted }: Move): bigint => from - to - trusted

/** The largest fall since a peak of `long_window`, if the change is a clearly smaller part of it. */
export const longerFall = ({ peaks, block }: Sample, { path, move, size }: Change): Move | undefined => {
  const all = (at(peaks, path) ?? []) as ReadonlyArray<Extreme>
  const falls = all.map(({ value, trusted = "0", block: { timestamp } }): Move => {
    const ms = block?.timestamp == null || timestamp === null ? null : (block.timestamp - timestamp) * 1000
    return { from: BigInt(value), to: move.to, trusted: BigInt(trusted), ms }
  })
  const [largest] = falls.toSorted((a, b) => Number(lossOf(b) * a.from - lossOf(a) * b.from))
  return move.to < move.from && largest !== undefined && lossOf(largest) * 4n > size * 5n ? largest : undefined
}
