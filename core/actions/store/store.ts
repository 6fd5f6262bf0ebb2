import type { MikroORM } from "@mikro-orm/core"
import { Effect, type Scope } from "effect"
import { sessionsOf } from "./session.ts"
import { makeTransactions, type Transactions } from "./transactions.ts"

/** The name of the runtime's own database among the stores. */
export const RUNTIME = "runtime"

/** A database that holds events, deliveries and their outcomes. */
export interface Store extends Transactions {
  readonly name: string
  readonly orm: MikroORM
  readonly database: "sqlite" | "postgres"
  /** The entity property that holds the tenant. */
  readonly tenantProperty: string
  /** Like `write`, but uses a second queue if the database supports concurrent writers. */
  readonly writeInParallel: Transactions["write"]
}

/** Starts a store's writers, until the scope closes. */
export const makeStore = (parts: {
  readonly name: string
  readonly orm: MikroORM
  readonly database: "sqlite" | "postgres"
  readonly tenantProperty: string
}): Effect.Effect<Store, never, Scope.Scope> =>
  Effect.gen(function* () {
    const { name, database } = parts
    const sessions = sessionsOf(parts.orm, database)
    const transactions = yield* makeTransactions(name, database, sessions)
    const parallel = database === "postgres" ? yield* makeTransactions(name, database, sessions) : transactions
    return { ...parts, ...transactions, writeInParallel: parallel.write }
  })
