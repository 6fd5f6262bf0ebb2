import { Effect } from "effect"
import {
  bare,
  decodeTable,
  isJson,
  oneLine,
  readExplorerLink,
  readListText,
  rowsOf,
} from "../../../../core/base/for-server.ts"
import { MAX_NAME_LENGTH } from "../../../../core/model/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { readInput } from "../../files/read-input.ts"
import { makeSizeCheck } from "./table-size.ts"

/** An address as the user gave it. */
export interface Row {
  /** The address with its prefix, or in its link. */
  readonly written: string
  readonly name?: string
  readonly chain?: string
  /** Its line, if it comes from a table. */
  readonly line?: number
}

type IsChain = (name: string) => boolean
type Cells = ReadonlyArray<string>

/**
 * Replaces the links and prefixed addresses of a table by bare addresses, by which the table reader finds its column.
 * It keeps what was written, by line, and blanks empty rows.
 */
const withBareAddresses = (text: string) => {
  const written = new Map<number, string>()
  const lines = text.split(/\r*\n|\r/).map((line, i) => {
    if (/^[\s,;"]*$/.test(line)) return ""
    const links: Array<string> = []
    const rest = line.replaceAll(/[^\s,;"'|]+/g, (word) => {
      if (readExplorerLink(word)?.kind !== "address") return word
      links.push(word)
      return ""
    })
    if (links.length === 0 || /[\da-z]{25}/i.test(rest)) return line
    written.set(i + 1, links[0]!)
    return line.replace(links[0]!, readExplorerLink(links[0]!)!.id)
  })
  return { text: lines.join("\n"), written }
}

/** Reads the chain in a cell. Spreadsheets give the id of a chain decimals, or separate its thousands. */
const chainIn = (cell: string): string => {
  const text = bare(cell).replace(/^(\d+)[.,]0{1,2}$/, "$1")
  return /^\d{1,3}(?:[\s,.'’]\d{3})+$/.test(text) ? text.replaceAll(/\D/g, "") : text.replaceAll(/\s+/g, "-")
}

/** Finds the columns beside the addresses by their headings, or else by their order. Null if that says too little. */
const findColumns = (heading: Cells | undefined, rows: ReadonlyArray<Cells>, address: number, isChain: IsChain) => {
  const used = new Set(rows.flatMap((cells) => cells.flatMap((cell, i) => (cell === "" || i === address ? [] : [i]))))
  const others = [...used].toSorted((a, b) => a - b)
  const headed = (pattern: RegExp, but?: number) =>
    heading?.map((_, i) => i).find((i) => i !== address && i !== but && pattern.test(heading[i]!))
  const holdsChains = (i: number) => 2 * rows.filter((cells) => isChain(chainIn(cells[i] ?? ""))).length >= rows.length
  const [first, second, third] = others
  if (heading === undefined && third !== undefined) return null
  const unheaded = third === undefined ? others.findLast(holdsChains) : undefined
  const chain = headed(/chain.?id/i) ?? headed(/chain|network/i) ?? unheaded ?? (heading ? undefined : second)
  return { chain, name: headed(/name|label|title/i, chain) ?? (first === chain ? second : first) }
}

const refuse = (...problems: ReadonlyArray<string>) => ({ rows: [], problems })

/** The rows of a table, or what is wrong with it. */
export const readRows = (
  content: string,
  isChain: IsChain,
): { readonly rows: ReadonlyArray<Row>; readonly problems: ReadonlyArray<string> } => {
  const { text, written } = withBareAddresses(content)
  const { steps, result } = readListText(text)
  Array.from(steps)
  const { values, lines, column, separator, errors, gaps, otherJson } = result()
  if (otherJson !== null) return refuse("is JSON; turn it into rows of address, name and chain, as with jq and @csv")
  // The errors say more about a mistyped address, and about a file in another encoding.
  if (values.length === 0 && !/[\da-z]{25}/i.test(text) && !text.includes("\0")) return refuse("has no addresses")
  if (errors.first.length + gaps.first.length > 0) return refuse(...errors.first, ...gaps.first)
  const plain = values.map((value, i) => ({
    written: (!isJson(text) && written.get(lines[i]!)) || value,
    line: lines[i]!,
  }))
  if (column === null || separator === null) return { rows: plain, problems: [] }

  // A name may have a #.
  const table = [...rowsOf(text, separator, (cell) => oneLine(cell).replace(/^['‘“](.*)['’”]$/, "$1"))]
  const byLine = new Map(table.map(({ line, cells }) => [line, cells]))
  const heading = table.findLast(({ line, cells }) => line < lines[0]! && cells.filter(Boolean).length > 1)?.cells
  const advice = `if a name has ${separator === "\t" ? "a tab" : `"${separator}"`}, put it in double quotes`
  const tooLong = heading && lines.find((line) => byLine.get(line)!.slice(heading.length).some(Boolean))
  if (tooLong !== undefined) return refuse(`line ${tooLong} has more cells than the heading; ${advice}`)
  const columns = findColumns(
    heading,
    lines.map((line) => byLine.get(line)!),
    column - 1,
    isChain,
  )
  if (columns === null)
    return refuse(`has more than three columns; name them in a first row, as in address,name,chain, or ${advice}`)
  const rows = plain.map((row): Row => {
    const [name, chain] = [columns.name, columns.chain].map((i) => byLine.get(row.line)![i ?? -1] ?? "")
    return { ...row, name: oneLine(name!, MAX_NAME_LENGTH), chain: chainIn(chain!) }
  })
  const garbled = rows.find(({ name }) => name!.includes("\uFFFD"))
  return garbled ? refuse(`is not UTF-8; save the file as UTF-8 (line ${garbled.line})`) : { rows, problems: [] }
}

export const readRowsFile = Effect.fnUntraced(function* (path: string, isChain: IsChain) {
  const { rows, problems } = readRows(yield* readInput(path, { check: makeSizeCheck(), decode: decodeTable }), isChain)
  if (problems.length === 0) return rows
  return yield* failed([`${path} was refused, and nothing was written:`, ...problems].join("\n  "))
})
