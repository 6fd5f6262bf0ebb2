/* An action applies a payment with its first confirmed match, so of two networks of one chain, the shallower one decides. */
import { confirmationsOn } from "../../model/confirmations.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { lostWait } from "../../model/wait-order.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { networkWaitOf } from "../catalog/network-plugin.ts"
import { areSiblings } from "../moves/chains.ts"
import { actionsOf, reportsPayments } from "./counted-once.ts"

/** Warns if an action gets this monitor's payments after fewer confirmations than those of another monitor of its chain. */
export const unevenDepthWarnings = (
  catalog: Catalog,
  plugins: Plugins["Service"],
  monitor: string,
): ReadonlyArray<string> => {
  const networkOf = (id: string) => {
    const entry = catalog.monitors.get(id)
    if (!entry?.stored.definition.enabled || !reportsPayments(entry)) return undefined
    return catalog.networks.get(entry.stored.definition.network)?.definition
  }
  const own = networkOf(monitor)
  if (own === undefined) return []
  return actionsOf(catalog, monitor).flatMap(({ name, on, standing, confirmations }) => {
    const waitsOn = (network: NetworkDefinition) => [
      confirmationsOn(confirmations, network.id) ?? 0,
      networkWaitOf(plugins, network),
    ]
    const networks = on.flatMap((one) => (standing && one.kind === "match" ? (networkOf(one.monitor) ?? []) : []))
    return [...new Set(networks)].flatMap((other) => {
      const wait = areSiblings(plugins, own, other) ? lostWait(waitsOn(other), waitsOn(own)) : undefined
      return wait === undefined
        ? []
        : `action "${name}" may wait for fewer confirmations on network "${own.id}" than on network "${other.id}" of the same chain, so a payment that both report is credited early; set the action's confirmations to ${wait} on both`
    })
  })
}
