/*
 * After a lost connection, postgres.js 3 sends the rest of a transaction through the next connection. Each statement would
 * then commit by itself, and the rollback would hit another caller's transaction.
 */
import { RUN_HAS_ENDED } from "./revocable.ts"

/** The part of a transaction of postgres.js that Drizzle uses. */
export interface PostgresJs {
  unsafe(sql: string, params: unknown): PromiseLike<ReadonlyArray<unknown>>
  savepoint(work: (nested: PostgresJs) => Promise<unknown>): Promise<unknown>
}

/** Never settles, so that postgres.js sends no commit or rollback. */
const forever = () => new Promise<never>(() => {})

/**
 * Runs `work` in the transaction that `begin` opens. What `fence` returns refuses statements once the work has ended, or
 * the connection is lost.
 */
export const fencedTransaction = <Tx>(
  begin: (work: (tx: Tx) => Promise<void>) => Promise<unknown>,
  work: (tx: Tx, fence: (sql: PostgresJs) => PostgresJs) => Promise<void>,
): Promise<unknown> => {
  let isOpen = true
  const inSavepoint = (sql: PostgresJs, nestedWork: (nested: PostgresJs) => Promise<unknown>) =>
    new Promise((resolve, reject) => {
      const leave = () => {
        if (isOpen) return
        reject(new Error(RUN_HAS_ENDED))
        return forever()
      }
      sql.savepoint((nested) => Promise.try(nestedWork, fence(nested)).finally(leave)).then(resolve, reject)
    })
  const fence = (sql: PostgresJs): PostgresJs =>
    new Proxy(sql, {
      get: (_, name) => {
        if (!isOpen) throw new Error(RUN_HAS_ENDED)
        return name === "savepoint" ? inSavepoint.bind(null, sql) : Reflect.get(sql, name)
      },
    })
  const close = () => void (isOpen = false)
  return begin((tx) => work(tx, fence).finally(() => (isOpen ? close() : forever()))).finally(close)
}
