/* Reads the ABI that a user gives for a watched address. Unlike one from a service, it is refused for any mistake. */
import { Predicate } from "effect"
import type { JsonObject, Problem } from "../../../../core/plugin/index.ts"
import { declaredTypes, readItems, type Signatures } from "../selectors/items.ts"
import { entriesOf, ITEM_TYPES } from "../selectors/json-abi.ts"
import { returnsOfText } from "../selectors/reads/signature.ts"
import { Tokens } from "../selectors/solidity.ts"
import { hashOfText } from "../wire/calls/arguments.ts"
import { addressesIn, canDelegate, holdsHash, outlineOf } from "../wire/code.ts"
import { type AbiEntry, mergeAbis, readAbi } from "./abi.ts"
import type { Route } from "./proxies.ts"

/** The most items of an ABI. The largest diamonds have about a thousand. */
const MAX_ITEMS = 5000

const KINDS = ["event", "function"] as const

const kindOf = (entry: unknown): unknown => {
  if (typeof entry === "string") return new Tokens(entry).peek()
  // Early compilers left out the type of functions.
  return Predicate.isObject(entry) ? (entry["type"] ?? ("name" in entry ? "function" : undefined)) : undefined
}

/** Turns the events and functions of a given ABI into items in JSON. The paths of its problems begin with `abi`. */
const jsonItemsOf = (written: unknown, problems: Array<Problem>): ReadonlyArray<unknown> => {
  const refuse = (message: string, path = "abi") => (problems.push({ path, message }), [])
  const entries = entriesOf(written)
  if (typeof entries === "string") return refuse(entries)
  if (entries.length > MAX_ITEMS) return refuse(`it has ${entries.length} items; at most ${MAX_ITEMS} are accepted`)
  const stray = entries.findIndex((entry) => typeof entry !== "string" && !ITEM_TYPES.has(kindOf(entry)))
  if (stray !== -1)
    return refuse(`expected a signature, or an item of the type ${[...ITEM_TYPES].join(", ")}`, `abi.${stray}`)
  const kinds = KINDS.filter((kind) => entries.some((entry) => kindOf(entry) === kind))
  if (kinds.length === 0) return refuse("it has no event and no function")
  const types = declaredTypes(entries)
  return kinds
    .flatMap((kind) => readItems(kind, { abi: entries as typeof Signatures.Type }, problems))
    .flatMap(({ path, abi }) => {
      const entry = entries[Number(path.slice("abi.".length))]
      if (typeof entry !== "string") return [entry as JsonObject]
      if (abi.type === "event") return [abi]
      const { outputs, isView } = returnsOfText(entry, types)
      if (typeof outputs === "string") return refuse(outputs, path)
      return [{ ...abi, outputs, stateMutability: isView ? "view" : "nonpayable" }] as ReadonlyArray<unknown>
    })
}

/** Says what is wrong with a given ABI. */
export const abiProblems = (written: unknown): ReadonlyArray<Problem> => {
  const problems: Array<Problem> = []
  jsonItemsOf(written, problems)
  // An entry that is no declaration is found both among the events and among the functions.
  return [...Map.groupBy(problems, ({ path }) => path).values()].map(([first]) => first!)
}

/** Reads the events and functions of a given ABI. Its `json` is an item in JSON, also where a signature was written. */
export const readGivenAbi = (written: unknown): ReadonlyArray<AbiEntry> =>
  mergeAbis([readAbi(jsonItemsOf(written, [])) ?? []])

/**
 * Adds to an ABI those entries of the last one that the code still has. A file is often rebuilt long before the upgrade,
 * and would otherwise hide the deployed events. If some code was not read, as that of a library, all events stay.
 */
export const withDeployed = (abi: ReadonlyArray<AbiEntry>, last: unknown, { codes, unexplained }: Route) => {
  // Code that delegates for a known reason, such as an upgrade, may be linked to a library too.
  const running = [...codes.values()].at(-1)!
  const hasUnreadCode =
    unexplained !== false || (canDelegate(running) && addressesIn(running).some((one) => !codes.has(one)))
  const deployed = (readAbi(last) ?? []).filter(({ item: { type }, signature }) => {
    const hash = hashOfText(signature).slice(0, type === "event" ? undefined : 10)
    return (type === "event" && hasUnreadCode) || codes.values().some((code) => holdsHash(code, hash))
  })
  return mergeAbis([abi, deployed.slice(0, MAX_ITEMS)])
}

/** Says why an ABI does not describe some bytecodes, or returns null if it does. */
export const misfitOf = (abi: ReadonlyArray<AbiEntry>, codes: ReadonlyArray<Buffer>): string | null => {
  const hashesOf = (kind: (typeof KINDS)[number]) =>
    abi.flatMap(({ item, signature }) => (item.type === kind ? [hashOfText(signature)] : []))
  const isInCode = (hash: string) => codes.some((code) => holdsHash(code, hash))
  const outlines = codes.map(outlineOf)
  const declared = hashesOf("function").map((hash) => hash.slice(0, 10))
  const dispatched = new Set(outlines.flatMap(({ selectors }) => [...selectors]))
  const lacking = [...dispatched.difference(new Set(declared))]
  if (lacking.length > 0)
    return `it lacks ${lacking.length} of the ${dispatched.size} functions there, such as ${lacking[0]}`
  // Some compilers dispatch through a table, which shows no selector.
  if (dispatched.size === 0 && 2 * declared.filter(isInCode).length <= declared.length)
    return "most of its functions were not found there"
  return outlines.some(({ hasEvents }) => hasEvents) && !hashesOf("event").some(isInCode)
    ? "it has none of the events there"
    : null
}
