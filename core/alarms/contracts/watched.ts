/* The addresses that the watches and monitors of a network name. Lists and factories are not expanded. */
import { Effect } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { textsWatchedBy } from "../../definitions/catalog/monitor-search.ts"
import { idOf, type MonitorEntry } from "../../definitions/catalog/monitor-table.ts"
import type { WatchTable } from "../../definitions/watches/watch-table.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { addressKey } from "../../model/watch.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"

export interface WatchedAddress {
  readonly canonical: string
  readonly name: string | null
  readonly watch: string | null
  /** A unique key, by which the addresses of all networks are sorted. */
  readonly key: string
  /** The ids of the monitors that name the address, and of those that it derives. */
  readonly monitors: ReadonlyArray<string>
}

export interface Watched {
  readonly plugin: SourcePlugin
  /** The watched addresses, those with a name first. */
  readonly ordered: ReadonlyArray<WatchedAddress>
  readonly byMonitor: ReadonlyMap<string, ReadonlySet<string>>
  /** The names of all addresses of the network, by their canonical form. */
  readonly names: ReadonlyMap<string | null, string>
}

export const findWatched = Effect.fnUntraced(function* (
  plugin: SourcePlugin,
  network: NetworkDefinition,
  entries: ReadonlyArray<MonitorEntry>,
  watches: WatchTable,
): Effect.fn.Return<Watched> {
  const names = new Map<string | null, string>()
  yield* forEachYielding(Object.entries(network.names ?? {}), ([text, name]) => {
    names.set(plugin.address.parse(text), name)
  })
  const byMonitor = new Map(entries.map((entry) => [idOf(entry), new Set<string>()]))
  const byAddress = new Map<string, Array<string>>()
  const texts = entries
    .values()
    .flatMap(({ stored: { definition } }) =>
      textsWatchedBy(plugin, definition.selector).map((text) => [definition.id, text] as const),
    )
  yield* forEachYielding(texts, ([id, text]) => {
    const canonical = plugin.address.parse(text)
    if (canonical === null || byMonitor.get(id)!.has(canonical)) return
    byMonitor.get(id)!.add(canonical)
    byAddress.getOrInsert(canonical, []).push(id)
  })
  for (const [key, { network: id, address }] of watches.addresses) {
    if (id !== network.id) continue
    const derived = watches.derivations.get(key)?.monitors ?? []
    byAddress.set(address, [...new Set([...(byAddress.get(address) ?? []), ...derived])].toSorted())
  }
  const all = Array.from(byAddress, ([canonical, monitors]) => {
    const watch = watches.addresses.get(addressKey({ network: network.id, address: canonical }))?.watch ?? null
    const name = names.get(canonical) ?? null
    const key = [network.id, name === null ? "1" : `0${name.toLowerCase()}`, canonical].join("\0")
    return { canonical, name, watch, key, monitors }
  })
  return { plugin, ordered: all.toSorted((a, b) => (a.key < b.key ? -1 : 1)), byMonitor, names }
})
