import type { Fields, Interest } from "../../../../core/plugin/index.ts"
import { type DetailedSelector, readsOf, wantsDetails, wantsReads } from "../selectors/details.ts"
import type { Read } from "../selectors/reads/read.ts"
import { describeSelector, type Selector } from "../selectors/selector.ts"

/** An interest whose selector asks for details. */
export interface DetailedInterest {
  readonly id: string
  readonly selector: Selector
  /** The addresses that the selector names; null if there are none, or if they come from a list or factory. */
  readonly contracts: ReadonlyArray<string> | null
  readonly include: ReadonlyArray<string>
  readonly reads: ReadonlyArray<Read> | null
  /** The names of all its fields. */
  readonly names: ReadonlyArray<string>
  readonly mayMatch: (fields: Fields) => boolean
}

/** The interests that have `include` or `reads`, by id. */
export type Details = ReadonlyMap<string, DetailedInterest>

export const compileDetails = (interests: ReadonlyArray<Interest<Selector>>): Details => {
  const details = new Map<string, DetailedInterest>()
  for (const { id, selector, mayMatch = () => true } of interests) {
    if (!wantsDetails(selector)) continue
    const described = describeSelector(selector)
    if ("problems" in described) continue
    const { fields } = described.fields
    const { include = [] }: DetailedSelector = selector
    const reads = wantsReads(selector) ? readsOf(selector, fields, []) : null
    const named = "address" in selector ? [selector.address].flat().filter((one) => typeof one === "string") : []
    const contracts = named.length === 0 ? null : named.map((address) => address.toLowerCase())
    details.set(id, { id, selector, contracts, include, reads, names: Object.keys(fields), mayMatch })
  }
  return details
}
