/* Makes the fields `highest` and `lowest` from the values of a read in a window. */
import type { Fields, FieldType, FieldValue } from "../../../../../core/plugin/index.ts"
import { highestOf, lowestOf, type Point } from "../../../../shared/extremes.ts"
import { hasIntegers } from "../../selectors/state-window.ts"
import type { SampleBlock } from "../../stored.ts"

/** The value of a read in one sample of a window. */
export interface Sampled<Value> extends Omit<Point, "value"> {
  readonly value: Value
  readonly block: SampleBlock
  /** Whether the value fell since the sample before, by transfers that could not be read. */
  readonly unchecked: boolean
}

export type Choose = (points: ReadonlyArray<Sampled<bigint>>) => Fields

/**
 * Gives the field `highest` for a window: the point from which the value has fallen most, without what went to trusted
 * receivers.
 */
export const chooseHighest: Choose = (points) => {
  const { point, trusted } = highestOf(points)
  const { value, block } = point
  const unchecked = points.some((one) => one.unchecked && one.block.number > block.number)
  return { value, fall: value - trusted - points.at(-1)!.value, trusted, unchecked, block }
}

/** Gives the field `lowest` for a window: its lowest point, and the rise since. */
export const chooseLowest: Choose = (points) => {
  const { value, block } = lowestOf(points)
  return { value, rise: points.at(-1)!.value - value, block }
}

/** Applies `choose` to a read that is an integer, or to each integer of a read that is a record. */
export const perInteger = (type: FieldType, points: ReadonlyArray<Sampled<FieldValue>>, choose: Choose): Fields => {
  if (type.kind !== "record") return choose(points as ReadonlyArray<Sampled<bigint>>)
  const partOf = (name: string) => points.map((point) => ({ ...point, value: (point.value as Fields)[name] ?? null }))
  const parts = Object.entries(type.fields).filter(([, part]) => hasIntegers(part))
  return Object.fromEntries(parts.map(([name, part]) => [name, perInteger(part, partOf(name), choose)]))
}
