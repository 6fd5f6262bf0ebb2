/* Watches that the seeds or the program defined once, and define no longer. */
import { Predicate } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import { pastedId } from "../../base/explorer-link.ts"
import { addressKey } from "../../model/watch.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { StoredWatch } from "../../storage/stored.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { pluginOfNetwork } from "../catalog/network-plugin.ts"
import type { Seed } from "../seeds/read.ts"
import { entriesOf } from "./watch-table.ts"

/**
 * Removes from left-over watches the addresses that `takers` have, as when an id was renamed while no server ran.
 * Returns the watches that have lost some addresses, and the ids of those that have lost all.
 */
export const handOver = (catalog: Catalog, takers: ReadonlyArray<StoredWatch>, leftovers: Iterable<string>) => {
  const taken = new Set(takers.flatMap(entriesOf).map(addressKey))
  const reduced: Array<StoredWatch> = []
  const emptied = new Set<string>()
  for (const id of leftovers) {
    const stored = catalog.watches.all.get(id)!
    const remaining = entriesOf(stored).filter((entry) => !taken.has(addressKey(entry)))
    if (remaining.length === stored.canonical.length) continue
    const definition = { ...stored.definition, addresses: remaining.map(({ written }) => written) }
    if (remaining.length === 0) emptied.add(id)
    else
      reduced.push({ definition, revision: revisionOf(definition), canonical: remaining.map(({ address }) => address) })
  }
  return { reduced, emptied }
}

/** The `addressKey` of an address as a seed writes it. Null unless it is one of a stored network. */
export const keyOfWritten = (catalog: Catalog, plugins: Plugins["Service"], network: string, written: string) => {
  const definition = catalog.networks.get(network)?.definition
  const address = definition && pluginOfNetwork(plugins, definition)?.address.parse(pastedId(written))
  return address ? addressKey({ network, address }) : null
}

/**
 * Whether a stored watch has only what a seed gave it. It has more if the API has added an address, or if another
 * server has applied a later version of the file.
 */
export const isWithinSeed = (catalog: Catalog, plugins: Plugins["Service"], id: string, seed: Seed): boolean => {
  const written = [seed.input["addresses"]].flat().filter(Predicate.isObject)
  const inSeed = new Set(
    written.map(({ network, address }) => keyOfWritten(catalog, plugins, String(network), String(address))),
  )
  return (
    catalog.seeds.recordOf("watch", id)?.hash === seed.hash &&
    entriesOf(catalog.watches.all.get(id)!).every((entry) => inSeed.has(addressKey(entry)))
  )
}
