import { Effect } from "effect"
import { inTurns } from "../../lists/changes.ts"
import type { Problem } from "../../model/problem.ts"

export interface ParsedLines {
  readonly values: ReadonlyArray<string>
  /** The line of each value, counted from 1. */
  readonly lines: ReadonlyArray<number>
  readonly errors: ReadonlyArray<string>
  readonly warnings: ReadonlyArray<string>
}

const MAX_ERRORS = 20

/** Zero-width and direction marks come with text from web pages and chats, and Ctrl-Z ends files from DOS. */
// oxlint-disable-next-line no-control-regex
const INVISIBLE = /[\u200B\u200E\u200F\u202A-\u202E\u2060\uFEFF\u001A]/g

/** One value in quotes or without them, between empty cells and before a comment. */
const QUOTED = /^[\s,;]*=?["“'‘](.*?)["”'’][\s,;]*(?:#.*)?$/
const EMPTY_CELLS = /^[\s,;]+|[\s,;]+$/g

const LINE = /([^\r\n]*)(?:\r*\n|\r|$)/g

const NUMBER = /^(?:0x[0-9a-f]+|-?\d+)$/i

const readLine = (written: string): string | Pick<Problem, "message"> => {
  const line = written.replaceAll(INVISIBLE, "")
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
const isHeading = (value: string): boolean => /^\p{L}/u.test(value) && !/[0-9a-f]{8}|\.\w|^.\d+$/i.test(value)

/** Parses a text file with one value per line, as people type it and as spreadsheets save one column. */
export const parseLines = Effect.fnUntraced(function* (text: string): Effect.fn.Return<ParsedLines> {
  const values: Array<string> = []
  const lines: Array<number> = []
  const errors: Array<string> = []
  let words = 0
  yield* inTurns(text.matchAll(LINE), ([, line = ""], i) => {
    const isPlain = NUMBER.test(line)
    const read = isPlain ? line : readLine(line)
    if (read === "") return
    if (typeof read === "string") {
      values.push(read)
      lines.push(i + 1)
      if (!isPlain && !NUMBER.test(read)) words++
    } else if (errors.length < MAX_ERRORS) errors.push(`${read.message} (line ${i + 1})`)
  })
  // A name can consist of digits, so appending one must not turn the names above it into headings.
  const areNumbers = 2 * words <= values.length || /^0x/i.test(values[words] ?? "")
  const headings = areNumbers && values.slice(0, words).every(isHeading) ? words : 0
  const warnings = lines.splice(0, headings).map((line) => `line ${line} is skipped as a heading; start it with #`)
  values.splice(0, headings)
  return { values, lines, errors, warnings }
})
