/*
 * Refuses the writes and locks that a run sends through the program's ORM, but past the run's transaction: through a fork,
 * a transaction of its own or the bare connection. Such a write would commit by itself, and every rerun would repeat it.
 * All statements of an ORM pass its connection's `execute`, except those of Kysely.
 */
import type { EntityManager } from "@mikro-orm/core"
import { type Loan, loanContext } from "../store/async-context.ts"
import { currentRun } from "./contexts.ts"
import type { Methods } from "./guard.ts"
import { inspectQuery, type SqlWatcher, watchKysely } from "./raw-access.ts"

const OUTSIDE =
  "a fork, a new transaction or a bare connection tried to write or lock outside the action's transaction, where every " +
  "rerun would repeat that: use orm.em itself, or the action's manager"

/** The loan of the current run, if it is one of this manager's ORM. Code that outlives a committed run belongs to none. */
export const currentLoan = ({ config }: EntityManager): Loan | undefined => {
  const loan = loanContext.getStore()
  return loan?.tx.config === config && !loan.hasCommitted ? loan : undefined
}

/** What refuses the statements in a transaction context, if the calling code belongs to a run and the context does not. */
const refuserOf = (em: EntityManager, context: unknown): Pick<Loan, "refuse"> | undefined => {
  const loan = currentLoan(em)
  if (loan !== undefined) return loan.includes(context) ? undefined : loan
  const run = currentRun()
  if (run?.em.config !== em.config) return undefined
  // During the flush, an entity's hook writes in the run's transaction.
  return run.phase === "writing" && context === run.em.getTransactionContext() ? undefined : run
}

const refusing =
  (refuser: Pick<Loan, "refuse">): SqlWatcher =>
  ({ writes, locks }) => {
    if (writes || locks) refuser.refuse(OUTSIDE)
  }

const wrapped = new WeakSet<object>()

/** Guards the runs that use the ORM of this manager from now on. */
export const refuseOtherConnections = (em: EntityManager): void => {
  const connection = em.getConnection("write") as unknown as Methods
  if (wrapped.has(connection)) return
  const execute = connection["execute"]!
  connection["execute"] = function (...args) {
    const [query, , , context] = args
    const refuser = refuserOf(em, context)
    if (refuser !== undefined) refusing(refuser)(inspectQuery(query))
    return execute.apply(this, args)
  }
  wrapped.add(connection)

  const prototype: Methods<EntityManager> = Object.getPrototypeOf(em)
  if (wrapped.has(prototype)) return
  const getKysely = prototype["getKysely"]!
  prototype["getKysely"] = function (...args) {
    const kysely: Methods = getKysely.apply(this, args)
    const refuser = refuserOf(this, this.getContext(false).getTransactionContext())
    return refuser === undefined ? kysely : watchKysely(kysely, refusing(refuser))
  }
  wrapped.add(prototype)
}
