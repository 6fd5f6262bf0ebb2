/* Shares the connections of the program's clients among the runs of actions. */
import { Effect, Exit, Schema, Scope, Semaphore } from "effect"
import { makeTrouble } from "../../plugin/trouble.ts"
import type { Action } from "../define/action.ts"
import type { DatabaseClient } from "../define/database-client.ts"
import type { EventStoreUnusable } from "../store/error.ts"
import type { Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import { checkClient, type CheckedClient, CONNECTION_WAIT_MS, POOL_IS_FULL } from "./check.ts"
import { clientFailed } from "./failure.ts"
import { sessionThrough } from "./session.ts"
import { keepStartContext } from "./start-context.ts"
import { ClientTransaction } from "./transaction.ts"

/** The size of a pool of pg, postgres.js or Effect, unless the program sets another. */
const USUAL_POOL_SIZE = 10

/** A run could not begin. That is no failed attempt. */
export class NoConnection extends Schema.TaggedError<NoConnection>()("NoConnection", { reason: Schema.String }) {}

/** The open transaction of a run. */
export interface RunTransaction extends CheckedClient {
  readonly transaction: ClientTransaction
  readonly session: Session
}

/** Begins a run's transaction, which rolls back when the scope closes unless it has committed. */
export type Begin = (tenant: string | null) => Effect.Effect<RunTransaction, NoConnection, Scope.Scope>

const makeBegin = Effect.fnUntraced(function* (
  store: Store,
  { name, timeoutMs }: Action,
  client: DatabaseClient,
  checked: CheckedClient,
  limits: ReadonlyArray<Semaphore.Semaphore>,
): Effect.fn.Return<Begin, never, Scope.Scope> {
  const setTrouble = yield* makeTrouble({ action: name })
  let isTroubled = false
  const report = ({ reason }: NoConnection) => {
    setTrouble("action_lacks_connection", reason)
    const log = isTroubled ? Effect.void : Effect.logWarning(`the deliveries to action ${name} wait: ${reason}`)
    isTroubled = true
    return log
  }
  const failed = (cause: unknown) => {
    const { reason } = clientFailed(store.name, "begin a transaction", cause)
    return new NoConnection({ reason: `its client got no connection from its pool: ${reason}` })
  }
  const inStartContext = keepStartContext()
  const detached: DatabaseClient = {
    isolation: client.isolation,
    transaction: (work) => inStartContext(() => client.transaction(work)),
    query: (tx, sql, values) => client.query(tx, sql, values),
  }

  return (tenant) =>
    Effect.suspend(() => {
      // The permits outlive the run if the action keeps its connection.
      const permits = Scope.makeUnsafe()
      let transaction: ClientTransaction | undefined
      const giveBack = async () => {
        await transaction?.abandon()
        Effect.runFork(Scope.close(permits, Exit.void))
      }
      const open = Effect.gen(function* () {
        yield* Effect.addFinalizer(() => Effect.sync(giveBack))
        for (const limit of limits) yield* Scope.provide(limit.takeScoped(1), permits)
        const begun = (transaction = new ClientTransaction(detached, { timeoutMs, tenant }))
        yield* Effect.tryPromise({ try: () => begun.opened, catch: failed })
        isTroubled = false
        setTrouble(null)
        return { ...checked, transaction: begun, session: sessionThrough(client, begun.tx, checked.schema) }
      })
      const tooLong = () =>
        new NoConnection({
          reason:
            transaction === undefined
              ? "other runs hold or await the half of the client's pool that actions may use"
              : `its client ${POOL_IS_FULL.problem}`,
        })
      return Effect.tapError(Effect.timeoutOrElse(open, { duration: CONNECTION_WAIT_MS, orElse: tooLong }), report)
    })
})

/**
 * Checks the clients of actions, and returns how each such action begins a transaction. Several clients may share a pool,
 * so all runs together take half of the smallest. With a pool of 10, that is five runs, of which one action gets four if
 * there are others, so that it cannot hold them up.
 */
export const openClients = Effect.fnUntraced(function* (
  store: Store,
  actions: Iterable<Action>,
): Effect.fn.Return<ReadonlyMap<string, Begin>, EventStoreUnusable, Scope.Scope> {
  const users = [...actions].flatMap((action) => (action.client ? [{ action, client: action.client }] : []))
  const poolSize = Math.min(...users.map(({ client }) => client.poolSize ?? USUAL_POOL_SIZE))
  const share = Math.max(1, Math.floor(poolSize / 2))
  const ofAll = Semaphore.makeUnsafe(share)
  const checked = new Map<DatabaseClient, CheckedClient>()
  const begins = new Map<string, Begin>()
  for (const { action, client } of users) {
    if (!checked.has(client)) checked.set(client, yield* checkClient(store, action.name, client))
    const limits = users.length === 1 ? [ofAll] : [Semaphore.makeUnsafe(Math.max(1, share - 1)), ofAll]
    begins.set(action.name, yield* makeBegin(store, action, client, checked.get(client)!, limits))
  }
  return begins
})
