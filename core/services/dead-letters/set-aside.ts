/* Sends the payments that are set aside. An operator must name them, because some must never be credited. */
import { Effect, Equal } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { Conflict } from "../../definitions/error.ts"
import type { NetworkFault } from "../../flow/ownership/owned-network.ts"
import type { Decide } from "../../runtime/network/payment-decisions.ts"
import type { LetterFilter } from "../../storage/dead-letter.ts"
import type { SetAsideFilter, SetAsidePayment } from "../../storage/operations/set-aside/payments.ts"
import { Storage } from "../../storage/storage.ts"
import type { ReplayCounts } from "./across-networks.ts"

const NO_ACTION =
  "no running action has ever subscribed to the payment's monitor, so none would get it; start the program that credits it"

/** Sends one payment. Returns false if its dead letter no longer exists. */
export const sendPayment = Effect.fnUntraced(function* (decide: Decide, seq: number) {
  const { outcome } = yield* decide(seq, "sent")
  if (outcome === "noAction") return yield* new Conflict({ reason: NO_ACTION })
  if (outcome === "stored") yield* Effect.logInfo("a payment that was set aside is sent on request")
  return outcome === "stored"
})

/** Whether an address has left a list of recipients, and is in one again. It may have a new owner. */
const isListedAgain = ({ lists }: Catalog, { network, recipientLists, recipient }: SetAsidePayment): boolean => {
  const address = recipient!
  const all = [...lists.recipientsOn(network).keys(), ...recipientLists].map((id) => lists.get(id))
  const hasLeft = all.some((list) => list.history(list.values.indexOf(address)).some((seq) => seq < 0))
  return hasLeft && all.some((list) => list.has(address))
}

/** Sends up to `first` of a network's payments that have the recipient or the id in `named`. */
export const sendNamedPayments = Effect.fnUntraced(function* (
  catalog: Catalog,
  decide: Decide,
  filter: LetterFilter,
  named: Pick<SetAsideFilter, "recipient" | "paymentId">,
  first: number,
): Effect.fn.Return<ReplayCounts, NetworkFault, Storage> {
  const storage = yield* Storage
  const { network, monitor, summary } = filter
  yield* catalog.lists.sync
  const waiting = (yield* storage.setAsidePayments({ ...named, monitor })).filter(({ letterSeq }) => letterSeq !== null)
  const byPayment = Map.groupBy(waiting, ({ paymentId }) => paymentId)
  const refusalOf = (payment: SetAsidePayment): string | null => {
    if (
      byPayment
        .get(payment.paymentId)!
        .some(({ recipientLists }) => !Equal.equals(recipientLists, payment.recipientLists))
    )
      return `payment ${payment.paymentId} is set aside for several monitors; name the monitor or the dead letter that should get it`
    if (named.paymentId !== undefined) return null
    if (payment.code === "former_sender")
      return `payment ${payment.paymentId} may be your own money, because it comes from a former wallet or deposit address; send it by its ID, or discard it`
    if (!isListedAgain(catalog, payment)) return null
    return `${named.recipient} has been listed again, so it may have a new owner; send each of its payments by its ID`
  }
  // A decision covers all ledgers of a monitor, so a sink selects only among monitors. A group has one code.
  const monitors = yield* Effect.filter(new Set(waiting.map((payment) => payment.monitor)), (id) =>
    Effect.map(storage.deadLetterCount({ ...filter, monitor: id }), (letters) => letters > 0),
  )
  const isSelected = (payment: SetAsidePayment) =>
    payment.network === network &&
    monitors.includes(payment.monitor) &&
    (summary === undefined || summary.endsWith(payment.code))
  const own = waiting.filter(isSelected)
  const whySkipped: Array<string> = []
  let delivered = 0
  for (const payment of own) {
    const refusal = delivered < first ? refusalOf(payment) : "more payments wait than one replay sends; replay again"
    const why =
      refusal ??
      (yield* sendPayment(decide, payment.letterSeq!).pipe(
        Effect.map((isSent) => (isSent ? null : "a dead letter was already replayed or discarded")),
        Effect.catchTag("Conflict", ({ reason }) => Effect.succeed(reason)),
      ))
    if (why === null) delivered++
    else whySkipped.push(why)
  }
  return { delivered, failed: 0, skipped: whySkipped.length, whySkipped: [...new Set(whySkipped)], endCursor: null }
})
