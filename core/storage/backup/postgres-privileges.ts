/*
 * Checks that a role may read all that a backup holds. PostgreSQL shows a role nothing instead of an error for a hidden
 * schema or row, and since version 18 for a sequence.
 */
import type { NativeClient } from "../postgres/native.ts"
import { SCHEMA_OID } from "../postgres/schema.ts"
import { column } from "./postgres-client.ts"
import { COUNTERS, GENERATED_KEYS, MIGRATIONS_TABLE, TABLES } from "./tables.ts"

const ROLE = "quote_ident(current_user)"

const listOf = (names: ReadonlyArray<string>): string => names.map((name) => `'${name}'`).join()

/**
 * Selects the grants for the schemas with our tables that the role may not use, which the search path would silently
 * skip.
 */
const SCHEMA_GRANTS = `SELECT format('GRANT USAGE ON SCHEMA %I TO %s', schemaname, ${ROLE}) FROM pg_tables
  WHERE tablename = 'pipelines' AND NOT has_schema_privilege(schemaname, 'USAGE') AND to_regclass('pipelines') IS NULL
  AND schemaname = ANY(regexp_split_to_array(replace(current_setting('search_path'), '"', ''), ', *'))`

const grantsOf = (prefix: string) => {
  const relations = `pg_class c JOIN pg_namespace n ON n.oid = relnamespace AND n.oid = ${SCHEMA_OID}`
  const tables = `${relations} WHERE relname IN (${listOf([...TABLES, MIGRATIONS_TABLE].map((table) => prefix + table))})`
  const sequences = [
    ...COUNTERS.map((name) => `numbers_${name}`),
    ...GENERATED_KEYS.map(({ table, key }) => `${table}_${key}_seq`),
  ]
  return `SELECT format('GRANT SELECT ON ALL TABLES IN SCHEMA %I TO %s', nspname, ${ROLE}) FROM ${tables}
    AND EXISTS (SELECT 1 FROM pg_attribute
      WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND NOT has_column_privilege(c.oid, attnum, 'SELECT'))
  UNION SELECT format('GRANT SELECT ON ALL SEQUENCES IN SCHEMA %I TO %s', nspname, ${ROLE}) FROM ${relations}
    WHERE CASE WHEN relname IN (${listOf(sequences)}) THEN NOT has_sequence_privilege(c.oid, 'SELECT, USAGE') END
  UNION SELECT format('ALTER ROLE %s BYPASSRLS', ${ROLE}) FROM ${tables} AND row_security_active(c.oid)
  UNION ${SCHEMA_GRANTS} ORDER BY 1 DESC`
}

/** Throws unless the role sees every row and number that a backup holds. */
export const checkPrivileges = async (client: NativeClient, prefix: string): Promise<void> => {
  const grants = await column(client, grantsOf(prefix))
  if (grants.length === 0) return
  throw new Error(`this role does not see all of the data. Have an administrator run: ${grants.join("; ")};`)
}
