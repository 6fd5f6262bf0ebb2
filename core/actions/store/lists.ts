/* Binds lists as texts. A program's client cannot be given an array, because each library treats that in its own way. */
import { type Database, IN_LIST, type Value } from "./session.ts"

/** A statement, or a part of one, with its values. */
export interface Statement {
  readonly sql: string
  readonly values: ReadonlyArray<Value>
}

/** A statement that has found what it expects only if it affects this many rows, which is at least one. */
export interface Fence {
  readonly rows: number
  /** Writes the statement so that it affects no row unless a condition in SQL holds. */
  readonly sqlIf: (condition: string) => string
  readonly values: ReadonlyArray<Value>
  /** Set if it selects its rows, and so takes no `returning`. */
  readonly onlyLocks?: boolean
}

type Scalar = string | number | null

/** Joins a list with control characters, which names, hashes and JSON never contain. */
const packed = (list: ReadonlyArray<Scalar>): string => list.map((value) => value ?? "\x1e").join("\x1f")

/** A `packed` list as an array of PostgreSQL. It is a constant for the planner, which therefore knows its length. */
const UNPACKED = {
  text: "string_to_array(?, chr(31), chr(30))",
  bigint: "cast(string_to_array(?, chr(31), chr(30)) as bigint[])",
}

/** Compares with any of these numbers. A single one is compared directly, which is planned faster. */
export const oneOf = (database: Database, numbers: ReadonlyArray<number>): Statement => {
  if (numbers.length === 1) return { sql: "= ?", values: numbers }
  return database === "sqlite"
    ? { sql: IN_LIST.sqlite, values: [numbers] }
    : { sql: `= any(${UNPACKED.bigint})`, values: [packed(numbers)] }
}

/** The columns of a table by their names, each with its type and the function that gives an item's value. */
export type Columns<A> = Readonly<Record<string, readonly [type: keyof typeof UNPACKED, valueOf: (item: A) => Scalar]>>

/** Items as the table `u` of PostgreSQL. */
export const tableOf = <A>(items: ReadonlyArray<A>, columns: Columns<A>): Statement => {
  const arrays = Object.values(columns).map(([type]) => UNPACKED[type])
  return {
    sql: `unnest(${arrays.join(", ")}) u (${Object.keys(columns).join(", ")})`,
    values: Object.values(columns).map(([, valueOf]) => packed(items.map(valueOf))),
  }
}
