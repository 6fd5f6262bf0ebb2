/* Checks at the start that a client can record deliveries in the event store. */
import { Effect } from "effect"
import type { DatabaseClient, Isolation } from "../define/database-client.ts"
import { EventStoreUnusable } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import { databaseErrorIn } from "./database-error.ts"
import { clientFailed } from "./failure.ts"
import { findDeniedByPolicies } from "./row-security.ts"
import { findReach, ON_SQLITE } from "./session.ts"
import { ClientTransaction } from "./transaction.ts"

/** How long the start or a run waits for a connection of a client, in ms. It must stay well below the margin of a lease. */
export const CONNECTION_WAIT_MS = 10_000

export const POOL_IS_FULL = {
  problem: `got no connection within ${CONNECTION_WAIT_MS / 1000} s, because its pool is full or its database does not answer`,
  advice: "Enlarge the pool, or release the connections that the program holds.",
}

/** What is known of a client that has passed the check. */
export interface CheckedClient {
  /** The store's schema, quoted. */
  readonly schema: string
  /** Whether an action's statements are refused once its transaction has ended. */
  readonly revokesTransactions: boolean
  readonly isolation: Isolation
}

/** The rights that a run's last statements need. */
const RIGHTS = {
  blockwatcher_runs: ["select", "update", "delete"],
  blockwatcher_handled_deliveries: ["select", "insert"],
  blockwatcher_applied_matches: ["select", "insert", "update", "delete"],
  blockwatcher_events: ["select", "insert"],
  blockwatcher_action_deliveries: ["select", "insert", "update"],
}

const NEEDED = Object.entries(RIGHTS).flatMap(([table, rights]) => rights.map((right) => `('${table}', '${right}')`))

const READ_ACCESS = `
  select quote_ident(current_user) as role, quote_ident(current_schema()) as home,
    case when not has_schema_privilege(n.oid, 'usage') then 'usage on the schema' else (
      select min(needed || ' on ' || name) from (values ${NEEDED.join()}) rights (name, needed)
        join pg_class c on c.relnamespace = n.oid and c.relname = name where not has_table_privilege(c.oid, needed)
    ) end as missing
  from pg_namespace n where quote_ident(n.nspname) = $1`

interface Access {
  readonly role: string
  /** The schema of the program's own tables. */
  readonly home: string | null
  readonly missing: string | null
}

/** Tries the transactions of a client, and refuses the client unless it may write the store's tables. */
export const checkClient = (
  store: Store,
  action: string,
  client: DatabaseClient,
): Effect.Effect<CheckedClient, EventStoreUnusable> => {
  const unusable = ({ problem, ...rest }: { problem: string; advice: string; cause?: unknown }) =>
    new EventStoreUnusable({ store: store.name, reason: `the client of action "${action}" ${problem}`, ...rest })
  const failed = (cause: unknown) => clientFailed(store.name, "check a client", cause)
  const attempt = <A>(work: () => PromiseLike<A>) => Effect.tryPromise({ try: work, catch: failed })
  const { isolation } = client
  const begin = Effect.gen(function* () {
    const transaction = new ClientTransaction(client, { timeoutMs: CONNECTION_WAIT_MS, tenant: null })
    yield* Effect.addFinalizer(() => Effect.promise(() => transaction.abandon()))
    yield* attempt(() => transaction.opened)
    return transaction
  })
  const tryOut = <A>(work: (tx: unknown) => PromiseLike<A>) =>
    Effect.scoped(Effect.flatMap(begin, ({ tx }) => attempt(() => work(tx))))

  return Effect.gen(function* () {
    if (store.database === "sqlite") return yield* unusable(ON_SQLITE)
    const transaction = yield* begin
    const { tx } = transaction
    const reach = yield* findReach(store, client, tx)
    if ("problem" in reach) return yield* unusable(reach)
    const { schema } = reach
    const { role, home, missing } = (yield* attempt(() => client.query(tx, READ_ACCESS, [schema])))[0] as Access
    if (missing !== null) {
      const tables = Object.keys(RIGHTS).map((table) => `${schema}.${table}`)
      return yield* unusable({
        problem: `lacks a permission: its role ${role} has no right of ${missing}`,
        advice: `Run: grant usage on schema ${schema} to ${role}; grant select, insert, update, delete on ${tables.join(", ")} to ${role};`,
      })
    }
    const denied = yield* attempt(() => findDeniedByPolicies(client, tx, { schema, role, rights: NEEDED }))
    if (denied?.stopsEveryRun) return yield* unusable({ problem: denied.problem, advice: denied.advice })
    // Its actions may never use those tables, so this is no reason to refuse it.
    if (denied) yield* Effect.logWarning(`the client of action "${action}" ${denied.problem}. ${denied.advice}`)
    if (client.schemaTool !== undefined && home === schema) {
      yield* Effect.logWarning(
        `event store ${store.name} shares the schema ${schema} with the program, where ${client.schemaTool} drops its tables; ` +
          "limit that tool to your own tables, or give a new store ?schema=blockwatcher in its URL",
      )
    }
    yield* attempt(() => transaction.commit(async () => {}))
    const revokesTransactions =
      client.neverFallsBack === true &&
      (yield* Effect.promise(() =>
        Promise.try(() => client.query(tx, "select 1", [])).then(
          () => false,
          (error) => databaseErrorIn(error) === undefined && failed(error).failure === "refused",
        ),
      ))
    const leavingModel = client.findLeavingModel && (yield* tryOut(client.findLeavingModel))
    if (leavingModel !== undefined) {
      return yield* unusable({
        problem: `has an extension of Prisma that runs the queries of the model ${leavingModel} outside their transaction, so a rerun would repeat their writes`,
        advice:
          "Give fromPrisma the client without that extension, and let your policies of row-level security read blockwatcher.tenant.",
      })
    }
    return { schema, revokesTransactions, isolation }
  }).pipe(
    Effect.scoped,
    Effect.catchTag("StoreFailed", (cause) =>
      unusable({
        problem: `cannot run a transaction: ${cause.reason}`,
        advice: "Check the client's URL, and that its pool is open and not full.",
        cause,
      }),
    ),
    Effect.timeoutOrElse({ duration: CONNECTION_WAIT_MS, orElse: () => unusable(POOL_IS_FULL) }),
  )
}
