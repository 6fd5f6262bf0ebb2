import type { MikroORM } from "@mikro-orm/core"
import { MikroORM as DatabaseOrm, NodeSqliteDialect } from "@mikro-orm/sqlite"
import { Effect, type Scope, Semaphore } from "effect"
import { BoundedMap } from "../../base/bounded-map.ts"
import { isLock, StorageError } from "../error.ts"
import type { OrmOptions } from "../orm.ts"
import type { Connection } from "./connection.ts"
import { reasonOf, whileLockHeld } from "./error.ts"
import type { Native, Statement, Value } from "./native.ts"

type Driver = ReturnType<NodeSqliteDialect["createDriver"]>
type DatabaseConnection = Awaited<ReturnType<Driver["acquireConnection"]>>
type CompiledQuery = Parameters<DatabaseConnection["executeQuery"]>[0]

interface Result<R> {
  rows: Array<R>
  numAffectedRows?: bigint
  insertId?: bigint
}

const valuesOf = ({ parameters }: CompiledQuery) => parameters as ReadonlyArray<Value>

/** The size of the LRU cache of prepared statements. The runtime uses about half of it. */
const PREPARED = 400

/**
 * A Kysely dialect that lets another MikroORM share the single connection. Every statement and transaction holds the
 * `mutex`. Transactions use BEGIN IMMEDIATE, because one that reads first may be unable to get the write lock.
 */
class SharedDialect extends NodeSqliteDialect {
  readonly #native: Native
  readonly #mutex: Semaphore.Semaphore

  constructor(native: Native, mutex: Semaphore.Semaphore) {
    // Never opened: only the base class's driver would open it.
    super(":memory:")
    this.#native = native
    this.#mutex = mutex
  }

  override createDriver(): Driver {
    const native = this.#native
    const mutex = this.#mutex
    const shared = new SharedConnection(native)
    const run = (statement: string) => async () => {
      shared.requireBegun()
      native.exec(statement)
    }

    /** Begins a transaction, and releases `mutex` while it waits for another connection's lock. */
    const begin = Effect.suspend(() => {
      let waits = false
      return Effect.suspend(() => (waits ? mutex.take(1) : Effect.void)).pipe(
        Effect.andThen(Effect.try({ try: () => native.exec("BEGIN IMMEDIATE"), catch: (cause) => cause })),
        Effect.tapError((cause) => {
          waits = isLock(cause)
          return waits ? mutex.release(1) : Effect.void
        }),
        whileLockHeld,
        Effect.tapError(() => (waits ? mutex.take(1) : Effect.void)),
      )
    })

    return {
      init: async () => {},
      acquireConnection: () => Effect.runPromise(Effect.as(mutex.take(1), shared)),
      releaseConnection: async () => {
        shared.failedBegin = null
        await Effect.runPromise(mutex.release(1))
      },
      beginTransaction: async () => {
        await Effect.runPromise(begin).catch((cause: unknown) => (shared.failedBegin = { cause }))
      },
      commitTransaction: run("COMMIT"),
      // SQLite may already have rolled back after a failed commit.
      rollbackTransaction: async () => {
        if (native.inTransaction) native.exec("ROLLBACK")
      },
      savepoint: (_, name) => run(`SAVEPOINT "${name}"`)(),
      rollbackToSavepoint: (_, name) => run(`ROLLBACK TO "${name}"`)(),
      releaseSavepoint: (_, name) => run(`RELEASE "${name}"`)(),
      // The runtime closes the connection.
      destroy: async () => {},
    }
  }
}

class SharedConnection implements DatabaseConnection {
  /**
   * Why the current transaction could not begin. Its statements and its commit fail with that cause. BEGIN itself must
   * not fail, because MikroORM would then never release the connection, and the whole runtime would wait for it.
   */
  failedBegin: { readonly cause: unknown } | null = null
  readonly #native: Native
  readonly #prepared = new BoundedMap<string, Statement>(PREPARED)

  constructor(native: Native) {
    this.#native = native
  }

  requireBegun(): void {
    if (this.failedBegin !== null) throw this.failedBegin.cause
  }

  async executeQuery<R>(query: CompiledQuery): Promise<Result<R>> {
    this.requireBegun()
    try {
      return this.#execute(query)
    } catch (cause) {
      if (!isLock(cause)) throw cause
    }
    return Effect.runPromise(whileLockHeld(Effect.try({ try: () => this.#execute<R>(query), catch: (cause) => cause })))
  }

  async *streamQuery<R>(query: CompiledQuery): AsyncGenerator<{ rows: Array<R> }> {
    this.requireBegun()
    for (const row of this.#native.prepare<R>(query.sql).iterate(...valuesOf(query))) yield { rows: [row] }
  }

  #execute<R>(query: CompiledQuery): Result<R> {
    const statement = this.#prepare(query) as Statement<R>
    if (statement.reader) return { rows: statement.all(...valuesOf(query)) }
    const { changes, lastInsertRowid } = statement.run(...valuesOf(query))
    return { rows: [], numAffectedRows: BigInt(changes), insertId: BigInt(lastInsertRowid) }
  }

  #prepare({ sql, parameters }: CompiledQuery): Statement {
    // MikroORM inlines values into its statements, so they are not worth caching.
    if (parameters.length === 0) return this.#native.prepare(sql)
    const statement = this.#prepared.get(sql) ?? this.#native.prepare(sql)
    this.#prepared.renew(sql, statement)
    return statement
  }
}

/** A MikroORM for a program's entities, on the shared connection. */
export const openOrm = (
  { native, mutex }: Connection,
  path: string,
  options: OrmOptions,
): Effect.Effect<MikroORM, StorageError, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.tryPromise({
      try: () => DatabaseOrm.init({ ...options, dbName: path, driverOptions: new SharedDialect(native, mutex) }),
      catch: (cause) => new StorageError({ operation: "orm", reason: reasonOf(cause), retryable: false, cause }),
    }),
    (orm) => Effect.promise(() => orm.close(true)),
  )
