/*
 * Notices when batching changes what an action with a client reads. A statement in `tx` sees the earlier events of its
 * batch, so there are only two ways to miss them: to read through `em`, which is outside the transaction, and to use the
 * `tx` of MikroORM, which holds changes back until a flush.
 */
import { Effect } from "effect"
import type { RunTransaction } from "../client/connections.ts"
import { joinedTransaction } from "../client/mikro-orm.ts"
import type { Session } from "../store/session.ts"
import { ANY_TABLE, type BatchReads, StaleBatch } from "./batch-reads.ts"
import { watchManagerReads } from "./transaction-reads.ts"

/** PostgreSQL locks a table in this mode for each insert, update and delete, until the transaction ends. */
const WRITTEN_TABLES = `select cast(c.relname as text) as name from pg_locks l join pg_class c on c.oid = l.relation
  where l.pid = pg_backend_pid() and l.mode = 'RowExclusiveLock' and c.relkind in ('r', 'p')`

/** Fails if the transaction has written a table that the run has read outside it. */
const checkOutsideReads = Effect.fnUntraced(function* (session: Session, { tablesRead }: BatchReads) {
  if (tablesRead.size === 0) return
  // If this fails, the transaction is aborted or lost, which its commit finds out and reports.
  const written = yield* Effect.promise(() => session.all<{ readonly name: string }>(WRITTEN_TABLES).catch(() => []))
  const missed = written.find(({ name }) => tablesRead.has(name) || tablesRead.has(ANY_TABLE))
  if (missed !== undefined)
    return yield* Effect.fail(
      new StaleBatch(`it reads through em or a fork, which cannot see what tx writes to ${missed.name}`),
    )
})

/**
 * Makes the run of a batch fail with `StaleBatch` if its reads may have missed its own writes.
 *
 * @param outside watches the reads that are outside the transaction
 */
export const watchClientReads = <E, R>(
  { transaction, session }: RunTransaction,
  outside: BatchReads,
  run: Effect.Effect<unknown, E, R>,
): Effect.Effect<void, E | StaleBatch, R> => {
  const manager = joinedTransaction(transaction.tx)
  const watched = manager === undefined ? run : watchManagerReads(manager, outside).failIfStale(run)
  return Effect.andThen(watched, checkOutsideReads(session, outside))
}
