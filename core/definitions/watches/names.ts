import type { NetworkDefinition } from "../../model/resource.ts"
import type { Catalog } from "../catalog/catalog.ts"

const cache = new WeakMap<NetworkDefinition, { readonly changes: number; readonly named: NetworkDefinition }>()

/**
 * A network with all names of its addresses: those that watches give override its own, which override those that
 * inspections found. It is the same object until one of them changes.
 */
export const namedNetwork = ({ networks, watches }: Catalog, id: string): NetworkDefinition | undefined => {
  const network = networks.get(id)?.definition
  if (network === undefined || watches.addresses.size === 0) return network
  const cached = cache.get(network)
  if (cached?.changes === watches.changes) return cached.named
  const isHere = (one: { readonly network: string }) => one.network === id
  const found = [...watches.derivations.values()].filter(isHere).flatMap(({ names }) => Object.entries(names))
  const given = [...watches.addresses.values()]
    .filter(isHere)
    .flatMap(({ address, written: { name } }) => (name ? [[address, name] as const] : []))
  // An address may be written in several ways, and its last entry counts.
  const names = new Map<string, string>()
  for (const [address, name] of [...found, ...Object.entries(network.names ?? {}), ...given]) {
    names.delete(address)
    names.set(address, name)
  }
  const named = { ...network, names: Object.fromEntries(names) }
  cache.set(network, { changes: watches.changes, named })
  return named
}
