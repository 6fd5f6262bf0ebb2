import type { AbiParameter } from "viem"
import { elementary, MAX_DEPTH, TOO_DEEP } from "./parameters.ts"
import { type AbiItem, type ItemKind, makeItem } from "./signatures.ts"
import { isName } from "./solidity.ts"

/** An entry of an ABI in JSON. */
export type JsonItem = Readonly<Record<string, unknown>>

const show = (value: unknown): string => JSON.stringify(value)?.slice(0, 60) ?? "nothing"

export const readParameters = (raw: unknown, what: string, depth = 0): ReadonlyArray<AbiParameter> | string => {
  if (!Array.isArray(raw)) return `the ${what} should be a list of parameters, not ${show(raw)}`
  if (depth > MAX_DEPTH) return TOO_DEEP
  const parameters: Array<AbiParameter> = []
  for (const item of raw as ReadonlyArray<unknown>) {
    const parameter = readParameter(item, what, depth)
    if (typeof parameter === "string") return parameter
    parameters.push(parameter)
  }
  return parameters
}

const readParameter = (raw: unknown, what: string, depth: number): AbiParameter | string => {
  const { name: given, type, indexed, components } = (typeof raw === "object" ? (raw ?? {}) : {}) as JsonItem
  const name = given ?? ""
  if (typeof name !== "string" || (name !== "" && !isName(name)))
    return `${show(name)} in its ${what} is not a valid parameter name`
  const [, base, dimensions] = typeof type === "string" ? (/^([^[]*)((?:\[\d*\])*)$/.exec(type) ?? []) : []
  const full = base === "tuple" ? base : elementary(base ?? "")
  if (full === null) return `${show(type)} in its ${what} is not an ABI type`
  const flags = { name, type: full + dimensions!, ...(indexed === true ? { indexed } : {}) }
  if (full !== "tuple") return flags
  const members = readParameters(components, `components of ${name === "" ? "a tuple" : name}`, depth + 1)
  return typeof members === "string" ? members : { ...flags, components: members }
}

/** Reads an event or function of an ABI in JSON, or says what is wrong with it. */
export const readJsonItem = <Kind extends ItemKind>(kind: Kind, item: JsonItem): AbiItem<Kind> | string => {
  const { name, inputs, anonymous } = item
  if (typeof name !== "string" || !isName(name)) return `${show(name)} is not a valid name for ${article[kind]}`
  const parameters = readParameters(inputs ?? [], "inputs")
  if (typeof parameters === "string") return `${kind} ${name}: ${parameters}`
  return makeItem(kind, name, parameters, anonymous === true)
}

const article = { event: "an event", function: "a function" } as const
