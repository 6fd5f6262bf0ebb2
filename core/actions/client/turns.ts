/* Makes the batches of an action take turns in all processes. Two at once would deadlock on the rows that they share. */
import { crc32 } from "node:zlib"
import { Effect, Exit, Random, Scope } from "effect"
import { retryDelayMs } from "../../model/policy.ts"
import type { Action } from "../define/action.ts"
import type { Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import { type Begin, NoConnection, type RunTransaction } from "./connections.ts"
import { clientFailed } from "./failure.ts"
import { isStillOpen } from "./transaction.ts"

/** An arbitrary advisory lock key that other programs are unlikely to use. */
const TURN_LOCKS = 704_265_196

/** How long a batch waits for its turn before it is released, in ms. That is well within the margin of its lease. */
const TURN_WAIT_MS = 20_000

/**
 * The pauses between a batch's tries. It does not queue for the lock, because above `read committed` a transaction that has
 * waited conflicts with the batch before it.
 */
const PAUSES = { initialBackoffMs: 10, maxBackoffMs: 200 }

/** How long the connection of a failed run may take to answer, in ms. A statement of the action may still occupy it. */
const ANSWER_MS = 1_000

const tooLong = () => new NoConnection({ reason: "another batch of the action has not ended yet" })

/** The transaction of a batch that has its turn. */
export interface Turn extends RunTransaction {
  /** Tells whether the action has ended the transaction itself, as far as the database can be asked. */
  readonly hasEnded: Effect.Effect<boolean>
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
  // After a rollback, each further statement commits by itself. After a failed statement, only the store can tell.
  const hasEnded = (open: RunTransaction, id: string) =>
    Effect.tryPromise(() => isStillOpen(open.session)).pipe(
      Effect.timeout(ANSWER_MS),
      Effect.matchEffect({ onSuccess: (isOpen) => Effect.succeed(!isOpen), onFailure: () => hasCommitted(open, id) }),
    )

  const beginInTurn = Effect.fnUntraced(function* (tenant: string | null) {
    for (let tries = 1; ; tries++) {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const open = yield* Scope.provide(begin(tenant), scope)
      const id = yield* take(open.session)
      if (id !== undefined) return { ...open, hasEnded: hasEnded(open, id) }
      yield* Scope.close(scope, Exit.void)
      yield* Effect.sleep(retryDelayMs(PAUSES, tries, yield* Random.next, null))
    }
  })
  return (tenant) => Effect.timeoutOrElse(beginInTurn(tenant), { duration: TURN_WAIT_MS, orElse: tooLong })
}
