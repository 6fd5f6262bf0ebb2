import { Migrator } from "@mikro-orm/migrations"
import { MikroORM } from "@mikro-orm/sqlite"
import { CONTEXT_NAME } from "../orm.ts"
import { managedEntities } from "../entities/index.ts"
import { migrations } from "../migrations/index.ts"
import type { Driver } from "./native.ts"

export interface Opened {
  readonly orm: MikroORM
  readonly native: Driver
}

/** The options of better-sqlite3 that are used. */
export interface DriverOptions {
  readonly fileMustExist?: boolean
  /** How long a statement blocks the event loop while it waits for a lock, in ms. */
  readonly timeout?: number
}

/** Connects to a file without reading or migrating it. */
export const connectFile = async (path: string, driverOptions: DriverOptions): Promise<Opened> => {
  // `MikroORM.init` would search for optional packages each time.
  const orm = new MikroORM({
    contextName: CONTEXT_NAME,
    entities: managedEntities,
    dbName: path,
    driverOptions,
    extensions: [Migrator],
    // The caller wraps all migrations in one transaction that takes the lock first, which serialises processes.
    migrations: {
      migrationsList: migrations,
      snapshot: false,
      silent: true,
      transactional: false,
      allOrNothing: false,
    },
    logger: () => {},
  })
  return { orm, native: (await orm.em.getConnection().getNativeClient()) as Driver }
}
