import { Predicate } from "effect"
import { formatCount } from "../../base/format.ts"
import { firstFew, shortened } from "../../base/text.ts"
import { canonicalJson } from "../../model/canonical.ts"
import type { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import { shownConfig } from "../../plugin/secrets/mask.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { changedKeys, type DefinedKind, type Definition } from "../catalog/stored-definitions.ts"
import { toSeed } from "./keys.ts"

/** The old and the new value of a key, as short text for people. Null where the key is not set. */
export interface Difference {
  readonly key: string
  readonly before: string | null
  readonly after: string | null
}

const MAX_LENGTH = 300
const MAX_ITEMS = 10

/** How much of two long values is shown before the place where they differ. */
const CONTEXT = 40

type Changed = readonly [key: string, before: unknown, after: unknown]

/**
 * The keys that differ between two definitions, with both values. It goes only two levels deep, because the keys
 * further down in a config may be part of a secret.
 */
export const changedValues = (before: object, after: object): ReadonlyArray<Changed> => {
  const was = toSeed(before)
  const is = toSeed(after)
  return changedKeys(was, is).flatMap((key): ReadonlyArray<Changed> => {
    const old = was[key]
    const fresh = is[key]
    if (!Predicate.isObject(old) || !Predicate.isObject(fresh)) return [[key, old, fresh]]
    return changedKeys(old, fresh).map((inner) => [`${key}.${inner}`, old[inner], fresh[inner]])
  })
}

/** The items that only one version of a collection has, and a count of the others. */
export const itemsText = (items: ReadonlyArray<string>, unchanged: number, show = (item: string) => item): string =>
  `[${firstFew(items, MAX_ITEMS, (item) => shortened(show(item), MAX_LENGTH))}] and ${formatCount(unchanged)} unchanged`

const differenceOf = ([key, before, after]: Changed): Difference => {
  const [was = "", is = ""] = [before, after].map((value) => (Predicate.isNullish(value) ? "" : canonicalJson(value)))
  if (Math.max(was.length, is.length) <= MAX_LENGTH) return { key, before: was || null, after: is || null }
  if (Array.isArray(before) && Array.isArray(after)) {
    const old = new Set(before.map(canonicalJson))
    const fresh = new Set(after.map(canonicalJson))
    const removed = [...old.difference(fresh)]
    const added = [...fresh.difference(old)]
    const unchanged = old.size - removed.length
    if (removed.length + added.length > 0)
      return { key, before: itemsText(removed, unchanged), after: itemsText(added, unchanged) }
  }
  let same = 0
  while (same < was.length && was[same] === is[same]) same++
  const excerpt = (text: string) =>
    shortened(same > CONTEXT ? `…${text.slice(same - CONTEXT)}` : text, MAX_LENGTH) || null
  return { key, before: excerpt(was), after: excerpt(is) }
}

/** Compares two definitions as the API shows them, so a key is missing if only its secret changes. */
export const differencesOf = (
  plugins: Plugins["Service"],
  kind: DefinedKind,
  before: Definition,
  after: Definition,
): ReadonlyArray<Difference> => {
  const masked = (definition: Definition) => {
    if (kind !== "network" && kind !== "sink") return definition
    const { module, config } = definition as NetworkDefinition | SinkDefinition
    const plugin = kind === "sink" ? plugins.sink(module) : plugins.source(module)
    return { ...definition, config: shownConfig(config, plugin) }
  }
  return changedValues(masked(before), masked(after)).map(differenceOf)
}
