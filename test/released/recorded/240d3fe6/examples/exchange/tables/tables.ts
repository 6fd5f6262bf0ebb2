import type { MikroORM } from "@mikro-orm/core"
import { Migrator } from "@mikro-orm/migrations"
import { CreateTables } from "./create-tables.ts"
import { Account, Deposit, Entry } from "./entities.ts"

/** The exchange's entities and migrations, which run at start-up. */
export const tables = {
  entities: [Account, Deposit, Entry],
  extensions: [Migrator],
  migrations: {
    migrationsList: [{ name: "create-tables", class: CreateTables }],
    snapshot: false,
    silent: true,
  },
  prepare: (orm: MikroORM) => orm.migrator.up(),
}
