/* Says what a waiting call would do, and whether it was simulated. */
import { counted, formatAmount, harmless } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { addressValue, type Value } from "../../../shared/worded-values.ts"
import type { Finding, NotRun, CallVerdict } from "../selectors/verdict.ts"
import { coinValue, type Context } from "./context.ts"

/** The most findings that a message words. */
export const MAX_SHOWN = 3

const REASONS: Readonly<Record<NotRun, string>> = {
  reverts: "it would revert today",
  unknown: "its content is not known",
  unsupported: "the node does not offer eth_simulateV1",
  timeout: "the node did not answer in time",
  failed: "the node failed to run it",
  too_many: "it schedules calls in too many timelocks",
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

const valueText = ({ name, to, amount, percent, decimals, unit }: Finding, place: string, nameOf: Name): string => {
  if (name === "code" || /^implementation\d*$/.test(name!))
    return `replace the code of ${place}${to === null ? "" : ` by ${nameOf("New code", to)}`}`
  if (name === "paused" && amount !== null) return amount === "0" ? `end the pause of ${place}` : `pause ${place}`
  const what = `the ${harmless(name!, 40).replaceAll("_", " ")} of ${place}`
  if (amount !== null) {
    const number = `${formatAmount(BigInt(amount), decimals ?? 0)}${unit === null ? "" : ` ${harmless(unit, 40)}`}`
    if (!percent) return `change ${what} to ${number}`
    return `${percent > 0 ? "raise" : "lower"} ${what} by ${formatAmount(BigInt(Math.abs(percent)))} % to ${number}`
  }
  if (to === null) return `change ${what}`
  return name === "owners" || name === "modules"
    ? `add ${nameOf("Address", to)} to ${what}`
    : `change ${what} to ${nameOf("Address", to)}`
}

/** Words a finding so that it can follow "would". */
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
    case "total":
      return `take ${amountText(one, context)} from ${place} together with other calls that wait`
    case "approval":
      return `let ${one.to === null ? "its spenders" : nameOf("Spender", one.to)} take ${amountText(one, context)} from ${place} at any later time`
  }
}

const runText = ({ harmful, findings, not_run: notRun, not_compared: notCompared }: CallVerdict): string => {
  if (notRun === "unknown") return `It was not run in a simulation, because ${REASONS.unknown}`
  if (notRun !== null && findings.some(({ found_by: foundBy }) => foundBy === "running"))
    return `Only a part of it could be simulated, because ${REASONS[notRun]}`
  if (notRun !== null)
    return `It was not run in a simulation, because ${REASONS[notRun]}, so only the decoded call was judged`
  const rest = notCompared === 0 ? "" : `. ${counted(notCompared, "reading")} of the watch could not be compared`
  return `${harmful ? "This has not happened yet" : "A simulation showed nothing that pages, which is no proof"}${rest}`
}

/**
 * Words the `verdict` of a waiting call's event, and returns the whole addresses in that text. `effects` begins with `verb`,
 * and is null without findings. `worst` is only the first of them, unless that is a trifle such as a refund for gas.
 * `run` is a sentence without its full stop.
 */
export const wordVerdict = (
  verdict: CallVerdict,
  context: Context,
  verb: "would" | "to" = "would",
): {
  readonly effects: string | null
  readonly worst: string | null
  readonly run: string
  readonly addresses: ReadonlyArray<Value>
} => {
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
    effects: findings.length === 0 ? null : `${verb} ${texts.join("; ")}${rest}`,
    worst: findings.length === 0 || findings[0]!.percent === 0 ? null : `${verb} ${texts[0]}`,
    run: runText(verdict),
    addresses: [...addresses.values()],
  }
}
