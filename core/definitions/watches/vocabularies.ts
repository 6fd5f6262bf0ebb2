import type { Json } from "../../model/fields.ts"
import { addressKey } from "../../model/watch.ts"
import type { WatchTable } from "./watch-table.ts"

const cache = new WeakMap<WatchTable, { readonly changes: number; readonly byKey: ReadonlyMap<string, Json> }>()

/**
 * The vocabularies of all derivations, by `addressKey`. Several addresses can have the same controller. That
 * controller's own derivation then counts if it has one, and otherwise the one that was inspected last.
 */
const vocabulariesIn = ({ derivations }: WatchTable): ReadonlyMap<string, Json> => {
  const oldestFirst = [...derivations.values()].toSorted((a, b) => (a.inspectedAt ?? 0) - (b.inspectedAt ?? 0))
  const all = oldestFirst.flatMap(({ network, address: own, vocabularies = {} }) =>
    Object.entries(vocabularies).map(([address, vocabulary]) => ({ network, address, vocabulary, own })),
  )
  const ownLast = [...all, ...all.filter(({ address, own }) => address === own)]
  return new Map(ownLast.map((one) => [addressKey(one), one.vocabulary]))
}

/** Returns the look-up of what inspections have stored for wording the events of a network's canonical addresses. */
export const vocabulariesOn =
  (watches: WatchTable, network: string) =>
  (address: string): Json | undefined => {
    if (cache.get(watches)?.changes !== watches.changes)
      cache.set(watches, { changes: watches.changes, byKey: vocabulariesIn(watches) })
    return cache.get(watches)!.byKey.get(addressKey({ network, address }))
  }
