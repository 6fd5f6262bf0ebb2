/*
 * An operator who answers the questions in the reason of each parked delivery, and runs the command that it prints for
 * that answer. The answers come from the bank's statement, the program's table, the list of deliveries and a block explorer.
 */
import { Effect } from "effect"
import type { DeliveryView } from "../../../../core/actions/operate/views.ts"
import { Actions } from "../../../../core/index.ts"
import { amountOf, type PaymentEvent } from "../oracle.ts"
import type { Step } from "./books.ts"
import { orderOf, type Setup } from "./program.ts"

/** The amount in the payload of a match or of an emitted event. */
export const depositOf = ({ payload }: DeliveryView): number => amountOf(payload as unknown as PaymentEvent)

export const isUnfinished = ({ state }: DeliveryView): boolean => state !== "succeeded" && state !== "cancelled"

/** What the table shows once each action has run. */
const TRACES: Readonly<Record<string, RegExp>> = { reserve: /debit/, pay: /paid|refund/, forward: /paid|refund/ }

/** Decides about a parked delivery. `all` has every delivery, oldest first. */
export const followReason = Effect.fnUntraced(function* (
  { bank, books, chain, way, log, reach }: Setup,
  delivery: DeliveryView,
  all: ReadonlyArray<DeliveryView>,
) {
  const actions = yield* Actions
  const { id, action, code, kind } = delivery
  const reason = delivery.reason!
  const amount = depositOf(delivery)
  const page = books.pageOf(amount)
  const others = all.filter((other) => other !== delivery && depositOf(other) === amount && other.kind !== "retracted")

  const enter = (...steps: ReadonlyArray<Step>) =>
    Effect.promise(() => books.enter(steps.map((step) => ({ amount, step }))))

  /** Runs the command with this verb that the reason prints. */
  const run = Effect.fnUntraced(function* (verb: "retry" | "cancel" | "repair") {
    const [, first, match] = new RegExp(`\`blockwatcher actions ${verb} ([^ \`]+)(?: (\\S+) --by-hand)?\``).exec(
      reason,
    )!
    reach(`payouts: ${code}, and the operator runs ${verb}`)
    if (verb !== "repair") return yield* Effect.asVoid(actions[verb](first!))
    log(JSON.stringify((yield* actions.repair(first!, { matches: [match!], byHand: true })).matches))
  })

  const keys: ReadonlyArray<string> = reason.match(/\b[\da-f]{64}\b/g) ?? []
  const isPaidUnderKey = bank.payments.some(({ key }) => keys.includes(key))
  const isPaid = isPaidUnderKey || (reason.includes("payload") && bank.payments.some((one) => one.amount === amount))
  if (isPaidUnderKey) reach("payouts: the bank knows the key in a reason")

  /** Enters what the table lacks of a payout that the bank has made. */
  const enterPayment = Effect.suspend(() => {
    if (page.payout.includes("paid")) return Effect.void
    reach("payouts: the operator enters a payout")
    return page.payout === "" ? enter("debit", "paid") : enter("paid")
  })

  /** Whether another delivery will book the payout, so that the table does not lack it. */
  const isUnderWay = others.some(
    (other) =>
      other.action !== "credit" &&
      isUnfinished(other) &&
      (other.state !== "parked" || other.code === "outcome_unknown" || other.code === "held"),
  )

  const finishPayout = Effect.gen(function* () {
    if (isUnderWay || /paid|refund/.test(page.payout)) return
    if (isPaid) return yield* enterPayment
    reach("payouts: the operator pays by hand")
    if (page.payout === "") yield* enter("debit")
    yield* enter((yield* Effect.promise(() => bank.payByHand(orderOf(amount)))) ? "paid" : "refund")
  })

  /** Brings the credit in line with the chain, if the repair has left the delivery parked. */
  const settleOvertaken = Effect.gen(function* () {
    const { deliveries } = yield* actions.list({ state: "parked", matchId: delivery.matchId! })
    if (!deliveries.some((parked) => parked.id === id)) return
    reach("payouts: a repair that is overtaken")
    const isOnChain = chain.blocks().some(({ transfers }) => transfers.some((transfer) => transfer.amount === amount))
    if (page.credits !== Number(isOnChain)) yield* enter(isOnChain ? "credit" : "reversal")
    yield* run("cancel")
  })

  log(`the operator looks at ${id}, ${kind ?? "event"} of ${amount} for ${action}: ${code}, ${JSON.stringify(page)}`)
  if (code === "outcome_unknown") {
    const { key } = (yield* actions.calls([delivery])).get(id)!.at(-1)!
    const payment = bank.payments.find((one) => one.key === key)
    reach(`payouts: outcome_unknown, and the bank has ${payment === undefined ? "not paid" : "paid"}`)
    yield* actions.resolve(id, payment ? { done: true, result: { receipt: payment.receipt } } : { done: false })
    return
  }

  if (code === "records_lost") {
    const isCredit = action === "credit"
    const isBooked = isCredit ? page.credits > 0 === (kind === "match") : TRACES[action]!.test(page.payout)
    const callsBank = action === "pay" || action === "forward"
    if (!isBooked && !(callsBank && isPaid)) return yield* run("retry")
    yield* run(isCredit ? "repair" : "cancel")
    if (isCredit && reason.includes("stays parked")) yield* settleOvertaken
    const leadsToPayout = kind !== "retracted" && (!isCredit || way === "a chain of three actions")
    if (leadsToPayout) yield* finishPayout
    return
  }

  const earlier = others.filter((other) => other.action === action && all.indexOf(other) < all.indexOf(delivery))
  const isRepeat =
    reason.includes("earlier deliveries") &&
    (TRACES[action]!.test(page.payout) || earlier.some(({ state }) => state !== "cancelled"))
  if (!isPaid && !isRepeat) return yield* run("retry")
  yield* run("cancel")
  if (isPaid && !isUnderWay && reason.includes("enter in your tables")) yield* enterPayment
})
