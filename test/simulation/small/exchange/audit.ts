/* Compares the books of the exchange with its customers' requests, the bank and the chain. */
import type { Credit, Oracle } from "../oracle.ts"
import { isUnwanted, RETURN } from "./actions.ts"
import type { Order } from "./bank.ts"
import type { readBooks } from "./books.ts"

type Books = ReturnType<typeof readBooks>
type Payments = ReadonlyArray<Order & { readonly receipt: number }>

export interface Request {
  readonly amount: number
  /**
   * - `unanswered`: its emit has not succeeded, so it may or may not be stored.
   * - `by hand`: the operator has cancelled it, or it was lost with the database. It still must not be paid twice.
   */
  state: "unanswered" | "accepted" | "rolled back" | "by hand"
}

const sum = (amounts: ReadonlyArray<{ readonly amount: number }>) =>
  amounts.reduce((all, { amount }) => all + amount, 0)

/** What is wrong with a payment that the bank is about to make. */
export const faultOfPayment = (
  { payout, amount }: Order,
  request: Request | undefined,
  earlier: Payments,
  { payouts }: Books,
): string | null => {
  if (request?.amount !== amount || request.state === "rolled back") return `invented: ${payout}`
  if (earlier.some((payment) => payment.payout === payout)) return `doubled: ${payout}`
  const history = payouts.find(({ id }) => id === payout)?.history
  return history === "requested debited" ? null : `early or late: ${payout} is paid while its history is "${history}"`
}

export function* payoutDifferences(requests: ReadonlyMap<string, Request>, payments: Payments, { payouts }: Books) {
  for (const [id, { state }] of requests) {
    const history = payouts.find((payout) => payout.id === id)?.history ?? ""
    const payment = payments.find(({ payout }) => payout === id)
    const complete = `requested debited ${payment === undefined ? "refunded" : `paid:${payment.receipt}`}`
    const allowed = {
      accepted: [complete],
      unanswered: [complete, ""],
      "rolled back": [""],
      "by hand": [complete, "requested debited", "requested", ""],
    }[state]
    if (!allowed.includes(history)) yield `${id} has the history "${history}", instead of "${allowed[0]}"`
  }
}

export function* acknowledgementDifferences(
  requests: ReadonlyMap<string, Request>,
  due: ReadonlySet<string>,
  { acknowledgements }: Books,
) {
  for (const [id, { state }] of requests) {
    const { length } = acknowledgements.filter(({ payout }) => payout === id)
    if (length > 1 || (length === 0 && state === "accepted" && due.has(id)))
      yield `${id} is acknowledged ${length} times`
  }
}

/** The deposits of these amounts whose notices differ from their credits. */
export function* noticeDifferences(due: ReadonlySet<number>, { entries }: Books) {
  for (const amount of due) {
    const [credits, notices] = ["deposits", "notices"].map(
      (book) => sum(entries.filter((entry) => entry.book === book && Math.abs(entry.amount) === amount)) / amount,
    )
    if (credits !== notices) yield `the deposit of ${amount} has ${credits} credits, but ${notices} notices`
  }
}

/**
 * The unwanted deposits that lack their payout. An amount identifies a transaction, which needs one for each credit that
 * it has held at once. None can have more than its transfers, because the oracle counts the ids of its payments.
 */
export function* missingReturns(requests: ReadonlyMap<string, Request>, { entries, payouts }: Books) {
  const returns = [...requests].filter(
    ([id, { state }]) => id.startsWith(RETURN) && (state === "by hand" || payouts.some((payout) => payout.id === id)),
  )
  const held = new Map<number, number>()
  for (const { book, hasPayment, name, amount: signed } of entries) {
    const amount = Math.abs(signed)
    if (book !== "deposits" || !hasPayment || !isUnwanted(amount)) continue
    held.set(amount, (held.get(amount) ?? 0) + Math.sign(signed))
    if (returns.filter(([, request]) => request.amount === amount).length < held.get(amount)!)
      yield `${name} is not returned`
  }
}

export function* depositDifferences(oracle: Oracle, { accounts, entries, payouts }: Books) {
  const { deposits = [], mail = [] } = Object.groupBy(entries, ({ book }) => book)
  const held: Array<Credit> = []
  for (const entry of deposits) {
    const index = held.findIndex(({ match, name }) => match === entry.match && name === entry.name)
    if (entry.amount > 0) {
      if (index >= 0 || oracle.isDoubled(entry, held)) yield `doubled: ${entry.name}`
      held.push(entry)
    } else if (index >= 0) held.splice(index, 1)
    else yield `${entry.name} is reverted, but not held`
  }
  yield* oracle.differences(held)
  const [booked, mailed] = [deposits, mail].map((book) => String(book.map(({ amount }) => amount).toSorted()))
  if (booked !== mailed) yield `the events were ${booked}, but their action has written ${mailed}`
  const expected = sum(deposits) - sum(payouts.filter(({ history }) => /debited(?! refunded)/.test(history)))
  const total = accounts.reduce((all, { balance }) => all + balance, 0)
  if (total !== expected) yield `the balances add up to ${total}, instead of ${expected}`
}
