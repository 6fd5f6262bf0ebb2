import { decodeAbiParameters, keccak256, stringToBytes, toEventSignature, toFunctionSelector } from "viem/utils"
import { formatAmount, formatDuration, type Json } from "../../../../core/plugin/index.ts"
import { plainValue, type Value, valuesOf } from "../../../shared/worded-values.ts"
import { EFFECT_SIGNATURES } from "../standards/effects.ts"
import { CONTROL_EVENTS, TERMS } from "../standards/index.ts"
import type { Sentence } from "../standards/standard.ts"
import { isWord } from "../wire/abi.ts"
import { coinValue, type Context } from "./context.ts"
import type { Decoded } from "./event.ts"
import { ZERO_HASH } from "./roles.ts"
import { declaredCall, roleNamer } from "./vocabulary.ts"

/* What the events and functions of widely used contracts mean. */

const FUNCTIONS = [
  ...EFFECT_SIGNATURES,
  "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)",
  "multicall(bytes[])",
]

let functions: ReadonlyMap<string, string> | undefined

/** The signature of the well-known function that a lower-case input calls. */
export const functionOfInput = (input: string): string | undefined => {
  functions ??= new Map(FUNCTIONS.map((signature) => [toFunctionSelector(signature), signature]))
  return functions.get(input.slice(0, 10))
}

/** What an input calls: a function of the ABI of `contract` or a well-known one, or else the first four bytes. */
export const calledBy = (contract: string, input: string, context: Context): Required<Meaning> => {
  const declared = declaredCall(contract, input, context)
  if (declared !== undefined) return declared
  const [name, types = ""] = functionOfInput(input)?.split(/[()]/) ?? [`function ${input.slice(0, 10)}`]
  const words = types.split(",")
  if (!words.every(isWord) || input.length < 10 + 64 * words.length) return { text: name!, values: [] }
  const values = decodeAbiParameters(
    words.map((type) => ({ type })),
    `0x${input.slice(10, 10 + 64 * words.length)}`,
  ).flatMap((value, i) =>
    valuesOf(`${name} #${i}`, String(value), undefined, context).map(roleNamer(contract, context)),
  )
  return { text: `${name}(${values.map(({ short }) => short).join(", ")})`, values }
}

/** What an event says, and its arguments in their units. */
interface Meaning {
  readonly text: string
  readonly values?: ReadonlyArray<Value>
}

/**
 * Says what one well-known event means. Arguments are taken by position, because contracts name them as they like.
 * `written` has them as the event does.
 */
type Explain = (args: ReadonlyArray<Value>, context: Context, written: ReadonlyArray<Json>) => Meaning | undefined

const secondsValue = (value: Value): Value =>
  value.quantity === undefined || value.quantity > 1e12
    ? value
    : plainValue(value.name, formatDuration(Number(value.quantity) * 1000))

/** Makes the meaning of an event from the sentence that its standard declares. */
const saying =
  (sentence: Sentence): Explain =>
  (args) => {
    const text = typeof sentence === "function" ? sentence(args) : sentence
    if (text === null) return undefined
    const values = args.map((value, i) => (text.includes(`{${i}:seconds}`) ? secondsValue(value) : value))
    return { text: text.replaceAll(/\{(\d)(?::seconds)?\}/g, (_, i: string) => values[Number(i)]!.short), values }
  }

const timelockCall: Explain = ([id, index, target, wei, data, predecessor, seconds], context, written) => {
  if (wei!.quantity === undefined) return undefined
  const value = coinValue(wei!.name, `${wei!.quantity}`, context)
  const paying = value.quantity === 0n ? "" : ` with ${value.short}`
  const [address, , input] = written.slice(2)
  const called = calledBy(String(address), String(input), context)
  const what =
    data!.value === "0x" ? `${value.short} to ${target!.short}` : `${called.text} on ${target!.short}${paying}`
  const values = [target!, ...called.values, value, data!, id!, index!]
  if (seconds === undefined) return { text: what, values }
  const delay = secondsValue(seconds)
  const after = predecessor!.value === ZERO_HASH ? plainValue(predecessor!.name, "none") : predecessor!
  return { text: `${what} can run in ${delay.short}`, values: [delay, ...values, after] }
}

/**
 * Words a swap from what the pool gained of each token. It uses base units, because the pool's events do not tell the
 * decimals.
 */
const swap = (amounts: ReadonlyArray<bigint | undefined>, to: Value): Meaning | undefined => {
  const [first = 0n, second = 0n] = amounts
  if (first * second >= 0n) return undefined
  const [paid, got] = first > 0n ? [0, 1] : [1, 0]
  const size = (i: number) => `${formatAmount(amounts[i]! < 0n ? -amounts[i]! : amounts[i]!)} of token${i}`
  return { text: `${size(paid)} in, ${size(got)} out to ${to.short} (base units)` }
}

const net = (into: Value | undefined, out: Value | undefined): bigint => (into?.quantity ?? 0n) - (out?.quantity ?? 0n)

const DECLARED = [...CONTROL_EVENTS, ...TERMS.flatMap(({ otherEvents = {} }) => Object.entries(otherEvents))]

const EVENTS: Readonly<Record<string, Explain>> = {
  ...Object.fromEntries(
    DECLARED.flatMap(([form, sentence]) => (sentence === null ? [] : [[toEventSignature(form), saying(sentence)]])),
  ),
  "CallScheduled(bytes32,uint256,address,uint256,bytes,bytes32,uint256)": timelockCall,
  "CallExecuted(bytes32,uint256,address,uint256,bytes)": timelockCall,
  "Swap(address,address,int256,int256,uint160,uint128,int24)": ([, to, first, second]) =>
    swap([first!.quantity, second!.quantity], to!),
  "Swap(address,uint256,uint256,uint256,uint256,address)": ([, in0, in1, out0, out1, to]) =>
    swap([net(in0, out0), net(in1, out1)], to!),
}

/** What a well-known event means; undefined for any other. */
export const meaningOf = (log: Decoded, args: ReadonlyArray<Value>, context: Context): Meaning | undefined =>
  EVENTS[log.signature]?.(args, context, Object.values(log.args))

const TOKEN_EVENTS = ["Transfer(address,address,uint256)", "Approval(address,address,uint256)"]

let events: ReadonlyMap<string, string> | undefined

/** The signature of the well-known event with this first topic. */
export const eventOfTopic = (topic: string): string | undefined => {
  events ??= new Map([...TOKEN_EVENTS, ...Object.keys(EVENTS)].map((one) => [keccak256(stringToBytes(one)), one]))
  return events.get(topic)
}
