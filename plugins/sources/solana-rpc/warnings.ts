import type { SourcePlugin } from "../../../core/plugin/index.ts"
import type { Selector } from "./selector.ts"

export const DEPOSIT_MESSAGE = "Deposit: {{ message.text }}"
const DEPOSIT_ID = /-[\da-z]{8}-deposits(-|$)/

/** Finds monitors of the preset `deposits` that take every rise for a payment. Their id or message may be edited. */
export const warnings: NonNullable<SourcePlugin<unknown, Selector>["warnings"]> = (selector, _, monitor) => {
  if (selector.kind === "funds" || selector.direction !== "in" || monitor === undefined) return []
  const isOfPreset = DEPOSIT_ID.test(monitor.id) || monitor.message === DEPOSIT_MESSAGE
  if (!isOfPreset || /\b(received|payment)\b/.test(monitor.predicate ?? "")) return []
  const remedy = "Write it again with the preset deposits, or set its predicate to `received > 0`"
  const credit = "Then credit the field `received` instead of `value`"
  return [
    selector.kind === "native_balance"
      ? `it takes unwrapped SOL and returned rent for deposits. ${remedy} and watch wrapped SOL too. ${credit}`
      : `it takes a token account's change of owner, and the owner's own funds, for deposits. ${remedy}. ${credit}`,
  ]
}
