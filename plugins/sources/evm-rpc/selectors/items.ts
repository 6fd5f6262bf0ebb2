import { Predicate, Schema, SchemaGetter } from "effect"
import { toFunctionHash, toFunctionSignature } from "viem/utils"
import { type Problem, sharedJson, SharedValues } from "../../../../core/plugin/index.ts"
import { type NamedParameter, nameParameters, parameterProblems } from "../wire/abi.ts"
import { entriesOf, looksLikeJson, readJsonItem } from "./json-abi.ts"
import { DeclaredTypes } from "./parameters.ts"
import type { AbiItem, ItemKind } from "./signatures.ts"
import { expectedSignature, MAX_SIGNATURE, parseSignature, typeProblem } from "./signatures.ts"
import { Tokens } from "./solidity.ts"

/** An event or function: its signature, or its item of an ABI in JSON. */
export const Signature = Schema.Union([Schema.String, Schema.Record(Schema.String, Schema.Unknown)])

/** One signature or several. */
export const Signatures = Schema.Union([...Signature.members, Schema.Array(Signature)])

/** A whole ABI: a list of signatures or JSON items, an artifact that holds one, or either as text. Equal ones decode to one copy. */
export const Abi = Signatures.pipe(
  Schema.decode({ decode: SchemaGetter.transform(sharedJson), encode: SchemaGetter.passthrough() }),
)

/** An event or function that a selector names. */
export interface Item<Kind extends ItemKind> {
  /** Where the selector names it. */
  readonly path: string
  readonly abi: AbiItem<Kind>
  /** The canonical signature, such as `Transfer(address,address,uint256)`. */
  readonly signature: string
  /** The Keccak hash of `signature`. */
  readonly hash: string
  readonly parameters: ReadonlyArray<NamedParameter>
}

/** Where events or functions are written: under their own key, or as an ABI. */
type Written<Kind extends ItemKind> = { readonly [Key in Kind | "abi"]?: typeof Signatures.Type | undefined }

const parsed = new SharedValues<{
  readonly items: ReadonlyArray<Item<ItemKind>>
  readonly problems: ReadonlyArray<Problem>
}>()

/**
 * Reads the events or functions of a selector; everything that is wrong is added to `problems`. Selectors that write them
 * alike get the same array.
 */
export const readItems = <Kind extends ItemKind>(
  kind: Kind,
  selector: Written<Kind>,
  problems: Array<Problem>,
): ReadonlyArray<Item<Kind>> => {
  const signatures = selector[kind]
  const abi = selector.abi
  const read = parsed.get(
    { kind, signatures, abi },
    () => {
      const problems: Array<Problem> = []
      return { items: parseItems(kind, signatures, abi, problems), problems }
    },
    selector,
  )
  for (const problem of read.problems) problems.push(problem)
  return read.items as ReadonlyArray<Item<Kind>>
}

const parseItems = <Kind extends ItemKind>(
  kind: Kind,
  signatures: typeof Signatures.Type | undefined,
  abi: typeof Abi.Type | undefined,
  problems: Array<Problem>,
): ReadonlyArray<Item<Kind>> => {
  if ((signatures === undefined) === (abi === undefined)) {
    const message =
      abi === undefined
        ? `is missing; ${expectedSignature(kind)}, a list of them, or abi in its place`
        : `${kind} and abi are both given; leave one out`
    problems.push({ path: kind, message })
    return []
  }
  const items: Array<Item<Kind>> = []
  const add = (path: string, read: AbiItem<Kind> | string) => {
    if (typeof read === "string") {
      problems.push({ path, message: read })
      return
    }
    const parameters = nameParameters(read.inputs)
    const wrong = parameterProblems(parameters)
    for (const message of wrong) problems.push({ path, message })
    if (wrong.length > 0) return
    // Both work alike for events.
    items.push({ path, abi: read, signature: toFunctionSignature(read), hash: toFunctionHash(read), parameters })
  }
  if (signatures === undefined) {
    const entries = entriesOf(abi)
    if (typeof entries === "string") problems.push({ path: "abi", message: entries })
    else readAbi(kind, entries, add, problems)
  } else if (Array.isArray(signatures)) {
    if (signatures.length === 0) problems.push({ path: kind, message: `the list is empty; ${expectedSignature(kind)}` })
    for (const [i, one] of signatures.entries()) add(`${kind}.${i}`, readSignature(kind, one))
  } else add(kind, readSignature(kind, signatures))
  return items
}

const readSignature = <Kind extends ItemKind>(kind: Kind, written: unknown): AbiItem<Kind> | string => {
  if (typeof written === "string" && !looksLikeJson(written)) return parseSignature(kind, written, new DeclaredTypes())
  const entries = entriesOf(written)
  if (typeof entries === "string" && typeof written === "string") return entries
  const [item] = entries
  return entries.length === 1 && Predicate.isObject(item) && item["type"] === kind
    ? readJsonItem(kind, item)
    : `${expectedSignature(kind)}, or one ABI item of type ${kind}`
}

const TYPES = new Set(["struct", "enum", "type", "contract", "interface"])

/** Keywords of declarations that are skipped unless they are of the wanted kind. */
const OTHERS = new Set(["event", "function", "error", "constructor", "fallback", "receive", "pragma", "import"])

/** The structs, enums and other types that an ABI in signatures declares. */
export const declaredTypes = (abi: ReadonlyArray<unknown>): DeclaredTypes =>
  new DeclaredTypes(
    abi.flatMap((item) => {
      if (typeof item !== "string" || item.length > MAX_SIGNATURE) return []
      const tokens = new Tokens(item)
      return TYPES.has(tokens.take()) ? [[tokens.take(), item]] : []
    }),
  )

const readAbi = <Kind extends ItemKind>(
  kind: Kind,
  abi: ReadonlyArray<unknown>,
  add: (path: string, read: AbiItem<Kind> | string) => void,
  problems: Array<Problem>,
): void => {
  const types = declaredTypes(abi)
  const before = problems.length
  let found = 0
  for (const [i, item] of abi.entries()) {
    const path = `abi.${i}`
    if (Predicate.isObject(item)) {
      // Early compilers left out the type of functions.
      if ((item["type"] ?? ("name" in item ? "function" : null)) !== kind) continue
      found++
      add(path, readJsonItem(kind, item))
      continue
    }
    const text = typeof item === "string" ? item : JSON.stringify(item)
    const keyword = new Tokens(text).peek()
    if (keyword === kind) {
      found++
      add(path, parseSignature(kind, text, types))
    } else if (TYPES.has(keyword)) {
      const message = typeProblem(text, types)
      if (message !== null) problems.push({ path, message })
    } else if (!OTHERS.has(keyword)) {
      problems.push({ path, message: `'${text.slice(0, 100)}' is not a declaration; ${expectedSignature(kind)}` })
    }
  }
  if (found === 0 && problems.length === before) problems.push({ path: "abi", message: `it has no ${kind}` })
}
