import type { JsonObject } from "../../../../core/plugin/index.ts"
import { type DepositChain, type DepositRule, isOwn } from "../../../shared/deposits.ts"
import { evmAddress } from "../../../shared/evm-address.ts"

export const TOKEN_TRANSFER = "event Transfer(address indexed from, address indexed to, uint256 value)"

export const DEPOSIT_INCLUDES = ["transaction", "gas", "token", "payment"] as const

/** How deposits are found on an EVM chain. The coin is read from call traces, so that what contracts pay counts too. */
export const EVM_DEPOSITS: DepositChain = {
  tokenFormat: evmAddress,
  includes: DEPOSIT_INCLUDES,
  overlookedSenders:
    "the chain's wrapped coin, such as WETH, which pays an address that unwraps, and the ERC-4337 EntryPoint, which returns prepaid gas",
  rulesOf: (deposits) => {
    const { list, tokens, coin } = deposits
    const rule = (part: DepositRule["part"], selector: JsonObject & { readonly kind: string }): DepositRule => ({
      part,
      selector: { ...selector, include: ["payment"] },
      predicate: `has(payment) && !(has(payment.from) && ${isOwn("payment.from", deposits)})`,
    })
    const ofCoin = rule("coin", { kind: "native_transfer", depth: "any", to: { list } })
    const ofTokens = rule("tokens", { kind: "event", address: tokens, event: TOKEN_TRANSFER, args: { to: { list } } })
    return [...(coin ? [ofCoin] : []), ...(tokens.length > 0 ? [ofTokens] : [])]
  },
}
