/* What `include: ["payment"]` adds to a selector, and which selectors can have it. */
import type { Problem } from "../../../../core/plugin/index.ts"
import { PAYMENT, PAYMENT_ID } from "../../../shared/payment.ts"
import { canPay, SAFE_RECEIVED_TOPIC } from "../wire/payments.ts"
import type { Described, DetailedSelector } from "./details.ts"
import type { WatchedEvent } from "./log-event.ts"

/** A parsed selector, of which only the kind `event` has events. */
type Parsed = object & { readonly events?: ReadonlyArray<WatchedEvent> }

export const includesPayment = ({ include }: DetailedSelector): boolean => include?.includes("payment") === true

const problemOf = (selector: DetailedSelector, { events }: Parsed): Problem | null => {
  if (selector.kind === "native_transfer") return null
  if (events === undefined)
    return {
      path: "include",
      message:
        "only the kinds event and native_transfer have a payment; select a token's Transfer with the first, and the coin with the second",
    }
  const readsSafes = events.some(({ topic0 }) => topic0 === SAFE_RECEIVED_TOPIC || topic0 === null)
  if (!readsSafes || "address" in selector) return null
  return {
    path: "address",
    message:
      "is missing, and any contract can log SafeReceived without being paid; to include payment, name your Safes or their list",
  }
}

/** Adds the field `payment` to the description of a selector that includes it, or says why it cannot have it. */
export const describePayment = (selector: DetailedSelector, parsed: Parsed, described: Described): Described => {
  if (!includesPayment(selector) || "problems" in described) return described
  const problem = problemOf(selector, parsed)
  if (problem !== null) return { problems: [problem] }
  const fields = { ...described.fields, fields: { ...described.fields.fields, payment: PAYMENT } }
  return { ...described, fields, paymentId: PAYMENT_ID }
}

/** Warns of a selector that includes `payment`, but none of whose events has one. */
export const paymentWarnings = (selector: DetailedSelector, { events }: Parsed): ReadonlyArray<string> =>
  includesPayment(selector) && events?.every(({ topic0, topics }) => topic0 !== null && !canPay(topic0, topics))
    ? [
        "payment is always null for these events; for a token, select Transfer(address indexed from, address indexed to, uint256 value)",
      ]
    : []
