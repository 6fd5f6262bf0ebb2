import { AsyncLocalStorage } from "node:async_hooks"
import { COMMITTED, type DatabaseClient } from "../define/database-client.ts"
import type { Session } from "../store/session.ts"

/** A setting that is `on` only within the transaction of a run. */
const IN_RUN = "blockwatcher.in_run"

/** The condition that a statement is still within the transaction of its run. */
export const IS_OPEN = `current_setting('${IN_RUN}', true) = 'on'`

export const isStillOpen = async (session: Session): Promise<boolean> =>
  (await session.all(`select 1 as open where ${IS_OPEN}`)).length > 0

/** How much later than the runner the database gives a run up, in ms. It does so only if the process is frozen or cut off. */
const GRACE_MS = 2_000

/** How a transaction begins. */
export interface TransactionSettings {
  readonly timeoutMs: number
  /** The tenant, for the program's policies of row-level security. Null stands for all tenants. */
  readonly tenant: string | null
}

/** A text as an expression of SQL. Statements that are sent together have no parameters, and no library misreads hex. */
const textOf = (text: string): string => `convert_from(decode('${Buffer.from(text).toString("hex")}', 'hex'), 'utf8')`

const settingsFor = ({ timeoutMs, tenant }: TransactionSettings): string =>
  `select concat(set_config('${IN_RUN}', 'on', true), set_config('statement_timeout', '${timeoutMs}', true),
    set_config('idle_in_transaction_session_timeout', '${timeoutMs + GRACE_MS}', true),
    set_config('blockwatcher.tenant', ${textOf(tenant ?? "")}, true),
    set_config('blockwatcher.all_tenants', '${tenant === null ? "on" : ""}', true),
    case current_setting('synchronous_commit') when 'off' then set_config('synchronous_commit', 'on', true) end)`

/** Makes a client roll its transaction back. */
class Abandoned extends Error {}

const ignore = () => {}

/** What the runner has decided: to commit after these last statements, or with null to roll back. */
type Decision = (() => Promise<void>) | null

/** A transaction of the program's client, which the runner holds open for one run. */
export class ClientTransaction {
  readonly #client: DatabaseClient
  readonly #opened = Promise.withResolvers<void>()
  readonly #decision = Promise.withResolvers<Decision>()
  #tx: unknown
  #inCallback: ReturnType<typeof AsyncLocalStorage.snapshot> | undefined
  #isCommitting = false
  /** The promise of the action's function while it is pending. It can outlast the run. */
  #working: Promise<unknown> | undefined
  /** Settles when the client has committed or rolled back. */
  readonly ended: Promise<unknown>

  /** Begins the transaction, as soon as the client has a connection. */
  constructor(client: DatabaseClient, settings: TransactionSettings) {
    this.#client = client
    let failure: unknown
    const firstStatements = [`set transaction isolation level ${client.isolation}`, settingsFor(settings)]
    const work = (tx: unknown) => this.#hold(tx, firstStatements).catch((error) => Promise.reject((failure = error)))
    work.takeFirstStatements = () => firstStatements.splice(0)
    // A client may swallow the error of `work`, or report instead that its rollback failed.
    this.ended = Promise.try(() => client.transaction(work)).finally(() => failure && Promise.reject(failure))
    const tooEarly = () => this.#opened.reject(new Error("its function transaction must return a promise of its end"))
    this.ended.then(() => this.#isCommitting || tooEarly(), this.#opened.reject)
    this.opened.catch(ignore)
  }

  /** Resolves when `tx` can be used. */
  get opened(): Promise<void> {
    return this.#opened.promise
  }

  get tx(): unknown {
    return this.#tx
  }

  /** Calls a function in the async context of the library's callback, where the program's services look for their transaction. */
  within<A>(work: () => A): A {
    return this.#inCallback!(work)
  }

  async #hold(tx: unknown, firstStatements: ReadonlyArray<string>): Promise<void> {
    // A second transaction would record the delivery as handled without the action's writes.
    if (this.#tx !== undefined)
      throw new Error("the client must not repeat a transaction, because the runner does that")
    this.#tx = tx ?? null
    this.#inCallback = AsyncLocalStorage.snapshot()
    for (const sql of firstStatements) await this.#client.query(tx, sql, [])
    this.#opened.resolve()
    const lastStatements = await this.#decision.promise
    if (lastStatements !== null) return lastStatements()
    if (this.#working !== undefined) {
      // The first frees all locks, also those from before a savepoint. After the second, every statement fails.
      for (const sql of ["rollback and chain", "select 1 / 0 as the_run_was_abandoned"])
        await Promise.try(() => this.#client.query(tx, sql, [])).catch(ignore)
      await this.#working
    }
    throw new Abandoned()
  }

  /**
   * Keeps the connection until the action's promise settles, even after a rollback. The action could otherwise write on a
   * connection that is back in the pool.
   */
  keepFor(result: Promise<unknown>): void {
    this.#working = Promise.allSettled([result]).then(() => (this.#working = undefined))
  }

  /** Runs the last statements, and commits. Returns whether the client has seen PostgreSQL confirm that. */
  async commit(lastStatements: () => Promise<void>): Promise<boolean> {
    this.#isCommitting = true
    this.#decision.resolve(lastStatements)
    return (await this.ended) === COMMITTED
  }

  /** Rolls back, unless the commit has begun. Resolves when the action no longer keeps the connection. */
  async abandon(): Promise<void> {
    this.#decision.resolve(null)
    await this.#working
  }
}
