/* What the text of a cell looks like. Only a network's plugin knows whether it is a valid address. */

/**
 * The characters to drop: zero-width and direction marks from web pages and chats, and the Ctrl-Z that ends DOS files.
 */
// oxlint-disable-next-line no-control-regex
export const INVISIBLE = /[\u200B\u200E\u200F\u202A-\u202E\u2060\uFEFF\u001A]/g

export const NUMBER = /^(?:0x[0-9a-f]+|-?\d+)$/i

/** The shapes of base58 and bech32 addresses. */
export const ADDRESS = /^(?:(?=\D*\d|.{32})[1-9A-HJ-NP-Za-km-z]{25,44}|[a-z]{1,16}1[02-9ac-hj-np-z]{30,})$/

export const isAddress = (text: string): boolean =>
  /^0x[\da-f]{40}$/i.test(text) || ADDRESS.test(text) || /^[A-Z]{1,16}1[02-9AC-HJ-NP-Z]{30,}$/.test(text)

export const isHexOrAddress = (text: string): boolean => /^0x[\da-f]+$/i.test(text) || isAddress(text)

export const isNumberOrAddress = (value: string): boolean => NUMBER.test(value) || ADDRESS.test(value)

/** What spreadsheets and databases write in place of a value, in any language. Some comments look alike. */
const ERRORS = [
  /#(?!TODO|FIXME|NOTE|IMPORTANT|WARNING|ATTENTION|CAUTION)[¡¿]?\p{Lu}[\p{Lu}\d/_.]{1,20}[!?]/u,
  /#\p{Lu}\/\p{Lu}{1,2}|#(?:NV|YOK|SAKNAS|HIÁNYZIK|NENÍ_K_DISPOZICI|GETTING_DATA)/u,
  /#\p{Lo}{1,20}[!?]|#(?:ref!|value!|name\?|n\/a)|#N\/A [A-Z][\w/ .]*/u,
  /Err:\d{3}|Loading(?:\.\.\.|…)|N\/A|NULL|null|NaN|undefined|\\N/u,
]
export const ERROR_CELL = new RegExp(`^=?"?(${ERRORS.map(({ source }) => source).join("|")})"?\\s*(?:[,;\\t]|$)`, "u")

/**
 * The start of a comment. A row of only `#` is none, because a spreadsheet shows that for a cell that is too narrow.
 */
export const COMMENT = /^(?!#{3,}$)(?:#|\/\/)/

/** A row that begins with a number such as `#1`, `# 1.` or `#INV-7`. The groups are the number and the other cells. */
const NUMBERED_ROW = /^#(\s*\d+|[a-z]*[-_]?\d[\w-]*)\.?[ ,;\t|](.*)/i

/** The address or hex value in a row that looks like a comment only because it is numbered, as `#1,0x…` is. */
export const valueOfNumberedRow = (row: string): string | undefined => {
  const [, number = "", rest = ""] = NUMBERED_ROW.exec(row) ?? []
  if (isHexOrAddress(number)) return undefined
  return rest
    .split(/[,;\t|]/)
    .map((cell) => cell.replaceAll(/\s#.*|["']/g, "").trim())
    .find(isHexOrAddress)
}

export const COLUMN_NAME = /^(?:[\p{L} ]+[ _])?(?:address(?:es)?|(?:account|id|key|name|symbol|value|wallet)s?)$/iu

/** Whether a value is a heading: words that are neither an address nor a mistyped one. */
export const isHeading = (value: string): boolean =>
  /^\p{L}/u.test(value) && !/[0-9a-f]{8}|\.\w|^.\d+$/i.test(value) && !ADDRESS.test(value)
