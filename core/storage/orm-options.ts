import type { Options } from "@mikro-orm/core"

/** A program's MikroORM options, without those that select the database and the connection. */
export type OrmOptions = Omit<
  Partial<Options>,
  | "driver"
  | "driverOptions"
  | "dbName"
  | "clientUrl"
  | "host"
  | "port"
  | "user"
  | "password"
  | "pool"
  | "replicas"
  | "onCreateConnection"
  | "attachDatabases"
  | "entityManager"
  | "entityRepository"
>
