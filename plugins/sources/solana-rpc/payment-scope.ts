/* Tells the runtime which payments a selector accepts, so that it can warn of a change that puts them at risk. */
import type { PaymentScope } from "../../../core/plugin/index.ts"
import { assetsOf, NO_TOKENS, paymentFilter } from "../../shared/payment-scope.ts"
import { chainOf, type Config, GENESIS_HASHES } from "./config.ts"
import { WRAPPED_SOL } from "./funds/tokens.ts"
import type { ChangeSelector, Selector } from "./selector.ts"

const acceptedBy = (selector: ChangeSelector): Pick<PaymentScope, "filters" | "assets"> => {
  if (selector.kind === "native_balance")
    return { filters: [NO_TOKENS, paymentFilter("to", ["address"], selector.address)], assets: [null] }
  const owners = paymentFilter("to", ["owner"], selector.owner)
  const accounts = paymentFilter("account", ["account"], selector.account)
  // A token account holds one mint, so naming the accounts also names the tokens.
  if (selector.mint === undefined && selector.account !== undefined)
    return { filters: [owners, accounts], assets: assetsOf(accounts, (account) => `the token of ${account}`) }
  const mints = paymentFilter("asset", ["mint"], selector.mint)
  const assets = assetsOf(mints, (mint) => (WRAPPED_SOL.has(mint) ? null : mint))
  return { filters: [mints, owners, accounts], assets }
}

export const paymentScopeOf = (selector: Selector, { chain }: Config): PaymentScope | undefined => {
  if (selector.kind === "funds") return undefined
  const isPublicChain = chain !== undefined && GENESIS_HASHES.has(chainOf(chain))
  return { ...acceptedBy(selector), isPublicChain, readsOnlyFinalized: true }
}
