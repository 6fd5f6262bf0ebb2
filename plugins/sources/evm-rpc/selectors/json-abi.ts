import { Predicate } from "effect"
import type { AbiParameter } from "viem"
import { isTextTooDeep, jsonSize, tooDeep, tooLarge } from "../../../../core/plugin/index.ts"
import { elementary, MAX_DEPTH, TOO_DEEP } from "./parameters.ts"
import { type AbiItem, type ItemKind, makeItem } from "./signatures.ts"
import { isName, splitDeclarations } from "./solidity.ts"

/** The keys under which tools keep an ABI: artifacts, the metadata of solc, the API of Etherscan. */
const WRAPPERS = ["abi", "output", "result"]

const MAX_WRAPPERS = 8

/** The largest ABI or artifact that is accepted. An artifact also holds bytecode, and often a syntax tree. */
export const MAX_ABI_BYTES = 16 * 2 ** 20

/** The types of the items of an ABI in JSON. */
export const ITEM_TYPES: ReadonlySet<unknown> = new Set([
  "event",
  "function",
  "error",
  "constructor",
  "fallback",
  "receive",
])

/** Whether text is meant as JSON: no declaration begins like this. */
export const looksLikeJson = (text: string): boolean => /^\s*["[{]/.test(text)

/** The entries of an ABI in any of the forms that tools write, or what is wrong with it. */
export const entriesOf = (abi: unknown, depth = 0): ReadonlyArray<unknown> | string => {
  if (depth === 0 && jsonSize(abi, MAX_ABI_BYTES) > MAX_ABI_BYTES) return `it ${tooLarge(MAX_ABI_BYTES)}`
  // Etherscan's `getsourcecode` answers with a list of one contract.
  if (Array.isArray(abi))
    return Predicate.hasProperty(abi[0], "ABI") && depth < MAX_WRAPPERS ? entriesOf(abi[0].ABI, depth + 1) : abi
  if (typeof abi === "string") {
    if (!looksLikeJson(abi)) return splitDeclarations(abi)
    if (isTextTooDeep(abi)) return `it ${tooDeep()}`
    try {
      return entriesOf(JSON.parse(abi.trim()), depth + 1)
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error
      return `it is not valid JSON: ${error.message}`
    }
  }
  if (Predicate.isObject(abi) && depth < MAX_WRAPPERS) {
    const key = WRAPPERS.find((one) => one in abi)
    if (key !== undefined) return entriesOf(abi[key], depth + 1)
    if ("type" in abi) return [abi]
    if ("file" in abi)
      return 'only a seed file of a server can name a file, as { "file": "out/Vault.json" } without other keys; anywhere else, give the content of the file'
  }
  return "expected a list of ABI items or signatures, or an artifact that has one under the key abi"
}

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
