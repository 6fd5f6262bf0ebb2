/* Tells the runtime which payments a selector accepts, so that it can warn of a change that puts them at risk. */
import type { PaymentFilter, PaymentScope } from "../../../../core/plugin/index.ts"
import { assetsOf, NO_TOKENS, paymentFilter } from "../../../shared/payment-scope.ts"
import { knownChain, LOCAL_CHAINS } from "../chains/table.ts"
import type { Config } from "../config.ts"
import { canPay, logsCoin, SAFE_RECEIVED_TOPIC } from "../wire/payments.ts"
import { TRANSFER_TOPIC } from "../wire/token-transfer.ts"
import type { EventSelector } from "./event.ts"
import { isFactory } from "./factory.ts"
import type { WatchedEvent } from "./log-event.ts"
import { readSelector, type Selector } from "./selector.ts"

type Accepted = Pick<PaymentScope, "filters" | "assets">

/** The filters of an event's sender and receiver, which are its indexed arguments, whatever their names. */
const partiesOf = ({ args = {} }: EventSelector, event: WatchedEvent | undefined): ReadonlyArray<PaymentFilter> => {
  const names = event?.parameters.filter(({ indexed }) => indexed).map(({ name }) => name) ?? []
  return names.map((name, i) => paymentFilter(i === 0 ? "from" : "to", ["args", name], args[name]))
}

/** The asset that a contract's transfers pay. It is null if the chain logs its coin there. */
const assetOf = (token: string): string | null => (logsCoin(token.toLowerCase()) ? null : token.toLowerCase())

const acceptedByEvents = (selector: EventSelector, events: ReadonlyArray<WatchedEvent>): Accepted | undefined => {
  const paying = events.filter(({ topic0, topics }) => topic0 === null || canPay(topic0, topics))
  if (paying.length === 0) return undefined
  const { address } = selector
  if (paying.every(({ topic0 }) => topic0 === SAFE_RECEIVED_TOPIC)) {
    const safes = isFactory(address) ? [] : [paymentFilter("to", ["address"], address)]
    return { filters: [NO_TOKENS, ...safes, ...partiesOf(selector, paying[0])], assets: [null] }
  }
  const transfer = paying.find(({ topic0 }) => topic0 === TRANSFER_TOPIC)
  const parties = partiesOf(selector, transfer)
  if (isFactory(address)) return { filters: parties, assets: "several" }
  const tokens = paymentFilter("asset", ["address"], address)
  return { filters: [tokens, ...parties], assets: assetsOf(tokens, assetOf) }
}

const acceptedBy = (selector: Selector): Accepted | undefined => {
  if (selector.kind === "native_transfer") {
    const parties = [paymentFilter("from", ["from"], selector.from), paymentFilter("to", ["to"], selector.to)]
    return { filters: [NO_TOKENS, ...parties], assets: [null] }
  }
  const parsed = readSelector(selector)
  if (selector.kind !== "event" || "problems" in parsed || parsed.kind !== "event") return undefined
  return acceptedByEvents(selector, parsed.events)
}

/** Twelve blocks are minutes on Ethereum, but 2.4 seconds on Base, so no number of blocks is safe on every chain. */
const needsLedgerWait = ({ chain_id, confirmations }: Config): boolean =>
  typeof confirmations === "number" && !LOCAL_CHAINS.has(chain_id) && !(chain_id === 1 && confirmations >= 12)

export const paymentScopeOf = (selector: Selector, config: Config): PaymentScope | undefined => {
  const { chain_id, head_first } = config
  const accepted = acceptedBy(selector)
  const isPublicChain = knownChain(chain_id) !== undefined && !LOCAL_CHAINS.has(chain_id)
  const skippedBy = head_first === true ? "head_first" : undefined
  return (
    accepted && {
      ...accepted,
      isPublicChain,
      readsOnlyFinalized: false,
      needsLedgerWait: needsLedgerWait(config),
      skippedBy,
    }
  )
}
