import { decodeTable } from "../../../../../core/base/decode-text.ts"
import {
  COMMENT,
  ERROR_CELL,
  isAddress,
  isHexOrAddress,
  valueOfNumberedRow,
} from "../../../../../core/base/list-text/cells.ts"
import { isJson } from "../../../../../core/base/list-text/json.ts"
import { readListText } from "../../../../../core/base/list-text/read.ts"
import type { Findings } from "../../../../../core/base/list-text/reading.ts"

/** Strips the quotes, spaces and invisible characters that come with a paste. */
export const cleaned = (text: string): string =>
  text
    .replaceAll(/[\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/g, "")
    .trim()
    .replace(/^["'“‘](.*)["'”’]$/, "$1")
    .trim()

/**
 * Splits a text at spaces and semicolons if all its parts are hex or addresses. Other values can have those characters
 * in them.
 */
const separated = (text: string): ReadonlyArray<string> => {
  const words = text
    .split(/[\s;]+/)
    .map(cleaned)
    .filter(Boolean)
  return words.every(isHexOrAddress) ? words : [cleaned(text)]
}

/**
 * The values of a text whose only row enumerates several. Null for any other text: several rows may be a spreadsheet's,
 * whose gaps and columns only the reader of files finds.
 */
const enumerated = (text: string): ReadonlyArray<string> | null => {
  const lines = text.split(/[\r\n]+/).map((line) => line.trim())
  if (lines.some((line) => ERROR_CELL.test(line) || valueOfNumberedRow(line) !== undefined)) return null
  const [row, ...others] = lines.filter((line) => line !== "" && !COMMENT.test(line))
  if (row === undefined || others.length > 0) return null
  const values = row.split(/[,\t]/).flatMap(separated)
  if (values.length < 2 || values.some((value) => ERROR_CELL.test(value))) return null
  return values.every(isHexOrAddress) || !text.split(/\W+/).some(isHexOrAddress) ? values : null
}

export interface Pasted {
  /** The distinct values; none if there are errors. */
  readonly values: ReadonlyArray<string>
  readonly errors: ReadonlyArray<string>
  /** What was not read as a value. */
  readonly notes: ReadonlyArray<string>
}

const refused = (...errors: ReadonlyArray<string>): Pasted => ({ values: [], errors, notes: [] })

const textsOf = ({ first, omitted }: Findings) => (omitted === 0 ? first : [...first, `and ${omitted} more`])

/** Refuses a text in which a value is almost an EVM address. No monitor of addresses could use its list. */
const withoutMistyped = (text: string, read: Pasted): Pasted => {
  const mistyped = read.values.find((value) => /^0x\w{39,41}$/.test(value) && !isAddress(value))
  if (mistyped === undefined) return read
  const line = text.split(/\r\n?|\n/).findIndex((row) => cleaned(row).split(/\W+/).includes(mistyped)) + 1
  const problem = mistyped.length === 42 ? "is not hex" : `has ${mistyped.length - 2} digits, and an address has 40`
  return refused(`line ${line}: ${mistyped} ${problem}`)
}

const readAsSeed = (text: string): Pasted => {
  const { steps, result } = readListText(text)
  steps.forEach(() => {})
  const { values, errors, gaps, warnings, column, otherJson } = result()
  if (otherJson !== null) return refused(otherJson)
  if (errors.first.length > 0) return refused(...textsOf(errors))
  const ofTable = column === null ? [] : [`only column ${column} is read, which has the addresses`]
  const notes = [...ofTable, ...warnings, ...textsOf(gaps)]
  if (values.length === 0) return refused("has no values", ...notes)
  return { values: [...new Set(values.map(cleaned))], errors: [], notes }
}

/** Reads a paste like a list's seed file, except that a single line may also enumerate several values. */
export const readPasted = (text: string): Pasted => {
  if (text.trim() === "") return { values: [], errors: [], notes: [] }
  const listed = isJson(text) ? null : enumerated(text)
  return withoutMistyped(
    text,
    listed === null ? readAsSeed(text) : { values: [...new Set(listed)], errors: [], notes: [] },
  )
}

const MAX_FILE_MB = 20

/** The first bytes of a ZIP archive, such as .xlsx and .ods, and of .xls. */
const WORKBOOKS = new Set(["80,75,3,4", "208,207,17,224"])

/** Reads a file like a list's seed file. */
export const readUploaded = async (file: Blob): Promise<Pasted> => {
  if (file.size > MAX_FILE_MB * 1e6) return refused(`is larger than ${MAX_FILE_MB} MB; split it, or use a seed`)
  const buffer = await file.arrayBuffer().catch(() => null)
  if (buffer === null) return refused("could not be read; choose it again")
  const bytes = new Uint8Array(buffer)
  if (WORKBOOKS.has(bytes.subarray(0, 4).join())) return refused("is a workbook or an archive; save it as CSV")
  const text = decodeTable(bytes)
  return withoutMistyped(text, readAsSeed(text))
}

/** The values that are neither hex nor addresses, if others are. They are probably mistakes. */
export const strayValues = (values: ReadonlyArray<string>): ReadonlyArray<string> =>
  values.some(isHexOrAddress) ? values.filter((value) => !isHexOrAddress(value)) : []
