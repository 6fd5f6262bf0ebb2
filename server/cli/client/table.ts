/** Replaces control characters with spaces. Reasons quote receivers, which must not control the terminal. */
export const oneLine = (text: string): string => text.replace(/[\p{Cc}\p{Cf}\u2028\u2029]+/gu, " ")

/** Text, or text with a style from `colour`, which is applied after the text is cleaned and measured. */
export type Cell = string | readonly [text: string, style: (text: string) => string]

const cleaned = (cell: Cell) =>
  typeof cell === "string" ? { text: oneLine(cell), style: String } : { text: oneLine(cell[0]), style: cell[1] }

/** Aligns columns under a heading. The last column is not padded. */
export const table = (heading: ReadonlyArray<Cell>, rows: ReadonlyArray<ReadonlyArray<Cell>>): string => {
  const cells = [heading, ...rows].map((row) => row.map(cleaned))
  const widths = heading.map((_, column) => cells.reduce((width, row) => Math.max(width, row[column]!.text.length), 0))
  const padding = (text: string, column: number) =>
    column < heading.length - 1 ? " ".repeat(widths[column]! - text.length) : ""
  return cells
    .map((row) => row.map(({ text, style }, column) => style(text) + padding(text, column)).join("  "))
    .join("\n")
}
