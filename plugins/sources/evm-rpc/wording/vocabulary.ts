/*
 * Words calls and roles with the ABIs of watched contracts. Whoever wrote a contract chose its names, and whoever made
 * a call chose its arguments. So names are single words, and text stays between quotes that it cannot close.
 */
import { Predicate, Result } from "effect"
import { decodeAbiParameters, encodeAbiParameters } from "viem/utils"
import { harmless, type Json } from "../../../../core/plugin/index.ts"
import { fewParts, type Value, valuesOf } from "../../../shared/worded-values.ts"
import { DeclaredTypes } from "../selectors/parameters.ts"
import { parseSignature } from "../selectors/signatures.ts"
import { EFFECT_SIGNATURES } from "../standards/effects.ts"
import { itemType, type NamedParameter, nameParameters, recordOf } from "../wire/abi.ts"
import { abiParameter } from "../wire/decode.ts"
import { SELECTOR_LENGTH } from "../wire/transactions.ts"
import type { Context } from "./context.ts"
import { withRoleName } from "./roles.ts"

/**
 * The names of one contract. A selector gives a function with its parameters, as in `setFee(uint256 fee)`, and the
 * hash of a role gives the name of its getter. `CANCELLERS` gives those who can cancel a call that waits there.
 */
export type Vocabulary = Readonly<Record<string, string>>

/** The key of the addresses that can cancel a waiting call. Spaces separate them. */
export const CANCELLERS = "cancellers"

/** The longest input that is decoded, in hex digits. */
const MAX_INPUT_LENGTH = 65_536
const MAX_NAME_LENGTH = 60
/** The most arguments of a call that a message shows. */
const MAX_ARGUMENTS = 8

/** Matches what looks like the quote that ends a text. Two apostrophes do, so a run becomes one. */
const QUOTES = /[\p{Quotation_Mark}\p{Lm}\p{Sk}\p{Default_Ignorable_Code_Point}′-‷⁗״׳〃❛-❠]+/gu

/** Keeps a text from closing its quotes, and from passing for a further call or setting, which a semicolon begins. */
export const quotable = (text: string): string => text.replaceAll(QUOTES, "'").replaceAll(";", ",")

const entryIn = ({ vocabularyOf }: Context, contract: string, key: string): string | undefined => {
  const vocabulary = vocabularyOf?.(contract)
  const entry = Predicate.hasProperty(vocabulary, key) ? vocabulary[key] : undefined
  return typeof entry === "string" ? entry : undefined
}

/** Returns those who could cancel a call that waits at a contract, when that was last inspected. */
export const cancellersOf = (contract: string, context: Context): ReadonlyArray<string> =>
  entryIn(context, contract.toLowerCase(), CANCELLERS)?.split(" ") ?? []

/**
 * Returns a function that names the roles of a contract among values. A well-known hash keeps its well-known name, so
 * that no getter can make it look harmless.
 */
export const roleNamer =
  (contract: string, context: Context) =>
  (value: Value): Value => {
    const known = withRoleName(value)
    const role = known.isOpaque && known.value.length === 66 ? entryIn(context, contract, known.value) : undefined
    return role === undefined ? known : { name: value.name, short: role, value: `${role} (${value.value})` }
  }

/** Finds the function that a lower-case input calls in the ABI of a contract. */
export const declaredFunction = (contract: string, input: string, context: Context) => {
  const text = entryIn(context, contract, input.slice(0, SELECTOR_LENGTH))
  const item = text && parseSignature("function", `function ${text}`, new DeclaredTypes())
  return typeof item === "object" ? item : undefined
}

const shownArgumentOf = (value: unknown, type: string, components: ReadonlyArray<NamedParameter>): Json => {
  const items = itemType(type)
  const parts = value as ReadonlyArray<unknown>
  if (items !== undefined) return parts.map((item) => shownArgumentOf(item, items, components))
  if (type === "tuple")
    return Object.fromEntries(
      components.map((one, i) => [one.name, shownArgumentOf(parts[i], one.type, one.components)]),
    )
  if (typeof value === "boolean") return value
  return type === "string" ? quotable(String(value)) : String(value)
}

/** Decodes arguments only if they encode to the same bytes again. Otherwise the contract may read other values. */
const decodeExactly = (parameters: ReadonlyArray<NamedParameter>, digits: string): Json | undefined => {
  if (parameters.length === 0) return digits === "" ? {} : undefined
  const types = parameters.map(abiParameter)
  return Result.getOrUndefined(
    Result.try(() => {
      const values = decodeAbiParameters(types, `0x${digits}`)
      return encodeAbiParameters(types, values) === `0x${digits}`
        ? shownArgumentOf(values, "tuple", parameters)
        : undefined
    }),
  )
}

const folded = (name: string): string => name.toLowerCase().replaceAll(/[_$]/g, "")

const WELL_KNOWN = new Set(
  [...EFFECT_SIGNATURES, "execTransaction", "multicall", "multiSend"].map((one) => folded(one.split("(")[0]!)),
)

/** A call as the ABI of its contract describes it. */
export interface DeclaredCall {
  /** The function with its arguments: `setFee(token USDC, fee 30)`. */
  readonly text: string
  /** The function without them: `setFee(…)`. */
  readonly brief: string
  /** The first arguments, as fields. */
  readonly values: ReadonlyArray<Value>
}

/** Words a lower-case input with the ABI of the called contract. Undefined unless it decodes exactly. */
export const declaredCall = (contract: string, input: string, context: Context): DeclaredCall | undefined => {
  const item = input.length <= MAX_INPUT_LENGTH ? declaredFunction(contract, input, context) : undefined
  if (item === undefined) return undefined
  const parameters = nameParameters(item.inputs)
  const json = decodeExactly(parameters, input.slice(SELECTOR_LENGTH))
  if (json === undefined) return undefined
  const values = valuesOf("", json, recordOf(parameters), context)
    .map(roleNamer(contract, context))
    .map((value) => ({ ...value, name: harmless(value.name, MAX_NAME_LENGTH) }))
  const call = (args: string) => {
    const text = `${harmless(item.name, MAX_NAME_LENGTH)}(${args})`
    // It has the name of a well-known function, but other parameters, and so may do anything else.
    return WELL_KNOWN.has(folded(item.name)) ? `function ${input.slice(0, SELECTOR_LENGTH)} (its own ${text})` : text
  }
  const parts = values.map(({ name, short }) => `${name} ${short}`)
  return {
    text: call(parts.length === 0 ? "" : fewParts(parts, MAX_ARGUMENTS)),
    brief: call(parts.length === 0 ? "" : "…"),
    // The prefix keeps an argument from passing for one of our fields, such as `Transaction`.
    values: values.slice(0, MAX_ARGUMENTS).map((value) => ({ ...value, name: `Argument ${value.name}` })),
  }
}
