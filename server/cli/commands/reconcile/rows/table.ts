/* Reads the rows of CSV, and of the tables that psql and sqlite3 draw. */
import { rowsOf } from "../../../../../core/base/for-server.ts"
import { cellsOf, headingOf, type NamedColumns, problemAt, requiredOf, type WrittenRow } from "./columns.ts"

const SEPARATORS = [",", ";", "\t", "|", "│"]

/** How far the heading is looked for, below titles and notes. */
const TOP = { rows: 100, characters: 2 ** 20 }

/** An empty cell, the line of a drawn table, or psql's footer in any language, such as `(3 rows)`. */
const DECORATION = /^(?:[-+=:\u2500-\u257F]*|\(\d+ ?[\p{L} ]+\))$/u

const noHeading = (named: NamedColumns) =>
  `has no heading with the columns ${requiredOf(named)}; export it with \`psql -X --csv\`, \`\\copy … csv header\` or \`sqlite3 -csv -header\`, and name other headings with --columns`

const findHeading = (text: string, named: NamedColumns) => {
  for (const separator of SEPARATORS) {
    for (const { line, cells } of rowsOf(text.slice(0, TOP.characters), separator).take(TOP.rows)) {
      const heading = headingOf(cells, named)
      if (heading !== null) return { ...heading, separator, line }
    }
  }
  return null
}

const hasId = (cell: string): boolean => /[\da-f]{64}/i.test(cell)

export function* tableRows(text: string, named: NamedColumns): Generator<WrittenRow> {
  const heading = findHeading(text, named)
  if (heading === null) return yield problemAt(1, noHeading(named))
  const { separator, names, columns, repeated } = heading
  if (repeated) return yield problemAt(heading.line, `has the column ${repeated} twice; keep one`)
  // Some programs leave out the empty cells at the end of a row, which the coin's asset is.
  const width = 1 + Math.max(...columns.map(([column, index]) => (column === "asset" ? 0 : index)))
  const isRow = (line: string) => hasId(line) && line.split(separator).length >= width
  const hasSwallowedRow = (cell: string) => /[\r\n]/.test(cell) && cell.split(/[\r\n]/).some(isRow)
  for (const { line, cells } of rowsOf(text, separator)) {
    if (cells.every((cell) => DECORATION.test(cell))) continue
    // Exports that were joined repeat their heading.
    if (columns.every(([, index]) => cells[index] === names[index])) continue
    if (line < heading.line) {
      if (cells.some(hasId)) yield problemAt(line, "has a row above the heading; move the heading to the top")
    } else if (cells.some(hasSwallowedRow)) {
      yield problemAt(line, "has a quote that encloses further rows; close it in its own line")
    } else if (cells.length < width) {
      yield problemAt(
        line,
        "has fewer cells than the heading; delete the line if it is no row, or export the file again, with `psql -X` if a .psqlrc adds lines",
      )
    } else if (cells.slice(names.length).some(Boolean)) {
      yield problemAt(line, "has more cells than the heading; put a cell that holds the separator in double quotes")
    } else yield { kind: "row", line, heading, cells: cellsOf(heading, (index) => cells[index] ?? "") }
  }
}
