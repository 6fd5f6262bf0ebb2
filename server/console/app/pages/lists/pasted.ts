import { isHexOrAddress } from "../../ui/address.ts"

/** Without the quotes, spaces and invisible characters that come with a paste. */
export const cleaned = (text: string): string =>
  text
    .replaceAll(/[\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/g, "")
    .trim()
    .replace(/^["'“‘](.*)["'”’]$/, "$1")
    .trim()

/** Other values than hex and addresses can have spaces and semicolons in them. */
const separated = (text: string): ReadonlyArray<string> => {
  const words = text
    .split(/[\s;]+/)
    .map(cleaned)
    .filter(Boolean)
  return words.every(isHexOrAddress) ? words : [cleaned(text)]
}

/** The distinct values of a text that has one per line, or commas between them. As in a seed, `#` starts a comment. */
export const pastedValues = (text: string): ReadonlyArray<string> => [
  ...new Set(
    text
      .split(/[\r\n]+/)
      .filter((line) => !line.trimStart().startsWith("#"))
      .flatMap((line) => line.split(/[,\t]/))
      .flatMap(separated),
  ),
]

/** The values that are neither hex nor addresses, if others are. They are probably a heading or a second column. */
export const strayValues = (values: ReadonlyArray<string>): ReadonlyArray<string> =>
  values.some(isHexOrAddress) ? values.filter((value) => !isHexOrAddress(value)) : []
