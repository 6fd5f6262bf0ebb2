import { Effect } from "effect"
import { SCHEMA_NAME } from "../../storage/postgres/schema.ts"
import type { DatabaseClient } from "../define/database-client.ts"
import type { StoreFailed } from "../store/error.ts"
import { numbered, type Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import { clientFailed } from "./failure.ts"

/**
 * The store's statements in a transaction of the program. They name the store's schema, because the client has its own
 * search path. They must bind no arrays, which each library treats in its own way.
 *
 * @param schema the store's schema, quoted
 */
export const sessionThrough = (client: DatabaseClient, tx: unknown, schema: string): Session => {
  const all: Session["all"] = async (sql, values = []) => {
    const qualified = numbered(sql).replaceAll(/\bblockwatcher_/g, (prefix) => `${schema}.${prefix}`)
    return (await client.query(tx, qualified, values as Array<string | number | null>)) as ReadonlyArray<never>
  }
  const run: Session["run"] = async (sql, values) => (await all(`${sql} returning 1`, values)).length
  return { database: "postgres", on: undefined, ofProgram: tx ?? null, all, run }
}

/** An arbitrary advisory lock key that other programs are unlikely to use. */
const PROBE_LOCKS = 704_265_195

const lockOf = (key: string): string => `pg_try_advisory_xact_lock(${PROBE_LOCKS}, cast(${key} as integer))`

/** The store's quoted schema if a transaction can write there, or else why it cannot. */
export type Reach = { readonly schema: string } | { readonly problem: string; readonly advice: string }

/** Why no client can reach a store on SQLite. */
export const ON_SQLITE = {
  problem: "writes to PostgreSQL, but the event store is on SQLite",
  advice: "Set the option eventStore to EventStore.postgres(url), with the URL of the client's database.",
}

/**
 * Finds out whether `tx` is an open transaction in the store's database. It takes a lock that the store must then find
 * taken, because a copy of the database would have the same name and tables.
 */
export const findReach = Effect.fnUntraced(function* (
  store: Store,
  client: DatabaseClient,
  tx: unknown,
): Effect.fn.Return<Reach, StoreFailed> {
  if (store.database === "sqlite") return ON_SQLITE
  const ask = <Row>(sql: string) =>
    Effect.tryPromise({
      try: async () => (await client.query(tx, sql, []))?.[0] as Row | undefined,
      catch: (cause) => clientFailed(store.name, "check a client", cause),
    })
  // The key follows from the transaction, so that any number of emits in it take one lock.
  const own = yield* ask<{ name?: string; key: string }>(
    `select cast(current_database() as text) as name, key, ${lockOf("key")} as locked
      from cast(txid_current() % ${2 ** 31} as text) key`,
  )
  if (own?.name === undefined)
    return { problem: "returns no rows", advice: "Let its function query return an array of objects." }
  const [found] = yield* store.read("check a client", (session) =>
    session.all<{ name: string; schema: string; free: boolean }>(
      `select current_database() as name, quote_ident(${SCHEMA_NAME}) as schema, ${lockOf("?")} as free`,
      [own.key],
    ),
  )
  if (!found!.free) return { schema: found!.schema }
  const held = yield* ask(`select 1 as held from pg_locks where pid = pg_backend_pid() and classid = ${PROBE_LOCKS}`)
  if (held === undefined)
    return { problem: "runs its statements outside a transaction", advice: "Use the transaction, not the pool." }
  return {
    problem:
      own.name === found!.name
        ? `is connected to the database "${own.name}" of another server than the event store`
        : `is connected to the database "${own.name}", but the event store is in "${found!.name}"`,
    advice: "Give the client and EventStore.postgres the same database.",
  }
})
