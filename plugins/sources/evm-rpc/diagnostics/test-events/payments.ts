import { numberToHex } from "viem/utils"
import type { Fields, TestEvent } from "../../../../../core/plugin/index.ts"
import type { Payment } from "../../../../shared/payment.ts"
import { fieldAt } from "../../../../shared/test-events.ts"
import type { WatchedEvents } from "../../selectors/event.ts"
import type { WatchedTransfers } from "../../selectors/native-transfer.ts"
import { canPay, type Movement, movementIn, paymentAt } from "../../wire/payments.ts"
import { chooseItem } from "./items.ts"
import { topicsOf } from "./logs.ts"

/** What the events of a test need of their network's config. */
export interface OfChain {
  readonly chain_id: number
}

/** The chain of a test whose network has no config. */
const ETHEREUM = 1

const movementOfLog = ({ events }: WatchedEvents, written: unknown, fields: Fields, chainId: number) => {
  const event = chooseItem(events, written, "", [])
  if (!canPay(event.topic0, event.topics)) return null
  const amount = fieldAt(fields, `args.${event.parameters.find(({ indexed }) => !indexed)!.name}`) as bigint
  const log = { address: fields["address"] as string, topics: topicsOf(event, fields) }
  return movementIn(chainId, { ...log, data: numberToHex(amount, { size: 32 }) })
}

/** The payment of a test's event, as a chain would give it. Equal events in one transaction are separate payments. */
export const testPayment = (
  watched: WatchedEvents | WatchedTransfers,
  fields: Fields,
  { written, config, earlier, time }: TestEvent<OfChain, unknown>,
): Payment | null => {
  const chainId = config?.chain_id ?? ETHEREUM
  const movement =
    watched.kind === "event"
      ? movementOfLog(watched, written, fields, chainId)
      : ({ asset: null, from: fields["from"], to: fields["to"], amount: fields["value"] } as Movement)
  if (movement === null) return null
  const place = {
    chainId,
    blockHash: fieldAt(fields, "block.hash") as string,
    transaction: fieldAt(fields, "transaction.hash") as string | null,
  }
  const neighbours = earlier.filter((one) => one.time === time && one.fields["address"] === fields["address"])
  const taken = new Set(neighbours.map((one) => fieldAt(one.fields, "payment.id")))
  for (let equalBefore = 0; ; equalBefore++) {
    const payment = paymentAt(movement, { ...place, equalBefore })
    if (payment === null || !taken.has(payment.id)) return payment
  }
}
