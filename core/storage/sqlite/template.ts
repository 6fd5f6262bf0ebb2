/*
 * All migrations take five times as long as the statements that create their result, and each backtest opens a new database.
 * So only the first new database of a process is migrated. It is the template of the later ones.
 */
import { type Native, rows } from "./native.ts"

let template: string | undefined

const texts = (native: Native, sql: string): Array<string> =>
  rows<readonly [string]>(native, sql)
    .all()
    .map(([text]) => text)

const insertsOf = (native: Native, table: string): Array<string> => {
  // The time of each migration is left to its default.
  const columns = texts(native, `SELECT name FROM pragma_table_info('${table}') WHERE name <> 'executed_at'`)
  const quoted = columns.map((column) => `"${column}"`)
  return texts(native, `SELECT concat_ws(',', ${quoted.map((column) => `quote(${column})`).join()}) FROM ${table}`).map(
    (values) => `INSERT INTO ${table} (${quoted.join()}) VALUES (${values})`,
  )
}

const dump = (native: Native): string => {
  const own = "FROM sqlite_schema WHERE name NOT LIKE 'sqlite_%'"
  return [
    ...texts(native, `SELECT sql ${own} ORDER BY rowid`),
    ...texts(native, `SELECT name ${own} AND type = 'table'`).flatMap((table) => insertsOf(native, table)),
    "DELETE FROM sqlite_sequence",
    ...insertsOf(native, "sqlite_sequence"),
  ].join(";\n")
}

export const isEmpty = (native: Native): boolean => texts(native, "SELECT name FROM sqlite_schema LIMIT 1").length === 0

/** Gives an empty database the tables and rows that `migrate` gives it. */
export const createTables = async (native: Native, migrate: () => Promise<unknown>): Promise<void> => {
  if (template !== undefined) return void native.exec(template)
  await migrate()
  template = dump(native)
}
