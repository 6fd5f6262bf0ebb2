/**
 * The part of `control-changed` that reports what a controlling Safe runs, even if that logs nothing and no ABI is known.
 *
 * A Safe has one monitor for each target, and one for the executions that could do anything. Their ids do not depend on
 * the watched address, so a Safe that controls twenty addresses gives one warning for one call.
 *
 * A module's call is known only if it is the only one in a transaction that is sent to the Safe, or if a SafeL2 logs it.
 * The same functions of one target give at most five warnings a day, except in large batches and indirect delegate calls.
 */
import { hash } from "node:crypto"
import { type MonitorDraft, shortHex } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import type { Contract } from "../../inspection/contract.ts"
import type { Inspected } from "../../inspection/inspect.ts"
import { LIBRARIES } from "../../queues/safe-libraries.ts"
import { EXECUTIONS } from "../../standards/safe.ts"
import { selectorOf } from "../../wire/calls/arguments.ts"
import { eventSelector, mayEmit, nameOf } from "../events.ts"
import { DEFAULT_SENTENCE, idPart, labelOf } from "../preset.ts"
import { controllerGate, MUTING } from "../settings/muting.ts"

const SUCCESSES = Object.keys(EXECUTIONS).filter((form) => nameOf(form).endsWith("Success"))

/** Tests that the call `c` only pays the coin, or is a token's `transfer` with nothing after its arguments. */
const IS_PAYMENT = `(c.value > 0 ? c.input == '0x' : c.input.startsWith('${selectorOf("transfer(address,uint256)")}') && byteLength(c.input) == 68)`

const LIBRARY_LIST = `[${Array.from(LIBRARIES, (address) => `'${evmAddress.format(address)}'`).join(",\n")}]`

/** Tests that the Safe itself makes the delegate call `c`. A batch is listed as one only if it cannot be unpacked. */
const IS_DELEGATE = "c.via == 'delegatecall' && !has(c.through)"

/**
 * The target of a delegate call, as text. An expression cannot turn an address into text, so this is cut from the first
 * argument of a transaction that was sent straight to the Safe. In a batch or through a relayer the block stands for it,
 * because an honest delegate call must not mute one to a thief's code.
 */
const DELEGATE_TARGET = `(has(transaction.to) && transaction.to == address && byteLength(transaction.input) >= 36
&& !transaction.input.contains('${selectorOf("multiSend(bytes)").slice(2)}')
? transaction.input.substring(34, 74) : string(block.number))`

/** Tests for a batch that an expression could not search within its limit of steps. It counts as one with unknown effects. */
const IS_TOO_LONG = "size(calls) > 1000"

/**
 * The largest batch that a key can describe within the limits of an expression. A larger one is told apart by its block,
 * because padding could otherwise hide a new function.
 */
const MAX_IN_KEY = { functions: 6, calls: 500 }
const OF_LARGER_BATCH = "string(block.number)"

/** Writes the expression that joins the different texts of a list. The language has no function for that. */
const joinedOnce = (list: string, depth = 0): string => {
  const f = `f${depth}`
  const joined =
    depth === MAX_IN_KEY.functions
      ? OF_LARGER_BATCH
      : `${f}[0] + ${joinedOnce(`${f}.filter(x, x != ${f}[0])`, depth + 1)}`
  return `[${list}]\n.map(${f}, size(${f}) == 0 ? '' : ${joined})[0]`
}

/** Writes the expression for the selectors of the calls that pass a test, each once, as in `0x69fe0e2d0x7adbf973`. */
const functionsOf = (test: string): string =>
  `(size(calls) > ${MAX_IN_KEY.calls} ? ${OF_LARGER_BATCH}
: ${joinedOnce(`calls.map(c, ${test},\nc.input.substring(0, 2 + 2 * min(4, byteLength(c.input))))`)})`

const MESSAGE = `${DEFAULT_SENTENCE}. ${MUTING}`

/** The number of calls above which the default sentence may leave some out. */
const LONG_BATCH = 4

/** Writes the template that lists a long batch's functions of the target, so that other calls cannot crowd them out. */
const selectorsText = ({ address }: Contract): string =>
  [
    `{% if event.calls | length > ${LONG_BATCH} %} Functions called on ${shortHex(address)}:`,
    "{% set listed = namespace(selectors=[]) %}",
    `{% for one in event.calls if one.to == "${address}" %}`,
    "{% set listed.selectors = listed.selectors + [one.input[:10]] %}{% endfor %}",
    ' {{ listed.selectors | unique | join(", ") }}.{% endif %}',
  ].join("")

const draftOf = (safe: Inspected, variant: string, predicateComment: string) =>
  ({
    id: `${idPart(safe)}-control-changed-${variant}`,
    severity: "warning",
    selector: { ...eventSelector(safe, SUCCESSES), include: ["transaction", "calls"] },
    comments: {
      predicate: predicateComment,
      gate: "A limited number of messages a day for the same functions. The key lists them, so a flood of one hides no other.",
    },
  }) as const

const callsOfTarget = (safe: Inspected, target: Contract): MonitorDraft => {
  const isCall = `c.to == '${target.address}' && c.via == 'call'\n&& !${IS_PAYMENT}`
  // Anybody can make an address with the same short form, which must not take this id.
  const variant = `calls-${hash("sha256", target.address.toLowerCase()).slice(0, 12)}`
  return {
    ...draftOf(safe, variant, "A payment does not count, but any other call in its batch does."),
    title: `A controller has called ${labelOf({ ...safe, ...target })}`,
    message: MESSAGE + selectorsText(target),
    predicate: `has(calls) && !(${IS_TOO_LONG}) && calls.exists(c, !has(c.through) && ${isCall})`,
    // What the target is asked to call counts too, or every `multicall` would be a repeat.
    gate: controllerGate(functionsOf(`has(c.through) ? c.through == '${target.address}'\n: ${isCall}`)),
  }
}

const opaqueCalls = (safe: Inspected): MonitorDraft => ({
  ...draftOf(
    safe,
    "opaque",
    "The listed addresses are Safe's own libraries. A module's call is often unknown even if it is a payment, so it counts only if it is known.",
  ),
  title: `${labelOf(safe)} ran a transaction with unknown effects`,
  message: MESSAGE,
  predicate: `!has(calls) ? name == 'ExecutionSuccess'\n: ${IS_TOO_LONG} || calls.exists(c, ${IS_DELEGATE} && !(c.to in ${LIBRARY_LIST}))`,
  gate: controllerGate(`(!has(calls) ? 'unknown'\n: ${DELEGATE_TARGET}\n+ ${functionsOf(IS_DELEGATE)})`),
})

/** Generates the monitors of a Safe's executions. A Safe before 1.1 logs none, which a blind spot says. */
export const safeCallMonitors = (safe: Inspected, targets: ReadonlyArray<Contract>): ReadonlyArray<MonitorDraft> =>
  mayEmit(safe, SUCCESSES) ? [...targets.map((target) => callsOfTarget(safe, target)), opaqueCalls(safe)] : []
