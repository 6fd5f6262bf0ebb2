import type { MikroORM } from "@mikro-orm/core"
import { Effect, type Scope } from "effect"
import type { StorageError } from "../../storage/error.ts"
import { sessionsOf } from "./session.ts"
import { makeTransactions, type Transactions } from "./transactions.ts"

/** A database that holds events, deliveries and their outcomes. */
export interface Store extends Transactions {
  readonly name: string
  readonly orm: MikroORM
  readonly database: "sqlite" | "postgres"
  /** The entity property that holds the tenant. */
  readonly tenantProperty: string
  /** Set if the runtime has opened the connections, and has told each to wait until a commit is on disk. */
  readonly hasDurableSessions?: boolean
  /**
   * Identifies a test whose database outlives it. Its events get marked ids and keys of their own. It leaves the database's
   * announcements, notes about restores and expired events alone, because they may be a program's.
   */
  readonly testId?: string
  /** Makes sure that the loss of what was just written would be noticed, if the database can lose commits. */
  readonly stamp?: Effect.Effect<void, StorageError> | undefined
  /**
   * Runs a write in a shared transaction of a second queue, so that it does not wait for those of `write`. SQLite has
   * only one writer, so there it is `write` itself.
   */
  readonly writeInParallel: Transactions["write"]
}

/** Starts a store's writers, until the scope closes. */
export const makeStore = (
  parts: Omit<Store, keyof Transactions | "writeInParallel">,
): Effect.Effect<Store, never, Scope.Scope> =>
  Effect.gen(function* () {
    const { name, database } = parts
    const sessions = sessionsOf(parts.orm, database, parts)
    const transactions = yield* makeTransactions(name, database, sessions)
    const parallel = database === "postgres" ? yield* makeTransactions(name, database, sessions) : transactions
    return { ...parts, ...transactions, writeInParallel: parallel.write }
  })
