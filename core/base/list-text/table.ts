/*
 * Reads a list of addresses from a table, such as a spreadsheet's CSV export. An address that is silently skipped would
 * not be watched, so a row that may have been meant to hold one is reported.
 *
 * 1. `separatorOf` picks the comma, semicolon or tab that sets an address apart in the most of the first 100 rows.
 * 2. `columnsOf` finds the columns that hold mostly addresses, or else hex values. A table with several is refused.
 * 3. `readColumn` takes that column's values, skips comments and the headings above them, and reports the other rows.
 *
 * For example, below the heading `name,address`, lines 2 and 3 have an address in column 2, and line 4 is
 * `Carol,unknown`. The heading is skipped, and line 4 gets the error "has no address in column 2".
 */
import { COLUMN_NAME, ERROR_CELL, INVISIBLE, isAddress, isHeading, isHexOrAddress } from "./cells.ts"
import { Reading, type Steps } from "./reading.ts"

interface Row {
  readonly line: number
  /** The row's cells. A comment has none. */
  readonly cells: ReadonlyArray<string>
  readonly comment?: string
}

/** Splits CSV into rows. Unlike a strict parser, it takes a quote that does not enclose a whole cell as text. */
export function* rowsOf(text: string, separator: string, clean = bare): Generator<Row> {
  const cell = new RegExp(
    `(?:[ \\uFEFF]*=?"((?:[^"]|""){0,32767})" *|([^${separator}\\r\\n]*))([${separator}]|\\r*\\n|\\r|$)`,
    "y",
  )
  const comment = /[ \uFEFF]*((?:#|\/\/|sep=|```|\|? *:?---+:? *\|)[^\r\n]*)(?:\r*\n|\r|$)/y
  for (let line = 1; cell.lastIndex < text.length; line++) {
    comment.lastIndex = cell.lastIndex
    const skipped = comment.exec(text)?.[1]
    if (skipped !== undefined && !ERROR_CELL.test(skipped.replace(separator, ","))) {
      cell.lastIndex = comment.lastIndex
      yield { line, cells: [], comment: skipped }
      continue
    }
    const row = { line, cells: new Array<string>() }
    for (let isOpen = true; isOpen;) {
      // One stray cell in a spreadsheet's last column gives each row 16,000 empty ones.
      for (; text[cell.lastIndex] === separator; cell.lastIndex++) row.cells.push("")
      const { 1: quoted, 2: plain = "", 3: end } = cell.exec(text)!
      row.cells.push(quoted ? quoted.replaceAll('""', '"').replaceAll(INVISIBLE, "").trim() : plain && clean(plain))
      if (quoted) line += quoted.match(/\n/g)?.length ?? 0
      isOpen = end === separator
    }
    if (row.cells.length > 1 || row.cells[0] !== "") yield row
  }
}

/** Matches a cell from which `bare` can only remove spaces. */
const ORDINARY_CELL = /^[\w .-]*$/

/** A cell without a comment after it, and without the quotes that people type. */
export const bare = (cell: string): string =>
  ORDINARY_CELL.test(cell)
    ? cell.trim()
    : cell
        .replaceAll(INVISIBLE, "")
        .trim()
        .replace(/\s#.*/, "")
        .trim()
        .replaceAll(/^['‘“]|['’”]$/g, "")

/**
 * Whether a cell is an address. One of only hex digits is not, because a long amount or id can have the shape of
 * base58.
 */
const isAddressCell = (cell: string): boolean => cell !== "" && isAddress(cell) && !/^[\da-f]+$/.test(cell)

const SEPARATORS = [",", ";", "\t"]

const SAMPLE_ROWS = 100

/** The separator that sets an address apart in the most rows at the start of a text. */
export const separatorOf = (text: string): string => {
  const scoreOf = (separator: string) =>
    rowsOf(text, separator)
      .filter(({ cells }) => cells.length > 0)
      .take(SAMPLE_ROWS)
      .filter(({ cells }) => cells.length > 1 && cells.some((cell) => cell !== "" && isHexOrAddress(cell)))
      .toArray().length
  const scores = SEPARATORS.map((separator) => (text.includes(separator) ? scoreOf(separator) : 0))
  return SEPARATORS[scores.indexOf(Math.max(...scores))]!
}

/**
 * Whether a row is a heading such as `address|label`. Only below one does `|` separate cells, since values can have it
 * too.
 */
export const hasBarHeading = (row: string): boolean => {
  const cells = row
    .split("|")
    .map((cell) => cell.replaceAll('"', "").trim())
    .filter(Boolean)
  return cells.length > 1 && cells.every(isHeading) && cells.some((cell) => COLUMN_NAME.test(cell))
}

interface Column {
  readonly index: number
  /** The line of the column's first value. */
  readonly line: number
  /**
   * The number of the column's values minus that of its other cells, from its first value on. Empty cells and a
   * spreadsheet's errors do not count.
   */
  lead: number
}

/** The columns that hold mostly values of one shape. */
function* columnsOf(rows: Iterable<Row>, isValue: (cell: string) => boolean): Steps<ReadonlyArray<Column>> {
  const columns = new Map<number, Column>()
  for (const { line, cells } of rows) {
    for (let index = 0; index < cells.length; index++) {
      const cell = cells[index]!
      if (cell === "") continue
      const column = columns.get(index)
      if (column === undefined) {
        if (isValue(cell)) columns.set(index, { index, line, lead: 1 })
      } else if (isValue(cell)) column.lead++
      else if (!ERROR_CELL.test(cell)) column.lead--
    }
    yield
  }
  return [...columns.values()].filter(({ lead }) => lead >= 0 || columns.size === 1)
}

const hasSwallowedRow = (cell: string, separator: string): boolean =>
  cell.includes(separator) &&
  /[\r\n]/.test(cell) &&
  cell
    .replaceAll(/[\r\n]/g, separator)
    .split(separator)
    .some(isAddress)

function* readColumn(
  text: string,
  separator: string,
  column: Column,
  isValue: (cell: string) => boolean,
): Steps<Reading> {
  const reading = new Reading()
  reading.column = column.index + 1
  reading.separator = separator
  let lastSkipped: number | null = null
  let heading: string | null = null
  for (const { line, cells, comment } of rowsOf(text, separator)) {
    yield
    const cell = cells[column.index] ?? ""
    const isAbove = line < column.line
    if (comment !== undefined) reading.noteComment(line, comment)
    else if (cells.some((one) => hasSwallowedRow(one, separator)))
      reading.errors.add(line, "has a quote that encloses further rows; close it in its own line")
    else if (isValue(cell)) reading.addValue(line, cell)
    else if (ERROR_CELL.test(cell)) reading.addGap(line, `has ${cell} in place of a value`)
    else if (cells.some(isValue) || (cell !== "" && cell !== heading && !(isAbove && isTitle(cell))))
      reading.errors.add(line, `has no address in column ${reading.column}; correct the row, or start it with #`)
    else if (isAbove && cells.filter(Boolean).length < 2 && heading === null) continue
    else if (cell === "" || (heading !== null && cell !== heading && COLUMN_NAME.test(heading)))
      reading.addGap(line, `has no address in column ${reading.column}`)
    else {
      if (heading !== null && cell !== heading) lastSkipped = line
      heading = cell
    }
  }
  if (lastSkipped !== null) reading.warnings.push(`the rows up to line ${lastSkipped} are skipped as headings`)
  return reading
}

/** Whether a cell above a column's first address is a title, and not a mistyped address. */
const isTitle = (cell: string): boolean => !/^0x|[\da-z]{20}|\dE\+\d|\.[a-z]+$/i.test(cell)

/** Reads a table's one column of addresses, or else of hex values. Null if it has neither. */
export function* readTable(text: string, separator: string): Steps<Reading | null> {
  for (const isValue of [isAddressCell, (cell: string) => /^0x[\da-f]+$/i.test(cell)]) {
    const [first, second] = yield* columnsOf(rowsOf(text, separator), isValue)
    if (first === undefined) continue
    if (second === undefined) return yield* readColumn(text, separator, first, isValue)
    const refused = new Reading()
    const which = `${first.index + 1} and ${second.index + 1}`
    refused.errors.add(
      second.line,
      `has several columns of addresses (${which}); keep one, or write one address per line`,
    )
    return refused
  }
  return null
}
