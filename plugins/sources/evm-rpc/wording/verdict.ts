/* Says what a waiting call would do, and whether it was run ahead of time. */
import { counted, formatAmount, harmless } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { addressValue, type Value } from "../../../shared/worded-values.ts"
import type { Finding, NotRun, Verdict } from "../selectors/verdict.ts"
import { coinValue, type Context } from "./context.ts"

const MAX_SHOWN = 3

const REASONS: Readonly<Record<NotRun, string>> = {
  reverts: "it would revert today",
  unknown: "its content is not known",
  unsupported: "the node does not offer eth_simulateV1",
  timeout: "the node did not answer in time",
  failed: "the node failed to run it",
}

type Name = (role: string, address: string) => string

/** Words the amount of a finding, as in `900 USDC (90 %)`. */
const amountText = ({ amount, percent, token, name, decimals, unit }: Finding, context: Context): string => {
  const text =
    token === null && name === null
      ? coinValue("", amount!, context).short
      : `${formatAmount(BigInt(amount!), decimals ?? 0)} ${harmless(unit ?? "units", 40)}`
  const share = percent === null ? "its balance could not be read" : percent === 0 ? "under 1 %" : `${percent} %`
  return `${text} (${share}${name === null ? "" : ` of its ${name}`})`
}

const valueText = ({ name, to, amount }: Finding, place: string, nameOf: Name): string => {
  if (name === "code" || /^implementation\d*$/.test(name!))
    return `replace the code of ${place}${to === null ? "" : ` by ${nameOf("New code", to)}`}`
  const what = `the ${harmless(name!, 40).replaceAll("_", " ")} of ${place}`
  if (to === null) return `change ${what}${amount === null ? "" : ` to ${formatAmount(BigInt(amount))}`}`
  return name === "owners" || name === "modules"
    ? `add ${nameOf("Address", to)} to ${what}`
    : `change ${what} to ${nameOf("Address", to)}`
}

/** Words a finding so that it can follow "It would". */
const findingText = (one: Finding, nameOf: Name, context: Context): string => {
  const place = nameOf("Affected", one.address)
  switch (one.kind) {
    case "control":
      return `change who controls ${place}`
    case "upgrade":
      return `replace the code of ${place}`
    case "delegate":
      return `let the code of ${nameOf("Target", one.to!)} do anything with ${place}`
    case "value":
      return valueText(one, place, nameOf)
    case "event":
      return `cause ${harmless(one.name!, 60)} on ${place}${one.to === null ? "" : ` for ${nameOf("Address", one.to)}`}`
    case "loss":
      return one.to === null
        ? `take ${amountText(one, context)} from ${place}`
        : `move ${amountText(one, context)} from ${place} to ${nameOf("Receiver", one.to)}`
    case "approval":
      return `let ${one.to === null ? "its spenders" : nameOf("Spender", one.to)} take ${amountText(one, context)} from ${place} at any later time`
  }
}

const runText = ({ harmful, not_run: notRun, not_compared: notCompared }: Verdict): string => {
  if (notRun === "unknown") return `It was not run ahead of time, because ${REASONS.unknown}`
  if (notRun !== null)
    return `It was not run ahead of time, because ${REASONS[notRun]}, so only the decoded call was judged`
  const rest = notCompared === 0 ? "" : `. ${counted(notCompared, "reading")} of the watch could not be compared`
  return `${harmful ? "It was run ahead of time" : "A run ahead of time showed nothing that pages, which is no proof"}${rest}`
}

/**
 * Words the `verdict` of a waiting call's event, as sentences without their last full stop, with the whole addresses in
 * them. They follow the sentence that says what the decoded calls do.
 */
export const wordVerdict = (
  verdict: Verdict,
  context: Context,
): { readonly sentences: ReadonlyArray<string>; readonly addresses: ReadonlyArray<Value> } => {
  const addresses = new Map<string, Value>()
  const nameOf: Name = (role, address) => {
    const value = addressValue(role, evmAddress.format(address.toLowerCase()), context)
    if (!addresses.has(value.value)) addresses.set(value.value, value)
    return value.short
  }
  const { findings } = verdict
  const texts = findings.slice(0, MAX_SHOWN).map((one) => findingText(one, nameOf, context))
  const rest = findings.length > MAX_SHOWN ? "; and do more" : ""
  return {
    sentences: [...(findings.length === 0 ? [] : [`It would ${texts.join("; ")}${rest}`]), runText(verdict)],
    addresses: [...addresses.values()],
  }
}
