/* What `fromDrizzle` needs of Drizzle's session, through which a database or a transaction runs its statements. */
import type { PgConnection } from "./revocable.ts"

interface Session {
  client: unknown
  transaction<Tx>(work: (tx: Tx) => Promise<Tx>): Promise<Tx>
  prepareQuery(
    query: { sql: string; params: unknown },
    ...rest: Array<unknown>
  ): { execute(): Promise<Array<unknown> | { rows: Array<unknown> }> }
}

const sessionOf = (db: unknown): Session => (db as { readonly session: Session }).session

/** Runs a statement of the runtime. It passes by the count of `refusingUnawaited`. */
export const queryThrough = async (tx: unknown, sql: string, params: unknown): Promise<ReadonlyArray<unknown>> => {
  const uncounted: Session = Object.getPrototypeOf(sessionOf(tx))
  const result = await uncounted.prepareQuery.call(sessionOf(tx), { sql, params }).execute()
  return Array.isArray(result) ? result : result.rows
}

/**
 * Makes Drizzle's `tx` for a transaction that is already open. If Drizzle took the connection from the pool itself, it would
 * never release one that breaks at `begin`, until the pool is empty.
 */
export const adopt = async <Tx>(db: unknown, connection: PgConnection): Promise<Tx> => {
  const session: Session = Object.create(sessionOf(db))
  session.client = { query: async () => ({ rows: [] }) }
  const tx = await session.transaction<Tx>(async (made) => made)
  sessionOf(tx).client = connection
  return tx
}

/** Runs `work`, and fails if it has built more writes than it has run. Drizzle runs a query only when it is awaited. */
export const refusingUnawaited = async <Tx>(tx: Tx, work: (tx: Tx) => Promise<void>): Promise<void> => {
  let unawaited = 0
  const builders = tx as Record<string, (table: unknown) => unknown>
  for (const name of ["insert", "update", "delete"]) {
    const build = builders[name]!
    builders[name] = (table) => {
      unawaited++
      return build.call(tx, table)
    }
  }
  const session = sessionOf(tx)
  const { prepareQuery } = session
  session.prepareQuery = (query, ...rest) => {
    unawaited = Math.max(0, unawaited - (query.sql.match(/\b(insert into|update|delete from) "/g)?.length ?? 0))
    return prepareQuery.call(session, query, ...rest)
  }
  await work(tx)
  if (unawaited > 0) throw new Error("the action built an insert, update or delete that never ran; await each query")
}
