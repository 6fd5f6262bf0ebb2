/* What an update makes of a stored definition. */
import { Predicate } from "effect"
import { pastedId } from "../../base/explorer-link.ts"
import { isPlainObject, type PlainObject } from "../../model/input.ts"

/** Applies a JSON merge patch (RFC 7396). A key whose value is `undefined` counts as omitted. */
export const mergePatch = (target: unknown, patch: PlainObject): PlainObject => {
  const merged = new Map(isPlainObject(target) ? Object.entries(target) : [])
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) merged.delete(key)
    else if (value !== undefined) merged.set(key, isPlainObject(value) ? mergePatch(merged.get(key), value) : value)
  }
  return Object.fromEntries(merged)
}

const valueOf = (object: unknown, key: string): unknown => (Predicate.isObject(object) ? object[key] : undefined)

const changes = (stored: unknown, update: unknown, key: string): boolean =>
  valueOf(update, key) !== undefined && valueOf(update, key) !== valueOf(stored, key)

const placeOf = (entry: unknown): string | null => {
  const network = valueOf(entry, "network")
  const address = valueOf(entry, "address")
  return typeof network === "string" && typeof address === "string"
    ? `${network} ${pastedId(address).toLowerCase()}`
    : null
}

/** Gives each address of a watch that omits `abi` the ABI that it has in the stored watch. */
export const withStoredAbis = (stored: unknown, watch: PlainObject): PlainObject => {
  const before = valueOf(stored, "addresses")
  const { addresses } = watch
  if (!Array.isArray(before) || !Array.isArray(addresses)) return watch
  const abis = new Map(before.map((entry) => [placeOf(entry), valueOf(entry, "abi")]))
  const withAbi = (entry: unknown) =>
    isPlainObject(entry) && entry["abi"] === undefined ? { ...entry, abi: abis.get(placeOf(entry)) } : entry
  return { ...watch, addresses: addresses.map(withAbi) }
}

/**
 * Merges an update into a stored definition, as RFC 7396 does. A new module, kind of selector or type of gate starts
 * from nothing, because a key of the same name may mean something else there: a webhook's `url` is no chat's `url`.
 */
export const mergeDefinition = (stored: PlainObject, update: PlainObject): PlainObject => {
  const kept = {
    ...stored,
    ...(changes(stored, update, "module") && { config: {} }),
    ...(changes(stored["selector"], update["selector"], "kind") && { selector: {} }),
    ...(changes(stored["gate"], update["gate"], "type") && { gate: {} }),
  }
  return withStoredAbis(stored, mergePatch(kept, update))
}
