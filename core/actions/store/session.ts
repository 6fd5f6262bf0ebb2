import type { EntityManager, MikroORM } from "@mikro-orm/core"
import { asOwnTransaction } from "../../storage/postgres/shared-session.ts"

export type Database = "sqlite" | "postgres"

/** A value that can be bound. An array is for `IN_LIST` or `LIST`. */
export type Value = string | number | null | ReadonlyArray<string | number>

/** A compiled Kysely query. */
interface Query {
  readonly sql: string
  readonly parameters: ReadonlyArray<Value>
  readonly query: object
  readonly queryId: object
}

interface Executor {
  executeQuery(query: Query): Promise<{ readonly rows: ReadonlyArray<any>; readonly numAffectedRows?: bigint }>
}

/** A Kysely transaction, which MikroORM accepts as a transaction context. */
export type Transaction = Executor

/** The part of Kysely that is used. */
interface TransactionBuilder {
  setIsolationLevel(level: "read committed"): TransactionBuilder
  execute<A>(work: (on: Transaction) => Promise<A>): Promise<A>
}

/** The part of MikroORM's SQL connections that is used. */
interface SqlConnection {
  ensureConnection(): Promise<void>
  getClient(): Executor & { transaction(): TransactionBuilder }
}

/** Statements in one transaction, or each in its own. */
export interface Session {
  readonly database: Database
  readonly on: Transaction | undefined
  /** The program's `tx` or `em`, if the transaction is its own, with a role and an isolation level of its choice. */
  readonly ofProgram?: unknown
  readonly all: <Row>(sql: string, values?: ReadonlyArray<Value>) => Promise<ReadonlyArray<Row>>
  /** Runs a statement, and returns the number of changed rows. */
  readonly run: (sql: string, values?: ReadonlyArray<Value>) => Promise<number>
}

/** Statements over the connections of a MikroORM. */
export interface Sessions {
  readonly any: Session
  /** Runs `work` in a transaction, and rolls back if it throws. */
  readonly begin: <A>(work: (session: Session) => Promise<A>) => Promise<A>
  /**
   * Runs `work` in a transaction, and rolls back if it throws. Unlike `begin`, it first takes the write lock on SQLite,
   * and its commit on PostgreSQL is durable.
   */
  readonly transaction: <A>(work: (session: Session) => Promise<A>) => Promise<A>
}

/** A no-op write. An SQLite transaction that reads first cannot write if another connection wrote meanwhile. */
const TAKE_LOCK = "update blockwatcher_runs set number = ? where subject = ''"

/**
 * Makes a commit wait for the disk, and keeps any stricter setting. Each transaction asks, because a program can change the
 * setting of any connection, and an operator that of a running server.
 */
const COMMIT_DURABLY =
  "select set_config('synchronous_commit', 'on', true) where current_setting('synchronous_commit') = 'off'"

const QUERY_ID = { queryId: "blockwatcher" }

/** A statement as Kysely runs it. */
export const rawQuery = (sql: string, parameters: ReadonlyArray<Value>): Query => ({
  sql,
  parameters,
  query: { kind: "RawNode", sqlFragments: [sql], parameters: [] },
  queryId: QUERY_ID,
})

/** Replaces each `?` with PostgreSQL's `$1`, `$2` and so on. */
export const numbered = (sql: string): string => {
  let place = 0
  return sql.replaceAll("?", () => `$${++place}`)
}

/**
 * Runs parameterised statements directly. MikroORM inlines values, so the database would parse each statement again.
 */
const sessionOn = (
  database: Database,
  on: Transaction | undefined,
  execute: (query: Query) => ReturnType<Executor["executeQuery"]>,
): Session => {
  const ask = (text: string, values: ReadonlyArray<Value> = []) => {
    const parameters =
      database === "postgres" ? values : values.map((value) => (Array.isArray(value) ? JSON.stringify(value) : value))
    return execute(rawQuery(database === "postgres" ? numbered(text) : text, parameters))
  }
  return {
    database,
    on,
    all: async (sql, values) => (await ask(sql, values)).rows,
    run: async (sql, values) => Number((await ask(sql, values)).numAffectedRows ?? 0),
  }
}

const outside = (connection: SqlConnection, database: Database): Session =>
  sessionOn(database, undefined, async (query) => {
    await connection.ensureConnection()
    return connection.getClient().executeQuery(query)
  })

const inside = (database: Database, on: Transaction): Session =>
  sessionOn(database, on, (query) => on.executeQuery(query))

export const sessionsOf = (orm: MikroORM, database: Database, { hasDurableSessions = false } = {}): Sessions => {
  // During a run, `orm.em` refuses to give its connection.
  const connection = orm.driver.getConnection() as unknown as SqlConnection
  // Not MikroORM's own transactions: after a COMMIT or ROLLBACK that fails, they never let go of the connection.
  const begin: Sessions["begin"] = async (work) => {
    await connection.ensureConnection()
    const transaction = connection.getClient().transaction()
    const run = (on: Transaction) => work(inside(database, on))
    if (database === "sqlite") return transaction.execute(run)
    return asOwnTransaction(() => transaction.setIsolationLevel("read committed").execute(run))
  }
  return {
    any: outside(connection, database),
    begin,
    transaction: (work) =>
      begin(async (session) => {
        if (database === "sqlite") await session.run(TAKE_LOCK, [0])
        else if (!hasDurableSessions) await session.run(COMMIT_DURABLY)
        return work(session)
      }),
  }
}

/** The transaction that an EntityManager is in. */
export const sessionIn = (em: EntityManager, database: Database): Session => ({
  ...inside(database, em.getTransactionContext() as unknown as Transaction),
  ofProgram: em,
})

/** Tests for membership in a bound array. The statement is the same for any length, so it is prepared only once. */
export const IN_LIST = { sqlite: "in (select value from json_each(?))", postgres: "= any(?)" }

/** A bound array of strings as a table with the column `value`. */
export const LIST = { sqlite: "json_each(?)", postgres: "unnest(cast(? as text[])) value" }

/** Placeholders for rows of values: `(?, ?), (?, ?)`. */
export const places = (rows: number, columns: number): string =>
  `, (${", ?".repeat(columns).slice(2)})`.repeat(rows).slice(2)

/** Reads a column as a number or null. PostgreSQL's driver returns a `bigint` column as text. */
export const numberOf = (value: unknown): number | null => (value == null ? null : Number(value))
