import { Predicate } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { WatchTarget } from "./targets.ts"

/* Finds the addresses for which the operator vouches. If one of them is a token, its loss can page. */

/** The values at the ends of some JSON. */
export const leavesOf = (json: unknown): ReadonlyArray<unknown> =>
  Array.isArray(json) || Predicate.isObject(json) ? Object.values(json).flatMap(leavesOf) : [json]

/** Gives the canonical addresses that a target's watch has on its network, including its own. */
export const addressesByWatch = (targets: ReadonlyArray<WatchTarget>) => {
  const byWatch = Map.groupBy(targets, ({ watch }) => watch)
  const addresses = new Map(Array.from(byWatch, ([watch, own]) => [watch, own.map(({ address }) => address)]))
  return ({ watch }: WatchTarget): ReadonlyArray<string> => addresses.get(watch) ?? []
}

/**
 * Finds the addresses that selectors name together with `address`. A watch vouches for them at its first inspection, so
 * that a monitor which `add` wrote for a token still pages after the watch has taken it over.
 *
 * @param parse gives the canonical form of an address, or null for another text
 */
export const namedBeside = (
  address: string,
  selectors: ReadonlyArray<unknown>,
  parse: (text: string) => string | null,
): ReadonlyArray<string> => {
  const wanted = address.toLowerCase()
  return selectors.flatMap((selector) => {
    const texts = leavesOf(selector).filter(Predicate.isString)
    return texts.some((text) => text.toLowerCase() === wanted) ? texts.flatMap((text) => parse(text) ?? []) : []
  })
}

/** The selectors of a network's monitors that can page, without those that were derived for other addresses. */
export const selectorsBeside = (catalog: Catalog, { network, key }: WatchTarget): ReadonlyArray<unknown> => {
  const { watches } = catalog
  const own = watches.derivations.get(key)?.monitors ?? []
  return catalog
    .monitorsOf(network)
    .map(({ stored }) => stored.definition)
    .filter(({ id }) => !watches.isDerived(id) || (own.includes(id) && !watches.onlyWarns(id)))
    .map(({ selector }) => selector)
}
