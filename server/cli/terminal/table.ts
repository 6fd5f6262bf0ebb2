import stringWidth from "string-width"
import { wrap } from "./width.ts"

/** Replaces control characters with spaces. Reasons quote receivers, which must not control the terminal. */
export const oneLine = (text: string): string => text.replace(/[\p{Cc}\p{Cf}\u2028\u2029]+/gu, " ")

/** JSON that cannot control a terminal. `JSON.stringify` leaves some controls as they are, such as one that reverses text. */
export const safeJson = (value: unknown, indent = 0): string =>
  JSON.stringify(value, null, indent).replace(/[\u007f-\u009f\p{Cf}\u2028\u2029]/gu, (character) =>
    character.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
  )

/** Text, or text with a style from `colour`, which is applied after the text is cleaned and measured. */
export type Cell = string | readonly [text: string, style: (text: string) => string]

type Styled = ReturnType<typeof cleaned>

const cleaned = (cell: Cell) =>
  typeof cell === "string" ? { text: oneLine(cell), style: String } : { text: oneLine(cell[0]), style: cell[1] }

/** The fewest columns in which the last cell of a row is wrapped. */
const MIN_LAST_WIDTH = 24

/**
 * Aligns columns under a heading. The last column is not padded, and wraps at `width`. If that leaves it too little room,
 * each cell gets a line of its own, after its heading.
 */
export const table = (
  heading: ReadonlyArray<Cell>,
  rows: ReadonlyArray<ReadonlyArray<Cell>>,
  width = Infinity,
): string => {
  const cells = [heading, ...rows].map((row) => row.map(cleaned))
  const widths = heading.map((_, column) =>
    cells.reduce((most, row) => Math.max(most, stringWidth(row[column]!.text)), 0),
  )
  const start = widths.slice(0, -1).reduce((sum, own) => sum + own + 2, 0)
  const aligned = ({ text, style }: Styled, column: number) =>
    column < heading.length - 1
      ? style(text) + " ".repeat(widths[column]! - stringWidth(text))
      : wrap(style(text), width - start).replaceAll("\n", `\n${" ".repeat(start)}`)
  if (start + Math.min(widths.at(-1)!, MIN_LAST_WIDTH) <= width)
    return cells.map((row) => row.map(aligned).join("  ")).join("\n")
  const labelled = ({ text, style }: Styled, column: number) => {
    const label = cells[0]![column]!
    return text === ""
      ? []
      : [wrap(`${column === 0 ? "" : "  "}${label.text && `${label.style(label.text)} `}${style(text)}`, width, 4)]
  }
  return cells
    .slice(1)
    .flatMap((row) => row.flatMap(labelled))
    .join("\n")
}
