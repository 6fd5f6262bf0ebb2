import type { OptionKeys } from "../../plugin/config/unknown-options.ts"

/**
 * The program's own client of the event store's PostgreSQL database. An action with a client runs in one of its
 * transactions, which also records that the delivery was handled. `fromPg`, `fromDrizzle`, `fromKysely`, `fromPrisma`,
 * `fromMikroOrm` and `fromEffectSql` make one, and any other library needs two functions. The action runs in the async
 * context in which `work` is called, so services that find their transaction there join it.
 *
 * A query that is still running when the action ends can commit outside its transaction. So wait for parallel queries
 * with `Promise.allSettled`, because `Promise.all` returns at the first failure.
 *
 * @example
 * ```ts
 * import type { Sql, TransactionSql } from "postgres"
 * import type { DatabaseClient } from "blockwatcher"
 *
 * // This needs postgres.js 4, because version 3 writes outside the transaction after a lost connection.
 * declare const sql: Sql
 *
 * const client: DatabaseClient<TransactionSql> = {
 *   isolation: "read committed",
 *   transaction: (work) => sql.begin(work),
 *   query: (tx, text, values) => tx.unsafe(text, values),
 * }
 * ```
 */
export interface DatabaseClient<Tx = any> extends ClientOptions {
  /** Runs `work` in a new transaction on a connection of its own. It commits if `work` resolves, and rolls back otherwise. */
  readonly transaction: (work: (tx: Tx) => Promise<void>) => PromiseLike<unknown>
  /** Runs a statement with parameters such as `$1` in that transaction, and returns its rows. */
  readonly query: (tx: Tx, sql: string, values: Array<string | number | null>) => PromiseLike<ReadonlyArray<unknown>>
  /** @internal Set if a transaction is an Effect's context, which is provided to the action instead of being passed as `tx`. */
  readonly isContextual?: true
  /** @internal The library's command that drops the tables which it does not know. */
  readonly schemaTool?: string
  /** @internal Set if code that outlives a transaction cannot fall back to the pool, as it does with Sequelize's CLS. */
  readonly neverFallsBack?: true
  /** @internal Writes the changes that the library has collected, as the last step of the action. */
  readonly flushRun?: (tx: Tx) => PromiseLike<unknown>
  /** @internal The global `EntityManager`, if the client is one of MikroORM. */
  readonly manager?: object
  /** @internal Names a model whose queries run outside this transaction, if there is one. It aborts the transaction. */
  readonly findLeavingModel?: ((tx: Tx) => Promise<string | undefined>) | undefined
}

/** The work of a transaction. */
export interface Work<Tx> {
  (tx: Tx): Promise<void>
  /** Hands over the work's first statements to a client that sends them with its `begin`, which saves two round trips. */
  readonly takeFirstStatements?: (() => ReadonlyArray<string>) | undefined
}

/** What a client's `transaction` resolves to if it has seen PostgreSQL confirm the commit, which saves a check. */
export const COMMITTED = Symbol("committed")

export const ISOLATION_LEVELS = ["read committed", "repeatable read", "serializable"] as const

export type Isolation = (typeof ISOLATION_LEVELS)[number]

export interface ClientOptions {
  /**
   * The isolation level of each run's transaction. Choose `read committed` if the action updates atomically or takes a lock
   * before it reads, and `serializable` if it reads without a lock and then writes. There is no default, because each level
   * lets some code overdraw an account.
   */
  readonly isolation: Isolation
  /**
   * How many connections the client's pool has. Actions take at most half of them, so that the program's requests go on.
   * The default is the `max` of a pool that `fromPg`, `fromDrizzle` or `fromMikroOrm` gets, and otherwise 10.
   */
  readonly poolSize?: number | undefined
}

export const CLIENT_OPTIONS: OptionKeys<ClientOptions> = { isolation: true, poolSize: true }
