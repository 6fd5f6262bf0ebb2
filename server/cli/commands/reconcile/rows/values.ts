/* Reads the value in a cell. A failure is the message for that cell. */
import { Result } from "effect"
import { ERROR_CELL, oneLine } from "../../../../../core/base/for-server.ts"
import type { Column } from "./columns.ts"

/** How databases and JSON write a missing value. */
const NULL = /^(?:|null|\(null\)|\[null\]|\\N)$/i

const EXPONENT = /^[-+]?\d+(?:[.,]\d+)?e[-+]?\d{1,3}$/i

/** A whole number, which a column with decimals pads with zeros. */
const WHOLE = /^([-+]?\d+)(?:[.,]0*)?$/

/** A whole number whose thousands are set apart, as in 1,234,567.00 or 12,34,567. */
const GROUPED = /^([-+]?[1-9]\d{0,2}([\s,.'’_])(?:\d{2,3}\2)*\d{3})(?:(?!\2)[.,]0+)?$/

/** A number such as 2.500, which is 2500 in some countries and 2.5 in others. */
const AMBIGUOUS = /^[-+]?[1-9]\d{0,2}[.,]\d{3}$/

/** Hex digits behind the prefix of a chain, of PostgreSQL's `bytea`, or of SQLite's quoted blob. */
const PREFIXED_HEX = /^(?:0x|\\+x|x')([\da-f]+)'?$/i

const MAX_CELL_LENGTH = 1_000

const ROUNDING_ADVICE =
  "export the rows straight from the database, with this column as text, because a spreadsheet keeps only 15 digits"

const SPREADSHEET_DIGITS = 15

/**
 * Says why a row's amount differs, if it is the paid one with all but 15 digits rounded or cut off. Only the chain shows
 * that, because 1234567890123450000 could have been paid as well as 1234567890123456789.
 */
export const roundingOf = (booked: string, paid: string): string | null => {
  const unit = 10n ** BigInt(Math.max(0, paid.length - SPREADSHEET_DIGITS))
  const error = BigInt(booked) - BigInt(paid)
  return error !== 0n && BigInt(booked) % unit === 0n && -unit < error && error < unit
    ? `the row's amount was rounded; before you correct it, ${ROUNDING_ADVICE}`
    : null
}

const refuse = (column: Column, cell: string, problem: string) =>
  Result.fail(`the ${column} "${oneLine(cell, 80)}" ${problem}`)

export const isNull = (cell: string): boolean => NULL.test(cell)

/** Whether a text that `readText` has read has the shape of the id of a match or payment. */
export const isId = (text: string): boolean => /^[\da-f]{64}$/.test(text)

/** Why a cell no longer holds the value that the ledger has, or null. */
const damageOf = (cell: string): string | null => {
  if (cell.length > MAX_CELL_LENGTH) return "is too long; check that the column is the right one"
  // One hash in many billions consists of digits and one "e".
  if (cell.length < 40 && EXPONENT.test(cell))
    return `was rounded by a spreadsheet or a floating-point column; ${ROUNDING_ADVICE}`
  if (ERROR_CELL.test(cell) || /^#+$/.test(cell)) return "is an error in place of a value; export the file again"
  return /[\uFFFD\p{Cc}]/u.test(cell)
    ? "is not text, or has a control character; save the file as UTF-8, and export a blob with hex()"
    : null
}

/** Reads an id, a hash or an address. Hex becomes lower case, and any prefix of it becomes `0x`. */
export const readText = (column: Column, cell: string): Result.Result<string, string> => {
  const damage = damageOf(cell)
  if (damage !== null) return refuse(column, cell, damage)
  if (/^[[{]/.test(cell)) return refuse(column, cell, "is not text; export it as a string")
  const digits = PREFIXED_HEX.exec(cell)?.[1]?.toLowerCase()
  if (digits !== undefined) return Result.succeed(column === "id" && digits.length === 64 ? digits : `0x${digits}`)
  return Result.succeed(/^(?:[\da-f]{40}|[\da-f]{64})$/i.test(cell) ? cell.toLowerCase() : cell)
}

/** Reads a whole number exactly. It guesses nothing: `2,500,000` and `2500000.00` are read, and `2.500` is refused. */
export const readInteger = (column: "block" | "amount", cell: string): Result.Result<bigint, string> => {
  const damage = damageOf(cell)
  if (damage !== null) return refuse(column, cell, damage)
  if (/^0x[\da-f]+$/i.test(cell)) return Result.succeed(BigInt(cell))
  if (AMBIGUOUS.test(cell)) return refuse(column, cell, "may have decimals or thousands; write it with digits only")
  const digits = (WHOLE.exec(cell) ?? GROUPED.exec(cell))?.[1]
  if (digits !== undefined) return Result.succeed(BigInt(digits.replaceAll(/[^-\d]/g, "")))
  const advice = column === "amount" ? "it in the asset's smallest unit, such as wei" : "the block's number"
  return refuse(column, cell, `is not a whole number; export ${advice}`)
}

export const readBlock = (cell: string): Result.Result<number, string> =>
  Result.flatMap(readInteger("block", cell), (block) =>
    block >= 0n && block <= Number.MAX_SAFE_INTEGER
      ? Result.succeed(Number(block))
      : refuse("block", cell, "is out of range; export the block's number"),
  )
