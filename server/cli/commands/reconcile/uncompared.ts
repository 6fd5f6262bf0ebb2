/* Says what a comparison has left out. Each such sentence is a note of the report, and fails it under `--strict`. */
import { counted } from "../../../../core/base/format.ts"
import type { Transfer } from "../../../../core/model/match-facts.ts"
import type { Comparison } from "./compare.ts"
import { hasAsset } from "./pairing.ts"
import type { Setting } from "./setting.ts"
import { isUnchecked, type Judged } from "./verdict.ts"

/** The columns of a row that are compared with its payment, each with the mistake that only it shows. */
const MISTAKES = [
  ["address", "a credit to the wrong customer"],
  ["asset", "a credit of the wrong asset"],
  ["amount", "a wrong amount"],
] as const

/** Whether the entry is a row of a file, and has no value in this column that can be compared. */
export const lacks = ({ entry, payment }: Judged, column: keyof Transfer): boolean =>
  entry?.line !== undefined && (column === "asset" ? !hasAsset(entry, payment?.matches) : entry[column] === undefined)

export function* uncomparedOf({ hasTokens }: Setting, { judged }: Comparison): Generator<string> {
  const unchecked = judged.filter(isUnchecked).length
  if (unchecked > 0)
    yield `${counted(unchecked, "credit")} could not be checked on the chain, whose totals leave that out.`
  for (const [column, mistake] of MISTAKES) {
    const { length } = judged.filter((one) => lacks(one, column))
    if (length > 0 && (column !== "asset" || hasTokens))
      yield `${counted(length, "row has", "rows have")} no \`${column}\`, so ${mistake} is not found. If the file has it under another heading, add --columns ${column}=HEADING.`
  }
}
