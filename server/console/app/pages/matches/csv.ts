/* Writes CSV that a spreadsheet neither runs nor rounds. An apostrophe before a cell keeps it text. */

/** The most characters of a cell. Excel continues a longer one in the next row, where it could start a formula. */
const MAX_CELL = 32_000

/**
 * Matches an integer that is safe to write as a number. Excel shows longer ones with an exponent, and saves them as it
 * shows them.
 */
const SAFE_INTEGER = /^(?:0|-?[1-9]\d{0,10})$/

const FORMULA = /^[\s\p{Cc}\p{Cf}'"=+\-@＝＋－＠]/u

/**
 * Matches a separator inside a text that a formula follows. Where the separator is `;`, a spreadsheet ignores the
 * quotes, and starts a cell at each of these.
 */
const INNER_FORMULA = /[;\t\r\n](?=[ "]*[=+\-@＝＋－＠])/g

const MONTHS = /(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*|[ap]m$/gi

const looksLikeNumberOrDate = (text: string): boolean =>
  /\d/.test(text) && /^[\d\s.,:/%\p{Sc}()e+-]+$/iu.test(text.replaceAll(MONTHS, ""))

const DECIMAL = /^-?\d+(?:\.\d+)?$/

/** Matches text that a spreadsheet reads as a truth value or an error. */
const CONSTANT = /^(?:true|false)$|^#/i

const asText = (text: string, isForced = false): string => {
  const safe = text.replaceAll(INNER_FORMULA, "$&'")
  const cut = safe.length > MAX_CELL ? `${safe.slice(0, MAX_CELL)}… (cut; the JSON download has all of it)` : safe
  const cell = isForced || FORMULA.test(cut) || looksLikeNumberOrDate(cut) ? `'${cut}` : cut
  return /[",;\s]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell
}

const CELLS = {
  /** Writes a decimal as a number, although a spreadsheet may round it. */
  number: (text: string) => (DECIMAL.test(text) ? text : asText(text)),
  text: (text: string) => asText(text, CONSTANT.test(text)),
}

/**
 * The lines of a file. A column has only numbers or only text, so that no sum leaves out the largest amounts.
 * @param kinds by title, for the columns whose cells do not decide that
 */
export const csvLines = (
  titles: ReadonlyArray<string>,
  rows: ReadonlyArray<ReadonlyArray<string | undefined>>,
  kinds: Readonly<Record<string, keyof typeof CELLS>> = {},
): Array<string> => {
  const writers = titles.map((title, i): ((text: string) => string) => {
    if (Object.hasOwn(kinds, title)) return CELLS[kinds[title]!]
    return rows.every((row) => SAFE_INTEGER.test(row[i] || "0")) ? CELLS.number : asText
  })
  const lines = rows.map((row) => writers.map((write, i) => write(row[i] ?? "")).join())
  // Without the byte order mark, Excel does not read UTF-8.
  return [`\ufeff${titles.map((title) => asText(title)).join()}`, ...lines].map((line) => `${line}\r\n`)
}
