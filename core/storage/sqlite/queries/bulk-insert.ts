import { BoundedMap } from "../../../base/bounded-map.ts"
import type { Native, Statement, Value } from "../native.ts"

type Row = ReadonlyArray<Value>

/** The fewest rows for a multi-row statement. Fewer are inserted one by one. */
const MIN_ROWS = 8

/** The most rows per statement. Each statement copies the pages that it changes, so one large one beats several small ones. */
const MAX_ROWS = 512

/** The most multi-row statements that are kept for one table. */
const KEPT = 64

/** Buffers the rows of one command. Call `flush` after the last `add`. */
export interface RowBuffer {
  readonly add: (...row: Row) => void
  readonly flush: () => void
}

const marks = (count: number): Array<string> => Array<string>(count).fill("?")

/**
 * Prepares multi-row inserts. Binding a value costs about as much as storing it, so a column that is equal in all rows
 * is bound once per statement.
 */
export const bulkInsert = (native: Native, table: string, columns: string, onConflict = ""): (() => RowBuffer) => {
  const names = columns.split(",")
  const single = native.prepare(
    `INSERT INTO ${table} (${columns}) VALUES (${marks(names.length).join()}) ${onConflict}`,
  )
  const statements = new BoundedMap<string, Statement>(KEPT)

  const statementFor = (size: number, equal: ReadonlyArray<number>, varying: ReadonlyArray<number>): Statement => {
    const key = `${size} ${varying.join()}`
    let statement = statements.get(key)
    if (statement === undefined) {
      const values = Array<string>(size).fill(`(${marks(varying.length).join()})`)
      // OR FAIL saves some tables the statement journal; the writer rolls back the whole transaction anyway.
      // Without the plus sign, SQLite compiles the statement again for each limit.
      statement = native.prepare(`INSERT OR FAIL INTO ${table} (${[...equal, ...varying].map((at) => names[at]).join()})
        SELECT ${[...marks(equal.length), "*"].join()} FROM (VALUES ${values.join()}) LIMIT +? ${onConflict}`)
      statements.set(key, statement)
    }
    return statement
  }

  const insert = (rows: ReadonlyArray<Row>): void => {
    const first = rows[0]!
    const isEqual = (at: number) => rows.every((row) => row[at] === first[at])
    const { equal = [], varying } =
      rows.length < MIN_ROWS ? {} : Object.groupBy(names.keys(), (at) => (isEqual(at) ? "equal" : "varying"))
    if (varying === undefined) return rows.forEach((row) => single.run(...row))
    // A few sizes serve all counts: nulls fill the statement, and its limit leaves them out.
    const size = 2 ** Math.ceil(Math.log2(rows.length))
    const values = equal.map((at) => first[at] as Value)
    for (let i = 0; i < size; i++) for (const at of varying) values.push(rows[i]?.[at] ?? null)
    statementFor(size, equal, varying).run(...values, rows.length)
  }

  return () => {
    const rows: Array<Row> = []
    return {
      add: (...row) => void rows.push(row),
      flush: () => {
        while (rows.length > 0) insert(rows.splice(0, MAX_ROWS))
      },
    }
  }
}
