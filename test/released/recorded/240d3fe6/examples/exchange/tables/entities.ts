import { defineEntity, p } from "@mikro-orm/core"
import { Amount } from "./amount.ts"

/**
 * The exchange's tables. Rows that actions change have a version for optimistic locking: after a conflict, the action
 * runs again on the current data.
 */

/** A customer's account. */
export const Account = defineEntity({
  name: "Account",
  tableName: "exchange_accounts",
  properties: {
    customer: p.text().primary(),
    balance: p.type(Amount),
    version: p.integer().version(),
  },
})

/** A deposit's state, keyed by its match id, which stays the same if the match is retracted and returns. */
export const Deposit = defineEntity({
  name: "Deposit",
  tableName: "exchange_deposits",
  properties: {
    matchId: p.text().primary(),
    customer: p.text(),
    amount: p.type(Amount),
    /** Whether it is currently part of the balance. */
    credited: p.boolean(),
    /** The life of the match that it was last credited in. */
    life: p.integer(),
    version: p.integer().version(),
  },
})

/** An account movement. Only the bank's numbers are filled in later; a reversal is a separate entry. */
export const Entry = defineEntity({
  name: "Entry",
  tableName: "exchange_entries",
  properties: {
    id: p.text().primary(),
    customer: p.text(),
    /** Negative for a reversal. */
    amount: p.type(Amount),
    /** The bank's number for it, once it is booked there. */
    receipt: p.integer().nullable(),
    /** The number of the confirmation letter. */
    letter: p.integer().nullable(),
    version: p.integer().version(),
  },
})
