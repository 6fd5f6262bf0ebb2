import type { MikroORM } from "@mikro-orm/core"

/**
 * The OID of the schema that holds this installation's tables: the one in which the search path finds them, or else the one
 * in which they will be created. Tables that the role may not read belong to another installation.
 */
export const SCHEMA_OID = `coalesce(
  (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('blockwatcher_events') AND has_table_privilege(oid, 'SELECT')),
  (SELECT oid FROM pg_namespace WHERE nspname = current_schema()))`

export const SCHEMA_NAME = `(SELECT nspname FROM pg_namespace WHERE oid = ${SCHEMA_OID})`

/** Keeps a session from finding another installation's table, further down the search path, where this one has none. */
export const ONLY_OWN_SCHEMA = `SELECT set_config('search_path', quote_ident(current_schema()), false)
  WHERE current_schema() = ${SCHEMA_NAME}`

/**
 * MikroORM finds rows by the search path, but takes `public` for the schema of all tables. With its option `schema`, it would
 * try to create that schema, which an ordinary role may not.
 */
export const inSchema = <Orm extends Pick<MikroORM, "em" | "config">>(orm: Orm, schema: string): Orm => {
  orm.em.getPlatform().getDefaultSchemaName = () => schema
  if (orm.config.get("schema") === "public") orm.config.set("schema", schema)
  return orm
}

/** An arbitrary advisory lock key that other programs are unlikely to use. */
const IN_USE = 704_265_194

/** Marks a session as that of a server of this installation, until the session ends. */
export const MARK_SESSION = `SELECT pg_advisory_lock_shared(${IN_USE}, (${SCHEMA_OID})::integer)`

/** The marked sessions of this database, with `objid` as the OID of their schema. */
export const MARKED_SESSIONS = `SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND classid = ${IN_USE}
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`

/**
 * The sessions of other blockwatcher processes. A server always has one, because it listens for notifications. The URL may
 * set another application name. The servers of another schema do not count.
 */
export const SERVER_SESSIONS = `SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
  AND application_name IN ('blockwatcher', current_setting('application_name'))
  AND pid NOT IN (${MARKED_SESSIONS} AND objid <> ${SCHEMA_OID})`
