/* Tells which of a payment monitor's lists hold recipients or senders. Other lists, such as those of tokens, hold neither. */
import type { ListUse } from "../../model/lists.ts"
import type { PaymentFilter } from "../../plugin/contract/source.ts"

/** `recipients` are the addresses whose payments a monitor accepts, and `excluded` are recipients that it leaves out. */
export type Parties = "recipients" | "excluded" | "senders"

/** The fields that name a party in the events of any source. `*` is the variable of a comprehension. */
const RECIPIENTS = ["payment.to", "to"]
const SENDERS = ["payment.from", "from", "sender", "transaction.from", "*.owner"]

/** @param filters the fields in which the monitor's source has a payment's addresses, if it tells */
export const partiesOf = (use: ListUse, filters: ReadonlyArray<PaymentFilter>): Parties | undefined => {
  const paths = (use.anyField ?? (use.field ? [use.field] : [])).map((field) => field.join("."))
  if (use.operand !== undefined) paths.push(use.operand)
  const tests = (common: ReadonlyArray<string>, ...roles: ReadonlyArray<PaymentFilter["role"]>) =>
    paths.some(
      (path) =>
        common.includes(path) || filters.some(({ role, field }) => roles.includes(role) && field.join(".") === path),
    )
  if (tests(RECIPIENTS, "to", "account")) return use.onlyExcludes ? "excluded" : "recipients"
  return tests(SENDERS, "from") ? "senders" : undefined
}
