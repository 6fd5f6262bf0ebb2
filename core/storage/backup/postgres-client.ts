import { type NativeClient, type NativeResult, types, type Value } from "../postgres/native.ts"
import { ONLY_OWN_SCHEMA, SCHEMA_NAME } from "../postgres/schema.ts"
import { REVOKE_ON_COPIES } from "../postgres/web-roles.ts"
import { BEFORE_UPGRADE, MIGRATIONS_TABLE, TABLES } from "./tables.ts"

type Cell = string | number | null

/** Runs one statement, and returns its rows as arrays. */
export const query = async (client: NativeClient, text: string, ...values: Array<Value>) =>
  ((await client.query({ text, values, rowMode: "array", types })) as NativeResult).rows as Array<Array<Cell>>

/** The first column of a query's rows. */
export const column = async <A extends Cell = string>(client: NativeClient, text: string) =>
  (await query(client, text)).map(([value]) => value as A)

export const tablesOf = (client: NativeClient) =>
  column(client, `SELECT tablename FROM pg_tables WHERE schemaname = ${SCHEMA_NAME} ORDER BY 1`)

export const migrationsOf = async (client: NativeClient, prefix = "") =>
  (await tablesOf(client)).includes(prefix + MIGRATIONS_TABLE)
    ? column(client, `SELECT name FROM ${prefix}${MIGRATIONS_TABLE} ORDER BY id`)
    : []

/** Makes a query of this transaction fail if row-level security applies to it, instead of leaving rows out. */
export const SEE_ALL_ROWS = "SET LOCAL row_security = off"

/** Copies the tables that are about to be migrated. The copy stays in the database, because the process may have no disk. */
export const keepBeforeUpgrade = async (client: NativeClient): Promise<void> => {
  await query(client, "BEGIN ISOLATION LEVEL REPEATABLE READ")
  await query(client, SEE_ALL_ROWS)
  await query(client, ONLY_OWN_SCHEMA)
  const existing = await tablesOf(client)
  for (const table of [...TABLES, MIGRATIONS_TABLE]) {
    await query(client, `DROP TABLE IF EXISTS ${BEFORE_UPGRADE}${table}`)
    if (existing.includes(table)) await query(client, `CREATE TABLE ${BEFORE_UPGRADE}${table} AS TABLE ${table}`)
  }
  await query(client, REVOKE_ON_COPIES)
  await query(client, "COMMIT")
}
