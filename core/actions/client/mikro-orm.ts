/* Runs an action in a transaction of MikroORM, which the program's managers find in MikroORM's own async context. */
import type { EntityManager, IsolationLevel, TransactionEventArgs } from "@mikro-orm/core"
import { watchPoolOf } from "../../storage/postgres/broken-clients.ts"
import { type DatabaseClient, type Isolation, ISOLATION_LEVELS } from "../define/database-client.ts"
import { StagingRefused } from "../error.ts"
import type { Loan } from "../store/async-context.ts"
import type { Doubts, NewEvent } from "../store/outbox.ts"
import type { Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import { RUN_HAS_ENDED } from "./revocable.ts"

/** The `tx` of the run to which each transaction context belongs. Every savepoint has a context of its own. */
const owners = new WeakMap<object, EntityManager>()

/** The `tx` of the run in whose transaction a manager writes now, if any. */
export const joinedTransaction = (em: unknown): EntityManager | undefined =>
  owners.get((em as Partial<EntityManager> | undefined)?.getTransactionContext?.() as object)

/** What a service needs to emit an event as a part of a run. */
export interface JoinedRun {
  readonly store: Store
  readonly session: Session
  readonly cause: Pick<NewEvent, "tenant" | "depth">
  /** Set if the run's events may repeat earlier ones. */
  readonly doubts: Doubts | undefined
}

const runs = new WeakMap<object, JoinedRun>()

/** Notes which run a transaction serves, if it is one of MikroORM. */
export const noteRun = (tx: unknown, run: JoinedRun): void => {
  const owner = joinedTransaction(tx)
  if (owner !== undefined) runs.set(owner, run)
}

/** The run in whose transaction a manager writes now, if any. */
export const joinedRun = (em: unknown): JoinedRun | undefined => runs.get(joinedTransaction(em)!)

/** The lists of values of the runtime's own statements, which tell them apart from those of an action. */
const ownValues = new WeakSet<object>()

/** Whether `em.execute` was called with these values by the runtime, and not by the program. */
export const isOwnStatement = (values: unknown): boolean => ownValues.has(values as object)

/** Runs a statement of the runtime. MikroORM's placeholder is `?`. */
export const queryThroughManager: DatabaseClient["query"] = (em, sql, values) => {
  const inOrder = Array.from(sql.matchAll(/\$(\d+)/g), ([, number]) => values[Number(number) - 1])
  ownValues.add(inOrder)
  return em.execute(sql.replaceAll(/\$\d+/g, "?"), inOrder)
}

const loans = new WeakMap<object, Loan>()

/** The loan of a run's `tx`, if that is a manager of MikroORM. */
export const loanOf = (tx: unknown): Loan | undefined => loans.get(tx as object)

const refuseStep = (loan: Loan, name: string): never =>
  loan.refuse(
    `em.${name} would leave the transaction of the action, which commits when it succeeds: use em.transactional`,
  )

/** Refuses a nested transaction that asks for a stricter level than the run has, because a savepoint ignores its level. */
const requireLevel = async (loan: Loan, em: EntityManager, wanted: string): Promise<void> => {
  const rows = await queryThroughManager(em, "select current_setting('transaction_isolation') as level", [])
  const { level } = rows[0] as { readonly level: Isolation }
  if (ISOLATION_LEVELS.indexOf(wanted as Isolation) <= ISOLATION_LEVELS.indexOf(level)) return
  loan.refuse(
    `em.transactional asks for ${wanted}, but the action's transaction is ${level}; give fromMikroOrm { isolation: "${wanted}" }`,
  )
}

const checkingLevels = new WeakSet<EntityManager>()

/** Makes a manager check the level of each transaction that it nests in that of a run. */
const checkLevels = (em: EntityManager): void => {
  if (checkingLevels.has(em)) return
  checkingLevels.add(em)
  const own = Object.hasOwn(em, "transactional") ? em.transactional : undefined
  em.transactional = async (work, options) => {
    const loan = loanOf(joinedTransaction(em))
    const isNested = loan !== undefined && String(options?.propagation) !== "requires_new"
    if (isNested && options?.isolationLevel !== undefined) await requireLevel(loan, em, options.isolationLevel)
    return (own ?? Object.getPrototypeOf(em).transactional).call(em, work, options)
  }
}

/** The first refusal of each run, by its `tx`. */
const refusals = new WeakMap<EntityManager, StagingRefused>()

/**
 * Lends a transaction to a run, which cannot end it. After its end, it refuses every statement. MikroORM itself would still
 * send those of a savepoint, and those that are made during the rollback, and each would commit by itself.
 */
const lendManager = (tx: EntityManager): Loan => {
  const loan: Loan = {
    tx,
    includes: (context) => owners.get(context as object) === tx,
    refuse: (reason) => {
      throw refusals.getOrInsertComputed(tx, () => new StagingRefused({ reason }))
    },
    hasCommitted: false,
  }
  let isLent = true
  const outermost = tx.getTransactionContext()
  const endLoan = ({ transaction }: TransactionEventArgs) => void (isLent &&= transaction !== outermost)
  const fence = (context: any): object => {
    const fenced = new Proxy(context, {
      get: (_, name) => {
        if (typeof context[name] !== "function") return context[name]
        return (...args: Array<unknown>) => {
          if (!isLent) throw new Error(RUN_HAS_ENDED)
          if (name === "commit" || name === "rollback") refuseStep(loan, name)
          const result = context[name](...args)
          if (name === "savepoint") return { execute: () => result.execute().then(fence) }
          // `em.getKysely` hands out a copy with plugins.
          return name === "withPlugin" ? fence(result) : result
        }
      },
    })
    owners.set(fenced, tx)
    return fenced
  }
  tx.setTransactionContext(fence(outermost))
  checkLevels(tx)
  tx.getEventManager().registerSubscriber({
    beforeTransactionStart: ({ em, transaction }) => {
      if (transaction === undefined && joinedTransaction(em) !== undefined) refuseStep(loan, "begin")
      checkLevels(em)
    },
    // The program's subscribers may still write before the commit.
    afterTransactionCommit: endLoan,
    beforeTransactionRollback: endLoan,
  })
  return loan
}

/** Writes what a run has left to its manager, unless one of its calls was refused. */
export const flushRun = async (tx: EntityManager): Promise<void> => {
  await tx.flush()
  if (refusals.has(tx)) throw refusals.get(tx)
}

/** Runs `work` in a new transaction of the program's ORM. */
export const inManagersTransaction = async (
  em: EntityManager,
  isolation: Isolation,
  work: (tx: EntityManager) => Promise<void>,
): Promise<void> => {
  await watchPoolOf(em)
  checkLevels(em)
  // The level must be set before a subscriber of the program makes the first query.
  const options = { isolationLevel: isolation as IsolationLevel }
  const loan = await em.fork({ disableContextResolution: true }).transactional(async (tx) => {
    const lent = lendManager(tx)
    loans.set(tx, lent)
    await work(tx)
    return lent
  }, options)
  loan.hasCommitted = true
}
