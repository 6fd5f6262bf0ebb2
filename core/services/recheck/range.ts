import type { Problem } from "../../model/problem.ts"

/** Either the `last` primaries (blocks) that were read, or `from` to `to`, both included. `to` defaults to the last one read. */
export interface RecheckRange {
  readonly last?: number
  readonly from?: number
  readonly to?: number
}

const below = (path: string, value: number | undefined, minimum: number): ReadonlyArray<Problem> =>
  value === undefined || (Number.isSafeInteger(value) && value >= minimum)
    ? []
    : [{ path, message: `is ${value}; expected a whole number of at least ${minimum}` }]

export const rangeProblems = ({ last, from, to }: RecheckRange): ReadonlyArray<Problem> => {
  const isOneForm = last === undefined ? from !== undefined : from === undefined && to === undefined
  return [
    ...(isOneForm ? [] : [{ path: "", message: "give either last, or from with an optional to" }]),
    ...below("last", last, 1),
    ...below("from", from, 0),
    ...below("to", to, from ?? 0),
  ]
}
