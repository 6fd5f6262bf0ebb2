/*
 * An unchanged seed leaves API edits alone, so a changed one could undo only one half of a move. For example, the files give a
 * network 12 confirmations, the API moves them to a sink, and then that sink's file gets a new URL. No wait would be left.
 */
import { Result, Struct } from "effect"
import { confirmationsOn, covers, longerWait } from "../../model/confirmations.ts"
import { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { CurrentDefinitions } from "../check-definitions.ts"
import { networkWaitOf } from "../network-plugin.ts"
import { idOf } from "./check.ts"
import type { Seed } from "./read.ts"

type WithWait = { readonly confirmations?: unknown }

const withWaitOf = (seeded: WithWait, stored: WithWait) => ({
  ...Struct.omit(stored, ["confirmations"]),
  ...Struct.pick(seeded, ["confirmations"]),
})

/**
 * The unchanged seeds whose wait must be put again, because a sink would otherwise wait less than both now and by the files.
 * Each keeps its other edits.
 */
export const withRestoredWaits = (
  { catalog, sinks }: CurrentDefinitions,
  plugins: Plugins["Service"],
  seeds: ReadonlyArray<Seed>,
  changed: ReadonlyArray<Seed>,
): ReadonlyArray<Seed> => {
  const restored = new Map<Seed, Seed["input"]>()
  const { network: networkSeeds = [], sink: sinkSeeds = [] } = Object.groupBy(seeds, ({ kind }) => kind)
  for (const networkSeed of networkSeeds) {
    const isNetworkChanged = changed.includes(networkSeed)
    for (const sinkSeed of sinkSeeds.filter((seed) => changed.includes(seed) !== isNetworkChanged)) {
      const network = catalog.networks.get(idOf(networkSeed))?.definition
      const sink = sinks.get(idOf(sinkSeed))?.definition
      if (network === undefined || sink === undefined) continue
      const seededNetwork = Result.getOrElse(decodeConfig(NetworkDefinition, networkSeed.input), () => network)
      const seededSink = Result.getOrElse(decodeConfig(SinkDefinition, sinkSeed.input), () => sink)
      const waitOf = (definition: NetworkDefinition, { confirmations }: SinkDefinition) =>
        longerWait(networkWaitOf(plugins, definition), confirmationsOn(confirmations, network.id) ?? 0)
      const mixed = isNetworkChanged ? waitOf(seededNetwork, sink) : waitOf(network, seededSink)
      if (covers(mixed, waitOf(network, sink)) || covers(mixed, waitOf(seededNetwork, seededSink))) continue
      const monitors = catalog.monitorsOf(network.id)
      if (!monitors.some(({ stored }) => catalog.effectiveSinks(stored.definition).includes(sink.id))) continue
      if (isNetworkChanged) restored.set(sinkSeed, withWaitOf(seededSink, sink))
      else
        restored.set(networkSeed, {
          ...network,
          config: withWaitOf(seededNetwork.config as WithWait, network.config as WithWait),
        })
    }
  }
  return Array.from(restored, ([seed, input]) => ({ ...seed, input }))
}
