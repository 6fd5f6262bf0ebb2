import { type Payment, paymentOf } from "../../shared/payment.ts"
import type { Change } from "./block.ts"
import { GENESIS_HASHES } from "./config.ts"
import { WRAPPED_SOL } from "./funds/tokens.ts"
import { ownerOf, receivedIn, senderOf } from "./gains.ts"

/** Returns the CAIP-2 id for a value of the config key `chain`. It holds the start of the cluster's genesis hash. */
export const chainIdOf = (chain: string): string => `solana:${(GENESIS_HASHES.get(chain) ?? chain).slice(0, 32)}`

/** Returns the `asset` of a payment in a token. Wrapped SOL is the coin. */
export const assetOfMint = (mint: string): string | null => (WRAPPED_SOL.has(mint) ? null : mint)

/**
 * Returns what other wallets have paid in a change, or null if they have paid nothing.
 *
 * Plain SOL in an account of wrapped SOL can be seen twice: as a rise of that address, whose owner the payer's
 * transaction does not show, and as the owner's credit at the next sync. So a credit takes the id of the first.
 *
 * @param chain the value of the config key `chain` for the cluster
 */
export const paymentIn = (chain: string, change: Change): Payment | null => {
  const paid = {
    chain: chainIdOf(chain),
    asset: change.kind === "native_balance" ? null : assetOfMint(change.mint),
    from: senderOf(change),
    to: ownerOf(change),
    amount: receivedIn(change),
    transaction: change.transaction.signature,
  }
  if (change.kind === "native_balance" || change.paid === undefined) return paymentOf(paid, change.index)
  const { signature, keys } = change.paid.transaction
  const toAccount = paymentOf({ ...paid, to: change.account, transaction: signature }, keys.indexOf(change.account))
  return toAccount && { ...toAccount, to: change.owner }
}
