import { Effect } from "effect"
import { inTurns } from "../../base/in-turns.ts"
import { MAX_PROBLEMS, moreProblems, type Problem } from "../../model/problem.ts"

export interface ParsedLines {
  readonly values: ReadonlyArray<string>
  /** The line of each value, counted from 1. */
  readonly lines: ReadonlyArray<number>
  readonly errors: ReadonlyArray<Problem>
  readonly warnings: ReadonlyArray<string>
  /** Why the file is refused, given the values that it would remove. A failed export must not end their watch. */
  readonly removalErrors: (removed: ReadonlyArray<string>) => ReadonlyArray<Problem>
}

/** Zero-width and direction marks come with text from web pages and chats, and Ctrl-Z ends files from DOS. */
// oxlint-disable-next-line no-control-regex
const INVISIBLE = /[\u200B\u200E\u200F\u202A-\u202E\u2060\uFEFF\u001A]/g

/** One value in quotes or without them, between empty cells and before a comment. */
const QUOTED = /^[\s,;]*=?["“'‘](.*?)["”'’][\s,;]*(?:#.*)?$/
const EMPTY_CELLS = /^[\s,;]+|(?<![\s,;])[\s,;]+$/g

const LINE = /([^\r\n]*)(?:\r*\n|\r|$)/g

const NUMBER = /^(?:0x[0-9a-f]+|-?\d+)$/i

/** The shapes of base58 and bech32 addresses. */
const ADDRESS = /^(?:(?=\D*\d|.{32})[1-9A-HJ-NP-Za-km-z]{25,44}|[a-z]{1,16}1[02-9ac-hj-np-z]{30,})$/

const isNumberOrAddress = (value: string): boolean => NUMBER.test(value) || ADDRESS.test(value)

/** What spreadsheets and databases write in place of a value, in any language. Some comments look alike. */
const ERRORS = [
  /#(?!TODO|FIXME|NOTE|IMPORTANT|WARNING|ATTENTION|CAUTION)[¡¿]?\p{Lu}[\p{Lu}\d/_.]{1,20}[!?]/u,
  /#\p{Lu}\/\p{Lu}{1,2}|#(?:NV|YOK|SAKNAS|HIÁNYZIK|NENÍ_K_DISPOZICI|GETTING_DATA)/u,
  /#\p{Lo}{1,20}[!?]|#(?:ref!|value!|name\?|n\/a)|#N\/A [A-Z][\w/ .]*/u,
  /Err:\d{3}|Loading(?:\.\.\.|…)|N\/A|NULL|null|NaN|undefined|\\N/u,
]
const ERROR_CELL = new RegExp(`^=?"?(${ERRORS.map(({ source }) => source).join("|")})"?\\s*(?:[,;\\t]|$)`, "u")

/** A row of `#` is also what a spreadsheet shows for a cell that is too narrow. */
const COMMENT = /^(?!#{3,}$)(?:#|\/\/)/

const COLUMN_NAME = /^(?:[\p{L} ]+[ _])?(?:address(?:es)?|(?:account|id|key|name|symbol|value|wallet)s?)$/iu

const EMPTIED = "to remove all values from the list, leave only a # comment in the file"

/** Why a row looks as if it had lost its value, or null. */
const gapOf = (row: string, value: string): string | null => {
  const error = ERROR_CELL.exec(row)?.[1]
  if (error !== undefined) return `has ${error} in place of a value`
  if (/^"[^"]*$/.test(row)) return "has a cell that is cut off, or continues on the next line"
  const isEmptyCell = /^[,;]/.test(row) || (value === "" && /^=?["“'‘]/.test(row))
  return isEmptyCell ? "has a row whose first cell is empty" : null
}

const readLine = (line: string): string | Pick<Problem, "message"> => {
  if (line.includes("\uFFFD") || line.includes("\0")) return { message: "is not UTF-8; save the file as UTF-8" }
  const quoted = QUOTED.exec(line)?.[1]
  if (quoted !== undefined && !/["”'’]\s*[,;\t]/.test(quoted)) return quoted.replaceAll('""', '"').trim()
  const value = line.replace(/(^|\s)(#|\/\/).*/, "").replaceAll(EMPTY_CELLS, "")
  if (value === "sep=" || value.startsWith("```")) return ""
  if (/^\d[.,]\d+E\+\d+$/i.test(value)) {
    return { message: `a spreadsheet has rounded ${value}; format the column as text and enter the values again` }
  }
  return /[,;\t]/.test(value)
    ? { message: "has several columns; keep one value per line, in double quotes if it has a comma or semicolon" }
    : value
}

/** Words that are not a mistyped value either. */
const isHeading = (value: string): boolean =>
  /^\p{L}/u.test(value) && !/[0-9a-f]{8}|\.\w|^.\d+$/i.test(value) && !ADDRESS.test(value)

/** How many of the first values are headings. `words` is the number of all that are neither numbers nor addresses. */
const countHeadings = (values: ReadonlyArray<string>, words: number): number => {
  const [above, next = ""] = [values.slice(0, words), values[words]]
  // A mistyped address of these kinds can begin with a letter, and is no heading.
  if (ADDRESS.test(next)) return above.every((value) => isHeading(value) && !/\d|[a-z]{25}/i.test(value)) ? words : 0
  // A name can consist of digits, so appending one must not turn the names above it into headings.
  const areNumbers = 2 * words <= values.length || /^0x/i.test(next)
  return areNumbers && above.every(isHeading) ? words : 0
}

const inLine = (line: number, text: string): Problem => ({ path: "", message: `${text} (line ${line})` })

/** Parses a text file with one value per line, as people type it and as spreadsheets save one column. */
export const parseLines = Effect.fnUntraced(function* (text: string): Effect.fn.Return<ParsedLines> {
  const values: Array<string> = []
  const lines: Array<number> = []
  const errors: Array<Problem> = []
  const gaps: Array<Problem> = []
  let [words, errorCount, gapCount] = [0, 0, 0]
  let hasComment = false
  yield* inTurns(text.matchAll(LINE), ([, line = ""], i) => {
    const isPlain = NUMBER.test(line)
    const row = isPlain ? line : line.replaceAll(INVISIBLE, "").trim()
    const read = isPlain ? line : readLine(row)
    if (!isPlain && typeof read === "string") {
      const gap = gapOf(row, read)
      if (gap === null) hasComment ||= COMMENT.test(row)
      else if (++gapCount <= MAX_PROBLEMS) gaps.push(inLine(i + 1, `${gap}; export the file again, or delete the row`))
    }
    if (read === "") return
    if (typeof read === "string") {
      values.push(read)
      lines.push(i + 1)
      if (!isPlain && !isNumberOrAddress(read)) words++
    } else if (++errorCount <= MAX_PROBLEMS) errors.push(inLine(i + 1, read.message))
  })
  if (errorCount > MAX_PROBLEMS) errors.push(moreProblems(errorCount - MAX_PROBLEMS))
  if (gapCount > MAX_PROBLEMS) gaps.push(moreProblems(gapCount - MAX_PROBLEMS))
  const headings = countHeadings(values, words)
  const warnings = lines.splice(0, headings).map((line) => `line ${line} is skipped as a heading; start it with #`)
  values.splice(0, headings)
  const isWordsOnly = values.every(isHeading)
  const isColumnName = values.length === 1 && COLUMN_NAME.test(values[0]!)
  const [isEmpty, firstLine] = [values.length === 0, lines[0]]
  const removalErrors = (removed: ReadonlyArray<string>) => {
    if (gaps.length > 0 && (isEmpty || removed.length > 0)) return gaps
    if (removed.length === 0) return []
    if (isEmpty) return hasComment ? [] : [{ path: "", message: `is empty; ${EMPTIED}` }]
    const isHeadingOnly = isColumnName || (isWordsOnly && removed.every(isNumberOrAddress))
    return isHeadingOnly ? [inLine(firstLine!, `has only a heading; ${EMPTIED}`)] : []
  }
  return { values, lines, errors, warnings: [...warnings, ...gaps.map(({ message }) => message)], removalErrors }
})
