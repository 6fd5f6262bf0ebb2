/* Reads the rows of a ledger, as databases and spreadsheets export them. */
import { Effect, Result } from "effect"
import { decodeTable, formatCount, oneLine } from "../../../../core/base/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { readInput } from "../../files/read-input.ts"
import { isAddress, meansCoin } from "./rows/assets.ts"
import { type Cells, type Column, type Heading, type NamedColumns, omittedFrom } from "./rows/columns.ts"
import { isJsonRows, jsonRows } from "./rows/json.ts"
import { MAX_MEBIBYTES, MAX_ROWS } from "./rows/limits.ts"
import { tableRows } from "./rows/table.ts"
import { isId, isNull, readBlock, readInteger, readText } from "./rows/values.ts"

/** One credit of a ledger. A value that the file does not give is absent. */
export interface LedgerRow {
  /** The row's line in the file, counted from 1. */
  readonly line: number
  /** The id of a payment or of a match. */
  readonly id: string
  /** The values in its further columns of ids. */
  readonly otherIds?: ReadonlyArray<string>
  readonly block: number
  /** The block's hash. Like an address, it may have or lack the `0x` of its chain. */
  readonly hash?: string
  readonly address?: string
  /** The token's address, or null for the chain's coin. */
  readonly asset?: string | null
  /** Whether the asset was read from the column `token`. */
  readonly isAssetInferred?: boolean
  /** The amount in the asset's smallest unit. */
  readonly amount?: bigint
}

export interface LedgerFile {
  readonly rows: ReadonlyArray<LedgerRow>
  /** The columns that the file certainly does not have. */
  readonly omitted: ReadonlyArray<Column>
}

/** The number of problems at which reading stops, because a wrong column has one in each row. */
const MAX_PROBLEMS = 10

/** The most characters of a line that a refusal quotes. */
const MAX_QUOTED = 160

/** The label of a spreadsheet's last row, whose sum of blocks would pass for a block. */
const TOTAL = /^(?:grand |sub)?(?:totals?|sum)\b/i

const lacking = (column: string) => `has a row without its ${column}; export only the credits that came from the chain`

/** Reads a row's ids. The first has the shape of an id if any has, so a serial `id` gives way to `payment_id`. */
const idsOf = ({ id = "", otherIds = [] }: Cells): Result.Result<Pick<LedgerRow, "id" | "otherIds">, string> => {
  const read = [id, ...otherIds].filter((cell) => !isNull(cell)).map((cell) => readText("id", cell))
  const ids = read.flatMap((one) => (Result.isSuccess(one) ? [one.success] : []))
  if (ids.length === 0) return Result.map(read[0] ?? Result.fail(lacking("id")), (only) => ({ id: only }))
  const chosen = ids.find(isId) ?? ids[0]!
  return Result.succeed({ id: chosen, ...(ids.length > 1 && { otherIds: ids.filter((one) => one !== chosen) }) })
}

const readAsset = (cell: string): Result.Result<string | null, string> =>
  isNull(cell)
    ? Result.succeed(null)
    : Result.map(readText("asset", cell), (asset) => (meansCoin(asset) ? null : asset))

const rowOf = (line: number, cells: Cells): Result.Result<LedgerRow, string> =>
  Result.gen(function* () {
    const { id = "", block = "", hash = "", address = "", asset, amount = "" } = cells
    if (TOTAL.test(id) && !isNull(block)) return yield* Result.fail("has a row of totals; delete it")
    const ids = yield* idsOf(cells)
    if (isNull(block)) return yield* Result.fail(lacking("block"))
    return {
      line,
      ...ids,
      block: yield* readBlock(block),
      ...(!isNull(hash) && { hash: yield* readText("hash", hash) }),
      ...(!isNull(address) && { address: yield* readText("address", address) }),
      ...(asset !== undefined && { asset: yield* readAsset(asset) }),
      ...(!isNull(amount) && { amount: yield* readInteger("amount", amount) }),
    }
  })

const holdsAddress = (cell = "") => cell !== "" && isAddress(Result.getOrElse(readText("asset", cell), () => ""))

/**
 * Takes the cells under `token` for the assets of their rows, if some cell is an address. Nobody has declared that
 * column, so a cell such as `ETH` refuses nothing, and only leaves its row without an asset.
 */
const withTokens = (rows: ReadonlyArray<LedgerRow>, tokens: ReadonlyArray<string | undefined>) => {
  if (!tokens.some(holdsAddress)) return rows
  return rows.map((row, i): LedgerRow => {
    const asset = tokens[i] === undefined ? undefined : Result.getOrUndefined(readAsset(tokens[i]))
    return asset === null || (asset !== undefined && isAddress(asset)) ? { ...row, asset, isAssetInferred: true } : row
  })
}

/** The problems of the columns that `--columns` names, but that are under none of a file's headings. */
const absentIn = (headings: ReadonlyArray<Heading>, named: NamedColumns): ReadonlyArray<string> =>
  Object.entries(headings.length === 0 ? {} : named)
    .filter(([column]) => !headings.some(({ columns }) => columns.some(([one]) => one === column)))
    .map(
      ([column, name]) =>
        `has no column "${oneLine(name, 80)}", which --columns names for ${column}; it has ${oneLine(headings[0]!.names.join(", "), 300)}`,
    )

const lineAt = (text: string, line: number): string => text.split(/\r{0,2}\n|\r/, line).at(-1)!

/** The rows of a text, or its problems. One bad row refuses all, because a skipped row would look like a missing credit. */
const parseRows = (text: string, named: NamedColumns): Result.Result<LedgerFile, ReadonlyArray<string>> => {
  if (text.trim() === "")
    return Result.fail(["is empty, as after an export that failed; if the ledger has no rows, write [] into it"])
  if (text.slice(0, 20).includes("\0"))
    return Result.fail(["is not text in UTF-8; export the rows of a workbook or database as CSV, and save it as UTF-8"])
  const rows: Array<LedgerRow> = []
  const tokens: Array<string | undefined> = []
  const headings = new Set<Heading>()
  const problems: Array<string> = []
  for (const written of isJsonRows(text) ? jsonRows(text, named) : tableRows(text, named)) {
    if (rows.length === MAX_ROWS)
      return Result.fail([
        `has more than ${formatCount(MAX_ROWS)} rows, which is the limit; export and compare fewer blocks at a time`,
      ])
    const row = written.kind === "row" ? rowOf(written.line, written.cells) : Result.fail(written.message)
    if (Result.isFailure(row)) {
      const quoted = oneLine((written.text ?? lineAt(text, written.line)).slice(0, 1_000).trim(), MAX_QUOTED)
      problems.push(`"${quoted}": ${row.failure} (line ${written.line})`)
    } else if (written.kind === "row") {
      rows.push(row.success)
      tokens.push(written.cells.token)
      headings.add(written.heading)
    }
    if (problems.length === MAX_PROBLEMS) return Result.fail([...problems, "later rows were not read"])
  }
  problems.push(...absentIn([...headings], named))
  if (problems.length > 0) return Result.fail(problems)
  return Result.succeed({ rows: withTokens(rows, tokens), omitted: omittedFrom([...headings]) })
}

const fileOf = (path: string): string => (path === "-" ? "/dev/stdin" : path)

/** The failure for a file of rows with these problems. It shows only the first of them. */
export const refusalOf = (path: string, problems: ReadonlyArray<string>) =>
  failed(
    [`${fileOf(path)} was refused, and nothing was compared:`, ...problems.slice(0, MAX_PROBLEMS + 1)].join("\n  "),
  )

/** Reads the rows in a file or pipe, or in standard input for `-`. Rows with the same id are all kept. */
export const readLedgerRows = Effect.fnUntraced(function* (path: string, named: NamedColumns = {}) {
  const text = yield* readInput(fileOf(path), { maxBytes: MAX_MEBIBYTES * 2 ** 20, decode: decodeTable })
  const file = parseRows(text, named)
  return Result.isSuccess(file) ? file.success : yield* refusalOf(path, file.failure)
})
