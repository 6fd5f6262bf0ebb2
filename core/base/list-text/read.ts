import { ADDRESS, ERROR_CELL, INVISIBLE, isHeading, isNumberOrAddress, NUMBER } from "./cells.ts"
import { isJson, readJson } from "./json.ts"
import { NOT_UTF8, Reading, type Steps } from "./reading.ts"
import { hasBarHeading, readTable, separatorOf } from "./table.ts"

/* Seeds and the console share this reader, so its folder imports nothing else. */

/** Matches a row with one value in quotes, which may stand between empty cells and before a comment. */
const QUOTED = /^[\s,;]*=?["“'‘](.*?)["”'’][\s,;]*(?:#.*)?$/
const EMPTY_CELLS = /^[\s,;]+|(?<![\s,;])[\s,;]+$/g

const LINE = /([^\r\n]*)(?:\r*\n|\r|$)/g

/** Returns why a line of a list's text seems to lack its value, such as a spreadsheet's error cell. Returns null if it has one. */
const gapOf = (row: string, value: string): string | null => {
  const error = ERROR_CELL.exec(row)?.[1]
  if (error !== undefined) return `has ${error} in place of a value`
  if (/^"[^"]*$/.test(row)) return "has a cell that is cut off, or continues on the next line"
  const isEmptyCell = /^[,;]/.test(row) || (value === "" && /^=?["“'‘]/.test(row))
  return isEmptyCell ? "has a row whose first cell is empty" : null
}

const readLine = (line: string): string | { readonly message: string } => {
  if (line.includes("\uFFFD") || line.includes("\0")) return { message: NOT_UTF8 }
  const quoted = QUOTED.exec(line)?.[1]
  if (quoted !== undefined && !/["”'’]\s*[,;\t]/.test(quoted)) return quoted.replaceAll('""', '"').trim()
  const value = line.replace(/(^|\s)(#|\/\/).*/, "").replaceAll(EMPTY_CELLS, "")
  if (value === "sep=" || value.startsWith("```")) return ""
  if (/^\d[.,]\d+E\+\d+$/i.test(value)) {
    return { message: `a spreadsheet has rounded ${value}; format the column as text and enter the values again` }
  }
  return /[,;\t]/.test(value)
    ? {
        message:
          "has several columns, and none of addresses; keep one value per line, in double quotes if it has a comma or semicolon",
      }
    : value
}

/** How many of the first values are headings. `words` is the number of all that are neither numbers nor addresses. */
const countHeadings = (values: ReadonlyArray<string>, words: number): number => {
  const above = values.slice(0, words)
  const next = values[words] ?? ""
  // A mistyped address of these kinds can begin with a letter, and is no heading.
  if (ADDRESS.test(next)) return above.every((value) => isHeading(value) && !/\d|[a-z]{25}/i.test(value)) ? words : 0
  // A name can consist of digits, so appending one must not turn the names above it into headings.
  const areNumbers = 2 * words <= values.length || /^0x/i.test(next)
  return areNumbers && above.every(isHeading) ? words : 0
}

/** Reads one value per line. At the first line that has more, it tries to read the whole text as a table. */
function* readLines(text: string): Steps<Reading> {
  const reading = new Reading()
  const { values, lines, errors } = reading
  let number = 0
  let words = 0
  let mayBeTable = true
  for (const { 1: line = "", index } of text.matchAll(LINE)) {
    yield
    number++
    if (NUMBER.test(line)) {
      reading.addValue(number, line)
      continue
    }
    const row = line.replaceAll(INVISIBLE, "").trim()
    const read = readLine(row)
    if (mayBeTable && (typeof read !== "string" || (values.length === 0 && hasBarHeading(read)))) {
      const separator = typeof read === "string" ? "|" : separatorOf(text.slice(index))
      const table = row.includes(separator) || values.length === 0 ? yield* readTable(text, separator) : null
      if (table !== null) return table
      mayBeTable = false
    }
    if (typeof read !== "string") {
      errors.add(number, read.message)
      continue
    }
    const gap = gapOf(row, read)
    if (gap === null) reading.noteComment(number, row)
    else reading.addGap(number, gap)
    if (read === "") continue
    reading.addValue(number, read)
    if (!isNumberOrAddress(read)) words++
  }
  const headings = countHeadings(values, words)
  for (const line of lines.splice(0, headings))
    reading.warnings.push(`line ${line} is skipped as a heading; start it with #`)
  values.splice(0, headings)
  return reading
}

/** What psql prints for one column: its centred name, a rule, the values, and their count unless that is turned off. */
const PSQL = {
  heading: /^(?<indent>\uFEFF?\s* )?(?<name>[^\s|][^\r\n|]*)\r*\n-{3,}[ \r]*\n/,
  footer: /^\((?<count>\d+) \p{L}+\)\s*$(?![^])/mu,
}

/** Reads psql's output of one column. Null for any other text. */
function* readPsql(text: string): Steps<Reading | null> {
  const heading = PSQL.heading.exec(text)
  const footer = heading && PSQL.footer.exec(text)
  if (heading === null || isNumberOrAddress(heading.groups!["name"]!.trim())) return null
  if (footer === null && heading.groups!["indent"] === undefined) return null
  const blankLines = heading[0].replaceAll(/[^\n]/g, "")
  const reading = yield* readLines(blankLines + text.slice(heading[0].length, footer?.index))
  const count = Number(footer?.groups!["count"] ?? reading.values.length)
  // psql prints null as an empty line.
  if (count !== reading.values.length)
    reading.addGap(reading.lines.at(-1) ?? 1, `has ${reading.values.length} values, but psql has counted ${count} rows`)
  return reading
}

/** Reads the values of a list, as people type them and as spreadsheets save them. Run all steps before `result`. */
export const readListText = (text: string) => {
  let reading = new Reading()
  function* steps(): Steps<void> {
    const json = isJson(text) ? yield* readJson(text) : null
    reading = json instanceof Reading ? json : ((yield* readPsql(text)) ?? (yield* readLines(text)))
    if (typeof json === "string") reading.otherJson = json
  }
  return { steps: steps(), result: () => reading }
}
