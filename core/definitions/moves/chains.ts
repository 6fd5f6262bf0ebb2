/* Tells which chain a network reads. */
import { Effect, Result, Struct } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { decodeWithoutSecrets } from "../../plugin/config/plugin-config.ts"
import { RECREATED_KEY } from "../../plugin/contract/batch.ts"
import type { SourcePlugin } from "../../plugin/contract/source.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import { decodedConfigOf } from "../catalog/network-plugin.ts"
import { deletedNetworkRecord } from "./notes.ts"
import { askSource, type MoveParts } from "./parts.ts"

const impliedChains = new WeakMap<NetworkDefinition, string | undefined>()

/**
 * Names the chain of a source without `chainOf` by its config apart from `start`. A source that cannot start at a given
 * number has none, because its cursors may only count what one network has received.
 */
const impliedChainOf = (plugin: SourcePlugin, network: NetworkDefinition): string | undefined => {
  if (!impliedChains.has(network)) {
    const rest = Struct.omit(network.config, ["start"])
    const canStart = plugin.resumable && Result.isSuccess(decodeWithoutSecrets(plugin, { ...rest, start: 1 }))
    impliedChains.set(network, canStart ? revisionOf(rest) : undefined)
  }
  return impliedChains.get(network)
}

/** The chain that a network's config names. It is null if only its nodes know, and undefined if its source has no chains. */
export const namedChainOf = (plugins: Plugins["Service"], network: NetworkDefinition): string | null | undefined => {
  const plugin = plugins.source(network.module)
  if (plugin?.chainOf === undefined) return plugin && impliedChainOf(plugin, network)
  return Result.getOrUndefined(Result.map(decodedConfigOf(plugin, network), plugin.chainOf))
}

export const mayBeOneChain = (a: string | null | undefined, b: string | null | undefined): boolean =>
  a !== undefined && b !== undefined && (a === null || b === null || a === b)

/** Whether two networks with different ids may read the same chain, as far as their configs tell. */
export const areSiblings = (plugins: Plugins["Service"], a: NetworkDefinition, b: NetworkDefinition): boolean =>
  a.id !== b.id && a.module === b.module && mayBeOneChain(namedChainOf(plugins, a), namedChainOf(plugins, b))

/** Whether the configs of two networks name the same chain, so that their primaries are the same blocks. */
export const nameOneChain = (plugins: Plugins["Service"], a: NetworkDefinition, b: NetworkDefinition): boolean => {
  if (a.module !== b.module) return false
  const chain = namedChainOf(plugins, a)
  return chain != null && chain === namedChainOf(plugins, b)
}

/** Like `namedChainOf`, but asks the nodes if the config names no chain. */
export const findChain = (parts: MoveParts, network: NetworkDefinition): Effect.Effect<string | null | undefined> => {
  const named = namedChainOf(parts.plugins, network)
  return named === null
    ? askSource(parts, network, ({ chainOfNodes }) => chainOfNodes ?? Effect.succeed(null))
    : Effect.succeed(named)
}

/** Whether a network has found that its stream was recreated. No other network can then read its events again. */
export const wasRecreated = Effect.fnUntraced(function* ({ storage }: MoveParts, network: string) {
  const [record] = yield* storage.records(network, { after: { key: RECREATED_KEY, value: "" }, limit: 1 })
  return record?.key === RECREATED_KEY
})

/** The notes that keep the chains of networks which are about to be deleted. The ranges of their matches stay stored. */
export const notesOfDeleted = Effect.fnUntraced(function* (parts: MoveParts, ids: Iterable<string>) {
  const records: Array<SeedRecord> = []
  for (const id of ids) {
    if (yield* wasRecreated(parts, id)) continue
    const network = parts.catalog.networks.get(id)?.definition
    const chain = network && (yield* findChain(parts, network))
    const readTo = chain === undefined ? null : (yield* parts.storage.pipeline(id))?.committed
    if (readTo != null) records.push(deletedNetworkRecord(id, { module: network!.module, chain: chain!, readTo }))
  }
  return records
})
