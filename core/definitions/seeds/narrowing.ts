import { isDeepStrictEqual } from "node:util"
import { Array as Arrays } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import type { StoredMonitor } from "../../storage/stored.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { changedKeys } from "../catalog/stored-definitions.ts"

/** The keys of selectors under which a further value selects more. Under any other key, it might be an exclusion. */
const ALTERNATIVES = new Set(["address", "from", "to", "event", "function", "owner", "account", "mint"])

const hashesOf = (values: unknown) => new Set(Arrays.ensure(values).map((value) => revisionOf([value])))

/** Whether `after` still has all that `before` has. Each is one value or an array of them. */
const keepsAll = (before: unknown, after: unknown): boolean => hashesOf(before).isSubsetOf(hashesOf(after))

/** Whether an edited monitor is certain to match all that it did, and to keep its own sinks. */
const keepsMatches = ({ definition: before, matchRevision }: StoredMonitor, edited: StoredMonitor): boolean => {
  const { enabled, sinks = [], network, gate, predicate, selector } = edited.definition
  if (!enabled || !keepsAll(before.sinks ?? [], sinks)) return false
  if (matchRevision === edited.matchRevision) return true
  const isWider = (key: string) => ALTERNATIVES.has(key) && keepsAll(before.selector[key], selector[key])
  return (
    isDeepStrictEqual([network, gate], [before.network, before.gate]) &&
    (predicate === null || predicate === before.predicate) &&
    changedKeys(before.selector, selector).every(isWider)
  )
}

/** Whether a monitor may lose matches or sinks that its stored version has. */
export const isNarrowed = (catalog: Catalog, edited: StoredMonitor): boolean => {
  const before = catalog.monitors.get(edited.definition.id)?.stored
  return before?.definition.enabled === true && !keepsMatches(before, edited)
}
