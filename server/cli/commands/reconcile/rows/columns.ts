/* Finds the columns of a ledger among the headings of a file. */
import { Result } from "effect"
import { oneLine } from "../../../../../core/base/for-server.ts"

/** The columns of a ledger, each with its names. If a file has several names of one column, the first listed counts. */
const NAMES = {
  id: ["id", "matchid", "paymentid"],
  block: ["block", "blocknumber"],
  // Beside `block_hash`, a column `hash` is that of a transaction.
  hash: ["blockhash", "hash"],
  address: ["address"],
  asset: ["asset"],
  amount: ["amount"],
} as const

export type Column = keyof typeof NAMES

const COLUMNS = Object.keys(NAMES) as ReadonlyArray<Column>

/** The headings that `--columns` gives to some columns, in place of their usual names. */
export type NamedColumns = { readonly [Key in Column]?: string }

/** The texts of one row. A column that the file lacks is absent. */
export type Cells = { readonly [Key in Column]?: string } & {
  /** The cells under the further names of `id`, such as `payment_id` beside a serial `id`. */
  readonly otherIds?: ReadonlyArray<string>
  /** The cell under `token` in a file without `asset`. It may hold an address, a symbol or anything else. */
  readonly token?: string
}

/** A row as it is written, or what is wrong at its line. `text` is its part of a line that may hold many rows. */
export type WrittenRow = { readonly line: number; readonly text?: string } & (
  | { readonly kind: "row"; readonly cells: Cells; readonly heading: Heading }
  | { readonly kind: "problem"; readonly message: string }
)

export const problemAt = (line: number, message: string): WrittenRow => ({ kind: "problem", line, message })

/** A name without its case, its punctuation and a note in brackets, as in `Block number` or `amount (wei)`. */
const plainName = (name: string): string => name.toLowerCase().replaceAll(/[([].*|[^\p{L}\d]/gsu, "")

/** Reads the values of `--columns`, such as `amount=value,address=to_address`. */
export const readNamedColumns = (values: ReadonlyArray<string>): Result.Result<NamedColumns, string> => {
  const named: Partial<Record<Column, string>> = {}
  for (const pair of values.flatMap((value) => value.split(","))) {
    const [key = "", ...rest] = pair.split("=")
    const column = COLUMNS.find((one) => one === key.trim().toLowerCase())
    const heading = rest.join("=").trim()
    if (column === undefined || heading === "")
      return Result.fail(
        `--columns has "${oneLine(pair, 80)}"; write one of ${COLUMNS.join(", ")}, and then its heading in your file, as in amount=value`,
      )
    if (column in named) return Result.fail(`--columns names ${column} twice; keep one`)
    if (Object.values(named).includes(heading))
      return Result.fail(`--columns has the heading "${oneLine(heading, 80)}" twice; give each column its own`)
    named[column] = heading
  }
  return Result.succeed(named)
}

/** The headings that every file needs, for a message. */
export const requiredOf = ({ id = "id", block = "block" }: NamedColumns): string => oneLine(`${id} and ${block}`, 160)

export interface Heading {
  /** The headings or keys, as they are written. */
  readonly names: ReadonlyArray<string>
  /** The index of each column among the names. */
  readonly columns: ReadonlyArray<readonly [Column, number]>
  readonly otherIds: ReadonlyArray<number>
  readonly token: number | undefined
  /** A column that stands there twice, as after a join. */
  readonly repeated: Column | undefined
}

const indexesOf = (names: ReadonlyArray<string>, name: string): ReadonlyArray<number> =>
  names.flatMap((one, index) => (one === name && name !== "" ? [index] : []))

/** Finds the columns among a table's headings or an object's keys. Returns null without `id` and `block`. */
export const headingOf = (names: ReadonlyArray<string>, named: NamedColumns): Heading | null => {
  const plain = names.map(plainName)
  // The exact spelling comes first, so that `amount (wei)` can be named beside `amount (ETH)`.
  const findNamed = (name: string) =>
    names.includes(name) ? indexesOf(names, name) : indexesOf(plain, plainName(name))
  const taken = new Set(Object.values(named).flatMap(findNamed))
  const findUsual = (name: string) => indexesOf(plain, name).filter((index) => !taken.has(index))
  /** For each name of a column that the file has, the indexes at which it stands. */
  const placesOf = (column: Column) =>
    (named[column] === undefined ? NAMES[column].map(findUsual) : [findNamed(named[column])]).filter(
      ({ length }) => length > 0,
    )
  const found = new Map(
    COLUMNS.flatMap((column) =>
      placesOf(column)
        .slice(0, 1)
        .map((at) => [column, at] as const),
    ),
  )
  if (!found.has("id") || !found.has("block")) return null
  return {
    names,
    columns: Array.from(found, ([column, [index]]) => [column, index!]),
    otherIds: placesOf("id").slice(1).flat(),
    token: found.has("asset") || named.asset !== undefined ? undefined : findUsual("token")[0],
    repeated: found.entries().find(([, { length }]) => length > 1)?.[0],
  }
}

export const cellsOf = ({ columns, otherIds, token }: Heading, textAt: (index: number) => string): Cells => ({
  ...Object.fromEntries(columns.map(([column, index]) => [column, textAt(index)])),
  ...(otherIds.length > 0 && { otherIds: otherIds.map(textAt) }),
  ...(token !== undefined && { token: textAt(token) }),
})

/**
 * The columns that a file has left out. It has left out none if it has a heading that is not understood, because that
 * may be any of them under another name.
 */
export const omittedFrom = (headings: ReadonlyArray<Heading>): ReadonlyArray<Column> => {
  if (headings.some(({ names, columns, otherIds }) => names.length > columns.length + otherIds.length)) return []
  const found = new Set(headings.flatMap(({ columns }) => columns.map(([column]) => column)))
  return COLUMNS.filter((column) => !found.has(column))
}
