import type { EntityManager, Options, QueryResult } from "@mikro-orm/core"

/** The name of the runtime's own managers. Under the default name, a request of the program would replace them with its own. */
export const CONTEXT_NAME = "blockwatcher"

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

/** Returns the rows of a statement in the transaction of `em`. Its parameters are written as `?`. */
export const select = (
  em: EntityManager,
  statement: string,
  ...values: ReadonlyArray<unknown>
): Promise<ReadonlyArray<Readonly<Record<string, any>>>> =>
  em.getConnection().execute(statement, [...values], "all", em.getTransactionContext())

/**
 * Runs a statement in the transaction of `em`, and returns the number of changed rows. Its parameters are written as
 * `?`.
 */
export const execute = async (
  em: EntityManager,
  statement: string,
  ...values: ReadonlyArray<unknown>
): Promise<number> => {
  const done = await em.getConnection().execute<QueryResult>(statement, [...values], "run", em.getTransactionContext())
  return done.affectedRows
}
