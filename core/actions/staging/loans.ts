/* Guards a run whose client is `fromMikroOrm`, so that its services write exactly, and only in the run's transaction. */
import { type EntityManager, Utils } from "@mikro-orm/core"
import type { Action } from "../define/action.ts"
import { type Loan, loanContext } from "../store/async-context.ts"
import { metaOf } from "./changes.ts"
import type { Methods } from "./guard.ts"
import { currentLoan, refuseOtherConnections } from "./other-connections.ts"
import { findAmountColumns, findRoundedChange, findRoundedValues, hasAmountColumns } from "./rounding.ts"

/** The methods that write values without a flush, with the position of those among their arguments. */
const NATIVE_WRITES = { insert: 1, insertMany: 1, upsert: 1, upsertMany: 1, nativeUpdate: 2 }

const wrapMethods = (prototype: Methods<EntityManager>): void => {
  const fork = prototype["fork"]!
  prototype["fork"] = function (options) {
    // `@CreateRequestContext` asks for a fork that stands for the current manager. A real one would leave the transaction.
    const loan = options?.useContext === true ? currentLoan(this) : undefined
    const current = loan === undefined ? undefined : this.getContext(false)
    return loan?.includes(current!.getTransactionContext()) ? current : fork.call(this, options)
  }
  for (const [name, position] of Object.entries(NATIVE_WRITES)) {
    const write = prototype[name]!
    prototype[name] = function (...args) {
      const loan = hasAmountColumns(this) ? currentLoan(this) : undefined
      if (loan === undefined) return write.apply(this, args)
      // Entities may be given without their type.
      for (const row of [args[position] ?? args[0]].flat()) {
        const meta = Utils.isEntity(row) ? metaOf(row) : this.getMetadata().find(args[0])
        const reason = meta && findRoundedValues(this, meta, row)
        if (reason !== undefined) loan.refuse(reason)
      }
      return write.apply(this, args)
    }
  }
}

const wrapped = new WeakSet<object>()

/** Prepares the ORMs of the actions whose client is `fromMikroOrm`. */
export const prepareLoans = async (actions: ReadonlyArray<Action>): Promise<void> => {
  for (const em of new Set(actions.flatMap(({ client }) => (client?.manager as EntityManager | undefined) ?? []))) {
    const prototype: Methods<EntityManager> = Object.getPrototypeOf(em)
    if (!wrapped.has(prototype)) wrapMethods(prototype)
    wrapped.add(prototype)
    refuseOtherConnections(em)
    await findAmountColumns(em)
  }
}

/** Runs the code of a run under the guards. */
export const withinLoan = <A>(loan: Loan, work: () => A): A => {
  if (hasAmountColumns(loan.tx)) {
    loan.tx.getEventManager().registerSubscriber({
      onFlush: ({ em }) => {
        const reason = findRoundedChange(em)
        if (reason !== undefined) loan.refuse(reason)
      },
    })
  }
  return loanContext.run(loan, work)
}
