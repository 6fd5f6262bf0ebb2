/* What `server` may import of this layer. */
export type { Explanation } from "./explanation.ts"
export type { Account, Amount, BalanceChange, TransactionReport } from "./transaction.ts"
