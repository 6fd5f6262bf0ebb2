import type { JsonObject } from "../../../core/plugin/index.ts"
import { type DepositChain, type DepositRule, type Deposits, isOwn } from "../../shared/deposits.ts"
import { solanaAddress } from "./address.ts"
import { WRAPPED_SOL } from "./funds/tokens.ts"
import { Included } from "./selector.ts"

/** The balances of the payment's asset that fall in its transaction. */
const FALLS =
  "transaction.changes.filter(c, c.direction == 'out' && (has(payment.asset) ? has(c.mint) && c.mint == payment.asset : !has(c.mint)))"

/**
 * Returns the condition for a payment by others. A payment has no sender if several wallets could have made it, as when
 * two own wallets send 1 SOL each. It is then no deposit if only own balances fell. The changes of a later sync say nothing.
 */
const isDeposit = (deposits: Deposits): string => {
  const onlyOwnFell = `payment.transaction == transaction.hash && size(${FALLS}) > 0 && ${FALLS}.all(c, ${isOwn("c.owner", deposits)})`
  return `has(payment) && !(has(payment.from) ? ${isOwn("payment.from", deposits)} : ${onlyOwnFell})`
}

/** How deposits are found on Solana. Wrapped SOL is the coin, but arrives as a token. */
export const SOLANA_DEPOSITS: DepositChain = {
  tokenFormat: solanaAddress,
  includes: Included.literals,
  overlookedSenders: "the wallets that pay fees or rent for you, or that hold your wrapped SOL",
  rulesOf: (deposits) => {
    const { list, tokens, coin } = deposits
    const rule = (part: DepositRule["part"], selector: JsonObject & { readonly kind: string }): DepositRule => ({
      part,
      selector: { ...selector, direction: "in", include: ["changes", "payment"] },
      predicate: isDeposit(deposits),
    })
    const mint = [...new Set([...(coin ? WRAPPED_SOL : []), ...tokens])]
    return [
      ...(coin ? [rule("coin", { kind: "native_balance", address: { list } })] : []),
      rule("tokens", { kind: "token_balance", owner: { list }, mint }),
    ]
  },
}
