/* Says what a comparison has left out. Each such sentence is a note of the report. */
import { counted } from "../../../../core/base/for-server.ts"
import type { Transfer } from "../../../../core/model/for-server.ts"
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

export interface Uncompared {
  readonly note: string
  /** Whether it is a column that the file has left out, which fails only `--strict`. Anything else was given, and fails. */
  readonly isOmitted: boolean
}

export function* uncomparedOf({ hasTokens }: Setting, { judged }: Comparison): Generator<Uncompared> {
  const unchecked = judged.filter(isUnchecked).length
  if (unchecked > 0) {
    const note = `${counted(unchecked, "credit")} could not be checked on the chain, whose totals leave that out.`
    yield { note, isOmitted: false }
  }
  for (const [column, mistake] of MISTAKES) {
    const rows = judged.filter((one) => lacks(one, column))
    if (rows.length === 0 || (column === "asset" && !hasTokens)) continue
    const isOmitted = rows.every(({ entry }) => entry?.omitted?.includes(column))
    const advice = isOmitted
      ? "Export that column too."
      : `If the file has it under another heading, add --columns ${column}=HEADING. Otherwise export it, or export only the columns that are compared.`
    const note = `${counted(rows.length, "row has", "rows have")} no \`${column}\`, so ${mistake} is not found. ${advice}`
    yield { note, isOmitted }
  }
}
