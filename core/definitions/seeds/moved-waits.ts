/*
 * An unchanged seed leaves API edits alone, so a changed one could undo only one half of a move. For example, the files give a
 * network 12 confirmations, the API moves them to a sink, and then that sink's file gets a new URL. No wait would be left.
 */
import { Result, Struct } from "effect"
import { type Confirmations, confirmationsOn, type DeclaredConfirmations } from "../../model/confirmations.ts"
import { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import { lostWait } from "../../model/wait-order.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { networkWaitOf } from "../catalog/network-plugin.ts"
import type { CurrentDefinitions } from "../check/definitions.ts"
import { idOf } from "./check.ts"
import type { Seed } from "./read.ts"

type WithWait = { readonly confirmations?: unknown }

const withWaitOf = (seeded: WithWait, stored: WithWait) => ({
  ...Struct.omit(stored, ["confirmations"]),
  ...Struct.pick(seeded, ["confirmations"]),
})

/**
 * A sink's confirmations with another wait on one network. One value for all becomes a map, if other networks need it.
 *
 * @param networks the ids of all networks
 */
const withWaitOn = (
  declared: DeclaredConfirmations | undefined,
  networks: ReadonlySet<string>,
  network: string,
  wait: Confirmations,
): DeclaredConfirmations => {
  if (typeof declared === "object") return { ...declared, [network]: wait }
  if (networks.size === 1) return wait
  return Object.fromEntries(Array.from(networks, (id) => [id, id === network ? wait : (declared ?? 0)]))
}

/**
 * The unchanged seeds whose wait must be put again, because a sink would otherwise wait less than both now and by the files.
 * Each keeps its other edits, including a sink's waits on other networks.
 */
export const withRestoredWaits = (
  { catalog, sinks }: CurrentDefinitions,
  plugins: Plugins["Service"],
  seeds: ReadonlyArray<Seed>,
  changed: ReadonlyArray<Seed>,
): ReadonlyArray<Seed> => {
  const restored = new Map<Seed, Seed["input"]>()
  const { network: networkSeeds = [], sink: sinkSeeds = [] } = Object.groupBy(seeds, ({ kind }) => kind)
  const networks = new Set([...catalog.networks.keys(), ...networkSeeds.map(idOf)])
  const sinkWaits = new Map<Seed, DeclaredConfirmations>()
  for (const networkSeed of networkSeeds) {
    const isNetworkChanged = changed.includes(networkSeed)
    for (const sinkSeed of sinkSeeds.filter((seed) => changed.includes(seed) !== isNetworkChanged)) {
      const network = catalog.networks.get(idOf(networkSeed))?.definition
      const sink = sinks.get(idOf(sinkSeed))?.definition
      if (network === undefined || sink === undefined) continue
      const seededNetwork = Result.getOrElse(decodeConfig(NetworkDefinition, networkSeed.input), () => network)
      const seededSink = Result.getOrElse(decodeConfig(SinkDefinition, sinkSeed.input), () => sink)
      const waitsOf = (definition: NetworkDefinition, { confirmations }: SinkDefinition) => [
        networkWaitOf(plugins, definition),
        confirmationsOn(confirmations, network.id) ?? 0,
      ]
      const mixed = isNetworkChanged ? waitsOf(seededNetwork, sink) : waitsOf(network, seededSink)
      const whole = [waitsOf(network, sink), waitsOf(seededNetwork, seededSink)]
      if (whole.some((waits) => lostWait(waits, mixed) === undefined)) continue
      const monitors = catalog.monitorsOf(network.id)
      if (!monitors.some(({ stored }) => catalog.effectiveSinks(stored.definition).includes(sink.id))) continue
      if (isNetworkChanged) {
        const wait = confirmationsOn(seededSink.confirmations, network.id) ?? 0
        const confirmations = withWaitOn(sinkWaits.get(sinkSeed) ?? sink.confirmations, networks, network.id, wait)
        sinkWaits.set(sinkSeed, confirmations)
        restored.set(sinkSeed, { ...sink, confirmations })
      } else {
        const config = withWaitOf(seededNetwork.config as WithWait, network.config as WithWait)
        restored.set(networkSeed, { ...network, config })
      }
    }
  }
  return Array.from(restored, ([seed, input]) => ({ ...seed, input }))
}
