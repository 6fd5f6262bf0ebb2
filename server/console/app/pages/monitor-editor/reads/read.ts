import type { JsonObject } from "../../../ui/schema-form/schema.ts"
import { nameOf, signatureOf } from "../abi.ts"

export type Read = JsonObject

/**
 * The kinds of reads, with their labels and keys. Each is named after the key that marks it. The first of its keys says
 * what is asked.
 */
export const KINDS = {
  function: { label: "A contract's function", keys: ["address", "function", "args"] },
  balance: { label: "Balance in the coin", keys: ["balance"] },
  storage: { label: "A storage slot", keys: ["storage", "slot", "type"] },
  nonce: { label: "Nonce", keys: ["nonce"] },
  code: { label: "Size of the code", keys: ["code"] },
  delegate: { label: "EIP-7702 delegate", keys: ["delegate"] },
  plugin: { label: "A plugin's function", keys: ["plugin", "args"] },
} as const

export type Kind = keyof typeof KINDS

export const ALL_KINDS = Object.keys(KINDS) as ReadonlyArray<Kind>

export const KEYS_OF_KINDS: ReadonlyArray<string> = Object.values(KINDS).flatMap(({ keys }) => keys)

export const kindOf = (read: Read): Kind => ALL_KINDS.find((kind) => kind in read) ?? "function"

export const isComplete = (read: Read): boolean =>
  KINDS[kindOf(read)].keys.every((key) => key in read || key === "args" || key === "type") &&
  ![read["args"]].flat().includes(null)

/** What a read is called until someone names it. */
export const suggestedName = (read: Read): string => {
  const kind = kindOf(read)
  const name = kind === "function" ? nameOf(signatureOf(read["function"] ?? "")) : String(read["plugin"] ?? kind)
  return name.replaceAll(/\W/g, "_").replace(/^[\d_]+/, "")
}

const isPlaceholder = (value: unknown): value is string => typeof value === "string" && /^\$[^$]/.test(value)

const placeholdersIn = (value: unknown): ReadonlyArray<string> =>
  typeof value === "object" ? Object.values(value ?? {}).flatMap(placeholdersIn) : isPlaceholder(value) ? [value] : []

/** The placeholders that a read uses, such as `$key` and `$args.to`. */
export const placeholdersOf = (read: Read): ReadonlyArray<string> => [
  ...new Set(placeholdersIn(KEYS_OF_KINDS.map((key) => read[key]))),
]

/** The read with examples in place of its placeholders, as far as there are some. */
export const withExamples = (read: Read, examples: JsonObject): Read =>
  JSON.parse(JSON.stringify(read), (_, value) => (isPlaceholder(value) ? (examples[value] ?? value) : value))
