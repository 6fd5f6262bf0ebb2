/* Makes the batches of an action take turns in all processes. Two at once would deadlock on the rows that they share. */
import { crc32 } from "node:zlib"
import { Effect, Exit, Scope } from "effect"
import type { Action } from "../define/action.ts"
import type { Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import { type Begin, NoConnection, type RunTransaction } from "./connections.ts"
import { clientFailed } from "./failure.ts"

/** An arbitrary advisory lock key that other programs are unlikely to use. */
const TURN_LOCKS = 704_265_196

/** How long a batch waits for its turn before it is released, in ms. That is well within the margin of its lease. */
const TURN_WAIT_MS = 20_000

const tooLong = () => new NoConnection({ reason: "another batch of the action has not ended yet" })

/** The transaction of a batch that has its turn. */
export interface Turn extends RunTransaction {
  /** Abandons the transaction, and tells whether it had committed before, as far as the database can be asked. */
  readonly hasCommitted: Effect.Effect<boolean>
}

/**
 * Makes the function that begins a transaction in which an action has its turn. Each of its names has a lock, so that it
 * also takes turns with a release from before a rename.
 */
export const makeBeginInTurn = (
  { name, formerly = [] }: Action,
  begin: Begin,
  store: Store,
): ((tenant: string | null) => Effect.Effect<Turn, NoConnection, Scope.Scope>) => {
  const locks = [name, ...formerly].toSorted().map((one) => `(${TURN_LOCKS}, cast(${crc32(one) >>> 1} as integer))`)
  const takeSql = `select cast(txid_current() as text) as id
    where ${locks.map((lock) => `pg_try_advisory_xact_lock${lock}`).join(" and ")}`
  // The wait is short, because nothing can interrupt it.
  const waitSql = `select concat(${locks.map((lock) => `pg_advisory_xact_lock${lock}`).join(", ")}) as waited
    from set_config('lock_timeout', '1s', true)`

  const take = (session: Session) =>
    Effect.tryPromise({
      try: async () => (await session.all<{ readonly id: string }>(takeSql))[0]?.id,
      catch: (cause) => new NoConnection({ reason: clientFailed(store.name, "begin a batch", cause).reason }),
    })
  const hasCommitted = ({ transaction }: RunTransaction, id: string) =>
    store
      .read("check a transaction", (session) => {
        // The store may need the same connection.
        void transaction.abandon()
        return session.all("select 1 as committed where txid_status(cast(? as bigint)) = 'committed'", [id])
      })
      .pipe(Effect.match({ onSuccess: (rows) => rows.length > 0, onFailure: () => false }))

  const beginInTurn = Effect.fnUntraced(function* (tenant: string | null) {
    while (true) {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const open = yield* Scope.provide(begin(tenant), scope)
      const id = yield* take(open.session)
      if (id !== undefined) return { ...open, hasCommitted: hasCommitted(open, id) }
      // A transaction that has waited begins again. Above `read committed`, it would conflict with the batch before it.
      yield* Effect.ignore(Effect.tryPromise(() => open.session.all(waitSql)))
      yield* Scope.close(scope, Exit.void)
    }
  })
  return (tenant) => Effect.timeoutOrElse(beginInTurn(tenant), { duration: TURN_WAIT_MS, orElse: tooLong })
}
