/* Reads the rows of a ledger, as databases and spreadsheets export them. */
import { Effect, Result } from "effect"
import { formatCount } from "../../../../core/base/format.ts"
import { failed } from "../../client/command-failed.ts"
import { readInput } from "../../files/read-input.ts"
import type { Cells } from "./rows/columns.ts"
import { isJsonRows, jsonRows } from "./rows/json.ts"
import { tableRows } from "./rows/table.ts"
import { isNull, readBlock, readInteger, readText } from "./rows/values.ts"

/** One credit of a ledger. A value that the file does not give is absent. */
export interface LedgerRow {
  /** The row's line in the file, counted from 1. */
  readonly line: number
  /** The id of a payment or of a match. */
  readonly id: string
  readonly block: number
  /** The block's hash. Like an address, it may have or lack the `0x` of its chain. */
  readonly hash?: string
  readonly address?: string
  /** The token's address, or null for the chain's coin. */
  readonly asset?: string | null
  /** The amount in the asset's smallest unit. */
  readonly amount?: bigint
}

const MAX_ROWS = 1_000_000
const MAX_MEBIBYTES = 256

/** The number of problems at which reading stops, because a wrong column has one in each row. */
const MAX_PROBLEMS = 10

export const ROWS_HELP = `A CSV or JSON file with the ledger's rows of this network: id and block, and optionally hash, address, asset and amount. At most ${formatCount(MAX_ROWS)} rows and ${MAX_MEBIBYTES} MiB.`

/** The label of a spreadsheet's last row, whose sum of blocks would pass for a block. */
const TOTAL = /^(?:grand |sub)?(?:totals?|sum)\b/i

const rowOf = (line: number, cells: Cells): Result.Result<LedgerRow, string> =>
  Result.gen(function* () {
    const { id = "", block = "", hash = "", address = "", asset, amount = "" } = cells
    if (isNull(id) || isNull(block))
      return yield* Result.fail(
        `has a row without its ${isNull(id) ? "id" : "block"}; export only the credits that came from the chain`,
      )
    if (TOTAL.test(id)) return yield* Result.fail("has a row of totals; delete it")
    return {
      line,
      id: yield* readText("id", id),
      block: yield* readBlock(block),
      ...(!isNull(hash) && { hash: yield* readText("hash", hash) }),
      ...(!isNull(address) && { address: yield* readText("address", address) }),
      ...(asset !== undefined && { asset: isNull(asset) ? null : yield* readText("asset", asset) }),
      ...(!isNull(amount) && { amount: yield* readInteger("amount", amount) }),
    }
  })

/** The rows of a text, or its problems. One bad row refuses all, because a skipped row would look like a missing credit. */
const parseRows = (text: string): Result.Result<ReadonlyArray<LedgerRow>, ReadonlyArray<string>> => {
  if (text.trim() === "")
    return Result.fail(["is empty, as after an export that failed; if the ledger has no rows, write [] into it"])
  if (text.slice(0, 20).includes("\0"))
    return Result.fail(["is not text; export the rows of a workbook or database as CSV, in UTF-8"])
  const rows: Array<LedgerRow> = []
  const problems: Array<string> = []
  for (const written of isJsonRows(text) ? jsonRows(text) : tableRows(text)) {
    if (rows.length === MAX_ROWS)
      return Result.fail([
        `has more than ${formatCount(MAX_ROWS)} rows, which is the limit; export and compare fewer blocks at a time`,
      ])
    const row = written.kind === "row" ? rowOf(written.line, written.cells) : Result.fail(written.message)
    if (Result.isSuccess(row)) rows.push(row.success)
    else problems.push(`${row.failure} (line ${written.line})`)
    if (problems.length === MAX_PROBLEMS) return Result.fail([...problems, "later rows were not read"])
  }
  return problems.length > 0 ? Result.fail(problems) : Result.succeed(rows)
}

/** Reads the rows in a file or pipe, or in standard input for `-`. Rows with the same id are all kept. */
export const readLedgerRows = Effect.fnUntraced(function* (path: string) {
  const file = path === "-" ? "/dev/stdin" : path
  const rows = parseRows(yield* readInput(file, undefined, MAX_MEBIBYTES * 2 ** 20))
  if (Result.isSuccess(rows)) return rows.success
  return yield* failed([`${file} was refused, and nothing was compared:`, ...rows.failure].join("\n  "))
})
