import { Predicate } from "effect"
import type { AbiEvent, AbiFunction } from "viem"
import { toEventSignature, toFunctionSignature } from "viem/utils"
import type { JsonObject } from "../../../../core/plugin/index.ts"
import { entriesOf, readJsonItem } from "../selectors/json-abi.ts"
import { nameParameters, parameterProblems } from "../wire/abi.ts"

/** An event or function that a selector accepts. */
export interface AbiEntry {
  /** The entry as the ABI service gave it. */
  readonly json: JsonObject
  readonly item: AbiEvent | AbiFunction
  /** The canonical signature, such as `transfer(address,uint256)`. */
  readonly signature: string
}

const entryOf = (json: JsonObject): ReadonlyArray<AbiEntry> => {
  // Early compilers left out the type of functions.
  const type = json["type"] ?? "function"
  if (type !== "event" && type !== "function") return []
  const item = readJsonItem(type, json)
  if (typeof item === "string" || parameterProblems(nameParameters(item.inputs)).length > 0) return []
  return [{ json, item, signature: item.type === "event" ? toEventSignature(item) : toFunctionSignature(item) }]
}

const isItem = (entry: unknown): entry is JsonObject =>
  Predicate.isObject(entry) && typeof (entry["type"] ?? entry["name"]) === "string"

/** The usable events and functions of an ABI in JSON; null if it is none. */
export const readAbi = (written: unknown): ReadonlyArray<AbiEntry> | null => {
  const entries = written === undefined || written === "" ? "" : entriesOf(written)
  return typeof entries !== "string" && entries.every(isItem) ? entries.flatMap(entryOf) : null
}

/** The errors of an ABI in JSON. They are encoded like calls, and so are read as functions. */
export const readErrors = (written: unknown): ReadonlyArray<AbiEntry> => {
  const entries = entriesOf(written)
  if (typeof entries === "string") return []
  return entries
    .filter(isItem)
    .flatMap((json) => (json["type"] === "error" ? entryOf({ ...json, type: "function" }) : []))
}

const indexedIn = ({ item }: AbiEntry) =>
  item.type === "event" ? item.inputs.filter(({ indexed }) => indexed).length : null

/** Merges ABIs. Of entries that logs or calls cannot tell apart it keeps the first, because a selector refuses such pairs. */
export const mergeAbis = (abis: ReadonlyArray<ReadonlyArray<AbiEntry>>): ReadonlyArray<AbiEntry> =>
  Array.from(
    Map.groupBy(abis.flat(), (entry) => `${entry.signature} ${indexedIn(entry)}`).values(),
    ([first]) => first!,
  )

const MAX_ROLE_LENGTH = 64

/** Matches the name of a getter that may return a role: a constant, or anything that speaks of one. */
const ROLE_GETTER = /^(?!.*(?:TYPE_?HASH|SEPARATOR|SLOT))[A-Z][A-Z\d_]*$|[Rr]ole|ROLE/

export const isView = ({ json }: AbiEntry): boolean =>
  json["stateMutability"] === "view" || json["stateMutability"] === "pure" || json["constant"] === true

const returnsHash = ({ json: { outputs } }: AbiEntry): boolean =>
  Array.isArray(outputs) &&
  outputs.length === 1 &&
  Predicate.hasProperty(outputs[0], "type") &&
  outputs[0].type === "bytes32"

/** Lists the names of the getters that may return the id of a role. */
export const roleGettersIn = (abi: ReadonlyArray<AbiEntry>): ReadonlyArray<string> =>
  abi.some(({ item }) => /role|_PERMISSION_ID$/i.test(item.name))
    ? abi
        .filter((entry) => entry.item.inputs.length === 0 && isView(entry) && returnsHash(entry))
        .map(({ item }) => item.name)
        .filter((name) => name.length <= MAX_ROLE_LENGTH && name !== "DEFAULT_ADMIN_ROLE" && ROLE_GETTER.test(name))
    : []
