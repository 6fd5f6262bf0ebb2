import { isHexOrAddress } from "../../../../../core/base/list-text/cells.ts"
import { readListText } from "../../../../../core/base/list-text/read.ts"

/** Without the quotes, spaces and invisible characters that come with a paste. */
export const cleaned = (text: string): string =>
  text
    .replaceAll(/[\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/g, "")
    .trim()
    .replace(/^["'“‘](.*)["'”’]$/, "$1")
    .trim()

/** Other values than hex and addresses can have spaces and semicolons in them. */
const separated = (text: string): ReadonlyArray<string> => {
  const words = text
    .split(/[\s;]+/)
    .map(cleaned)
    .filter(Boolean)
  return words.every(isHexOrAddress) ? words : [cleaned(text)]
}

const valuesOfRow = (row: string): ReadonlyArray<string> => row.split(/[,\t]/).flatMap(separated)

/** The values of a text that only enumerates them, also with commas in between. Null for a table, or for mixed text. */
const enumerated = (text: string): ReadonlyArray<string> | null => {
  const rows = text
    .split(/[\r\n]+/)
    .map((row) => row.trim())
    .filter((row) => row !== "" && !row.startsWith("#"))
  const isTable =
    rows.length > 1 && rows.every((row) => /[,;\t]/.test(row) && !row.endsWith(",") && valuesOfRow(row).length > 1)
  if (rows.length === 0 || isTable) return null
  const values = rows.flatMap(valuesOfRow)
  return values.every(isHexOrAddress) || !text.split(/\W+/).some(isHexOrAddress) ? values : null
}

interface Pasted {
  /** Each once. None if there are errors. */
  readonly values: ReadonlyArray<string>
  readonly errors: ReadonlyArray<string>
  /** What was not read as a value. */
  readonly notes: ReadonlyArray<string>
}

/** Reads a paste like a list's seed file, except that one line may also enumerate several values. */
export const readPasted = (text: string): Pasted => {
  const listed = enumerated(text)
  if (listed !== null) return { values: [...new Set(listed)], errors: [], notes: [] }
  const { steps, result } = readListText(text)
  steps.forEach(() => {})
  const { values, errors, gaps, warnings, column } = result()
  if (errors.first.length > 0) return { values: [], errors: errors.first, notes: [] }
  const ofTable = column === null ? [] : [`only column ${column} is read, which has the addresses`]
  return { values: [...new Set(values.map(cleaned))], errors: [], notes: [...ofTable, ...warnings, ...gaps.first] }
}

/** The values that are neither hex nor addresses, if others are. They are probably mistakes. */
export const strayValues = (values: ReadonlyArray<string>): ReadonlyArray<string> =>
  values.some(isHexOrAddress) ? values.filter((value) => !isHexOrAddress(value)) : []
