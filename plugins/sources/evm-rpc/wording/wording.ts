import {
  formatAmount,
  formatCount,
  type WordedEvent,
  type WordedField,
  type Wording,
} from "../../../../core/plugin/index.ts"
import { addressValue, fewParts, isQuantity } from "../../../shared/worded-values.ts"
import type { Selector } from "../selectors/selector.ts"
import { logsCoin } from "../wire/coin-logs.ts"
import { coinValue, type Context, contextOf } from "./context.ts"
import { isAuxiliary, isControl, withControl } from "./control.ts"
import { logValues, wordCall, wordLog } from "./decoded.ts"
import type { Block, Event, WaitingEvent } from "./event.ts"
import { wordPayment } from "./payments.ts"
import { readValues, unitOf, wordSample } from "./reads.ts"
import { wordSelector } from "./selectors.ts"
import { isSetting, wordSettings } from "./settings.ts"
import { tokenFields } from "./tokens.ts"
import { wordSafeProposal } from "./safe-proposal.ts"
import { wordWaiting } from "./waiting.ts"

/** So many of an event's own fields come before its transaction and block, which a long list must not push out. */
const FIRST_FIELDS = 12

const SOME_TIME = 1_700_000_000n

const gwei = (wei: string): string => `${formatAmount(BigInt(wei), 9)} gwei`

const wordBlock = (
  { number, transactions, gas_used, gas_limit, base_fee_per_gas, miner }: Block,
  context: Context,
): WordedEvent => {
  const gas = [gas_used, gas_limit].flatMap((amount) => (amount ? [formatAmount(BigInt(amount))] : []))
  const parts = [
    typeof transactions === "number" && `${formatCount(transactions)} transaction${transactions === 1 ? "" : "s"}`,
    gas_used && `${gas.join(" of ")} gas used`,
    base_fee_per_gas && `base fee ${gwei(base_fee_per_gas)}`,
  ].filter(Boolean)
  return {
    text: `Block ${number}${parts.length === 0 ? "" : `: ${parts.join(", ")}`}`,
    fields: miner ? [addressValue("Miner", miner, context)] : [],
  }
}

const wordQueued = (event: WaitingEvent, context: Context): WordedEvent =>
  event.waiting.queue === "safe" ? wordSafeProposal(event, context) : wordWaiting(event, context)

const wordOwn = (event: Event, context: Context): WordedEvent => {
  switch (event.kind) {
    case "event":
      if (isSetting(event)) return wordSettings(event, context)
      return isControl(event) ? withControl(wordLog(event, context), event, context) : wordLog(event, context)
    case "call":
      return wordCall(event, context)
    case "transaction":
    case "native_transfer":
      return wordPayment(event, context)
    case "block":
      return wordBlock(event.block, context)
    case "state":
      return "waiting" in event ? wordQueued(event as unknown as WaitingEvent, context) : wordSample(event, context)
  }
}

/** What is known of the transaction besides its hash, unless the event's own fields say the same. */
const transactionFields = (event: Event, context: Context): ReadonlyArray<WordedField> => {
  const { from, to, value, gas_price, max_fee_per_gas } = event.transaction ?? {}
  if (event.kind === "state") return []
  const isOwn = event.kind !== "event" && (!("via" in event) || event.via === "transaction")
  const fee = max_fee_per_gas ?? gas_price
  if (isOwn) return fee ? [{ name: "Fee offered", value: `up to ${gwei(fee)} per gas` }] : []
  return [
    ...(from ? [addressValue("Sent by", from, context)] : []),
    ...(to ? [addressValue("Sent to", to, context)] : []),
    ...(value && value !== "0" ? [coinValue("Sent with", value, context)] : []),
  ]
}

const wordEvent = (event: Event, context: Context): WordedEvent => {
  const { text, fields = [], ...rest } = wordOwn(event, context)
  const { block, transaction } = event
  const page = (path: string) => context.explorer && `${context.explorer}/${path}`
  const position: ReadonlyArray<WordedField> = [
    ...(transaction
      ? [{ name: "Transaction", value: transaction.hash, url: page(`tx/${transaction.hash}`), identifies: true }]
      : []),
    ...(block ? [{ name: "Block", value: `${block.number}`, url: page(`block/${block.number}`) }] : []),
  ]
  const reads =
    event.kind === "state"
      ? []
      : [
          ...logValues(event, context),
          ...readValues(event.reads ?? {}, context).filter(({ name }) => !isAuxiliary(name, context)),
        ]
  const token = event.kind === "event" && logsCoin(event.address.toLowerCase()) ? undefined : event.token
  const own = [...fields, ...reads, ...tokenFields(token), ...transactionFields(event, context)]
  const place = fields
    .filter(({ name, identifies }) => identifies && /^(Contract|Token|Account)$/.test(name))
    .slice(0, 1)
  const linked = event.kind === "state" && !transaction ? [...place, ...position] : [...position.slice(0, 1), ...place]
  return {
    text:
      reads.length === 0
        ? text
        : `${text.trimEnd()}; ${fewParts(
            reads.map(({ name, short }) => `${name} is ${short}`),
            2,
          )}`,
    fields: own.toSpliced(FIRST_FIELDS, 0, ...position),
    links: linked.flatMap(({ name, url }) => (url ? [{ name, url }] : [])),
    time: typeof block?.timestamp === "number" ? block.timestamp * 1000 : null,
    ...rest,
  }
}

/** Words the events and selectors of `evm-rpc` and `evm-mempool`. An event without a block is pending. */
export const evmWording: Wording<{ readonly chain_id: number }, Selector> = {
  event: (event, context) => wordEvent(event as Event, contextOf(context)),
  selector: (selector, context) => wordSelector(selector, contextOf(context)),
  unit: (path, given) => {
    // The unit of a price is not that of the round or the time that come with it.
    if (!isQuantity(path.at(-1)!, SOME_TIME)) return {}
    const context = contextOf(given)
    return unitOf(context.selected.reads.get(path[1]!), context)
  },
}
