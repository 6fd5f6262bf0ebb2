import { isMap, isNode, isSeq, parseAllDocuments, type YAMLMap } from "yaml"

/* Edits the text of a seed file. Printing the parsed file again would change its layout. */

export type Lines = ReadonlyArray<string>

export const lineEndOf = (text: string): string => /\r\n?|\n/.exec(text)?.[0] ?? "\n"
export const indented = (lines: Lines, indent = "  "): Lines => lines.map((line) => indent + line)
export const withCommas = (lines: Lines): Lines => lines.map((line, i) => (i < lines.length - 1 ? `${line},` : line))
export const spliced = (text: string, from: number, added: string, to = from) =>
  text.slice(0, from) + added + text.slice(to)

/** The start of the line, up to an offset. */
export const before = (text: string, offset: number): string =>
  text.slice(Math.max(text.lastIndexOf("\n", offset), text.lastIndexOf("\r", offset)) + 1, offset)

/** Inserts members first between braces. They get lines of their own if the first key has one. */
export const intoBraces = (text: string, brace: number, firstKey: number | undefined, lines: Lines): string => {
  const inline = ` ${lines.map((line) => line.trim()).join(" ")}`
  if (firstKey === undefined) return spliced(text, brace + 1, `${inline} `)
  const indent = before(text, firstKey)
  const added = indent.trim() === "" ? indented(lines, lineEndOf(text) + indent).join("") : inline
  return spliced(text, brace + 1, `${added},`)
}

/** The offset at which a YAML node's last value ends, before any comment. */
export const endOf = (node: unknown): number => {
  if (isMap(node) && !node.flow) return endOf(node.items.at(-1)!.value)
  if (isSeq(node) && !node.flow) return endOf(node.items.at(-1))
  return isNode(node) ? node.range![1] : 0
}

export const firstKeyOf = ({ items: [first] }: YAMLMap) => (isNode(first?.key) ? first.key.range![0] : undefined)

/** Inserts lines after the line that holds `offset`, indented like the keys of a map. */
export const intoBlock = (text: string, map: YAMLMap, offset: number, lines: Lines): string => {
  const last = text.slice(0, offset).trimEnd().length
  const indent = " ".repeat(before(text, firstKeyOf(map)!).length)
  return spliced(text, last + text.slice(last).search(/[\r\n]|$/), indented(lines, lineEndOf(text) + indent).join(""))
}

/** The definition with this id in YAML. */
export const definitionIn = (text: string, id: string): YAMLMap | undefined =>
  parseAllDocuments(text.replaceAll(/\r(?!\n)/g, "\n"), { uniqueKeys: false })
    .flatMap(({ contents }): ReadonlyArray<unknown> => (isSeq(contents) ? contents.items : [contents]))
    .filter(isMap)
    .find((one) => one.get("id") === id)
