import { type Payment, paymentOf } from "../../shared/payment.ts"
import type { Chain } from "./chains.ts"

export interface PaidOutput {
  readonly to: string | null
  readonly value: bigint
  readonly output: { readonly index: number }
  readonly transaction: { readonly hash: string }
}

/**
 * Returns a chain's CAIP-2 id, which holds the start of its first block's hash. The chains that have split from Bitcoin
 * share that block, but `identify` refuses their nodes. All signets share one id, and so do all regtest chains of a
 * currency.
 */
export const chainIdOf = ({ genesis }: Chain): string => `bip122:${genesis.slice(0, 32)}`

/** Returns the payment that an output makes, or null if it has no value or its script has no address. */
export const paymentIn = (chain: Chain, { to, value, output, transaction }: PaidOutput): Payment | null => {
  if (to === null) return null
  const paid = { chain: chainIdOf(chain), asset: null, from: null, to, amount: value, transaction: transaction.hash }
  return paymentOf(paid, output.index)
}
