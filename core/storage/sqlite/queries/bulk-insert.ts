import { BoundedMap } from "../../../base/bounded-map.ts"
import type { Native, Statement, Value } from "../native.ts"

type Row = ReadonlyArray<Value>

/** Rows per statement, largest first. The remainder is inserted row by row. */
const SIZES = [64, 8]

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
      // OR FAIL saves the statement journal; the writer rolls back the whole transaction anyway.
      // Without a WHERE, SQLite reads ON CONFLICT as a join condition.
      statement = native.prepare(`INSERT OR FAIL INTO ${table} (${[...equal, ...varying].map((at) => names[at]).join()})
        SELECT ${[...marks(equal.length), "*"].join()} FROM (VALUES ${values.join()}) WHERE true ${onConflict}`)
      statements.set(key, statement)
    }
    return statement
  }

  /** Removes and inserts as many of the first rows as fill whole statements. */
  const insertMany = (rows: Array<Row>): void => {
    const first = rows[0]!
    const { equal = [], varying } = Object.groupBy(names.keys(), (at) =>
      rows.every((row) => row[at] === first[at]) ? "equal" : "varying",
    )
    if (varying === undefined) return
    for (const size of SIZES) {
      while (rows.length >= size) {
        const values = equal.map((at) => first[at] as Value)
        for (const row of rows.splice(0, size)) for (const at of varying) values.push(row[at] as Value)
        statementFor(size, equal, varying).run(...values)
      }
    }
  }

  return () => {
    const rows: Array<Row> = []
    return {
      add: (...row) => void rows.push(row),
      flush: () => {
        if (rows.length >= SIZES.at(-1)!) insertMany(rows)
        for (const row of rows.splice(0)) single.run(...row)
      },
    }
  }
}
