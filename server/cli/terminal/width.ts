/* Measures and wraps text by the columns that it takes in a terminal. */
import stringWidth from "string-width"

/** The columns of the terminal, or those of COLUMNS. A pipe has no limit, so that `grep` finds whole lines. */
export const outputWidth = (): number => {
  const chosen = Number(process.env["COLUMNS"])
  return chosen >= 1 ? chosen : process.stdout.columns || Infinity
}

const segmenter = new Intl.Segmenter()

const charactersOf = (text: string) => Array.from(segmenter.segment(text), ({ segment }) => segment)

/** Matches each word, after its spaces. A command in backticks is one word, and so is a number with its unit. */
const WORDS = /( *)((?:`[^`]*`|[^ ]|(?<=\b\d+) (?=[\p{L}%]))+)/gu

/** Splits a word into its characters and its codes of colours. */
const piecesOf = (word: string) =>
  word.split(/(\p{Cc}\[\d+m)/u).flatMap((part, i) => (i % 2 === 0 ? charactersOf(part) : [part]))

/**
 * Breaks a line at its spaces, and a word only if no line can hold it. Nothing is left out. A command in backticks stays
 * whole even if the terminal must fold it, so that it can be copied.
 *
 * @param indent the columns before each line but the first, unless they would take more than a quarter
 */
export const wrap = (text: string, width: number, indent = 0): string => {
  if (width === Infinity) return text
  const margin = " ".repeat(4 * indent > width ? 2 : indent)
  const lines = [""]
  for (const [, spaces, word] of text.matchAll(WORDS)) {
    const isSplit = margin.length + stringWidth(word!) > width && !/`.*`/.test(word!)
    for (const [i, piece] of (isSplit ? piecesOf(word!) : [word!]).entries()) {
      const line = lines.pop()!
      const gap = i > 0 ? "" : spaces!
      const longer = line + (line === "" ? gap.slice(0, margin.length) : gap) + piece
      if (line === "" || stringWidth(longer) <= width) lines.push(longer)
      else lines.push(line, margin.slice(0, Math.max(0, width - stringWidth(piece))) + piece)
    }
  }
  return lines.join("\n")
}
