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

/** The texts of one row. A column that the file lacks is absent. */
export type Cells = { readonly [Key in Column]?: string }

/** A row as it is written, or what is wrong at its line. */
export type WrittenRow =
  | { readonly kind: "row"; readonly line: number; readonly cells: Cells }
  | { readonly kind: "problem"; readonly line: number; readonly message: string }

export const problemAt = (line: number, message: string): WrittenRow => ({ kind: "problem", line, message })

/** A name without its case, its punctuation and a note in brackets, as in `Block number` or `amount (wei)`. */
const plainName = (name: string): string => name.toLowerCase().replaceAll(/[([].*|[^\p{L}\d]/gsu, "")

export interface Heading {
  /** The index of each column among the names. */
  readonly columns: ReadonlyArray<readonly [Column, number]>
  /** A column that stands there twice, as after a join. */
  readonly repeated: Column | undefined
}

/** Finds the columns among a table's headings or an object's keys. Returns null without `id` and `block`. */
export const headingOf = (written: ReadonlyArray<string>): Heading | null => {
  const names = written.map(plainName)
  const columns = new Map<Column, number>()
  for (const column of Object.keys(NAMES) as Array<Column>) {
    const name = NAMES[column].find((one) => names.includes(one))
    if (name !== undefined) columns.set(column, names.indexOf(name))
  }
  if (!columns.has("id") || !columns.has("block")) return null
  const repeated = columns.entries().find(([, index]) => names.lastIndexOf(names[index]!) !== index)
  return { columns: [...columns], repeated: repeated?.[0] }
}

export const cellsOf = ({ columns }: Heading, textAt: (index: number) => string): Cells =>
  Object.fromEntries(columns.map(([column, index]) => [column, textAt(index)]))
