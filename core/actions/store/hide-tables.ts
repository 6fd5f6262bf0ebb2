import type { MikroORM } from "@mikro-orm/core"
import { BEFORE_UPGRADE, COUNTS_TABLES, MIGRATIONS_TABLE, TABLES } from "../../storage/backup/tables.ts"

/** The tables that a store adds to a program's own database. */
export const STORE_TABLES = /^blockwatcher_\w+$/

/** The tables of the runtime's database. */
export const RUNTIME_TABLES = [
  STORE_TABLES,
  new RegExp(`^${BEFORE_UPGRADE}`),
  ...TABLES,
  ...COUNTS_TABLES,
  MIGRATIONS_TABLE,
]

/** Whether schema tools skip a store's tables also when they run before the store is opened. */
export const hidesStoreTables = (orm: MikroORM): boolean =>
  (orm.config.get("schemaGenerator").skipTables ?? []).some(
    (pattern) => pattern instanceof RegExp && pattern.test("blockwatcher_events"),
  )

/** Hides tables from the schema generator and the migrator, which drop every table that has no entity. */
export const hideTables = (orm: MikroORM, tables: ReadonlyArray<string | RegExp>): void => {
  // Changed in place, because a schema generator that exists already holds this object.
  const options = orm.config.get("schemaGenerator")
  options.skipTables = [...new Set([...(options.skipTables ?? []), ...tables])]
}
