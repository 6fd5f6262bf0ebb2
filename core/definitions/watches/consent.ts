/* An inspection can reveal an address to a third party, so a network must allow or forbid that before it has a watch. */
import { Result } from "effect"
import type { Problem } from "../../model/problem.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { decodedConfigOf, type NetworkSource } from "../catalog/network-plugin.ts"

/** What a network has yet to allow or forbid. Undefined if there is nothing, or if its config cannot be read. */
export const missingConsentOf = (plugins: Plugins["Service"], network: NetworkSource) => {
  const plugin = plugins.source(network.module)
  if (plugin?.missingConsent === undefined) return undefined
  return Result.getOrUndefined(Result.map(decodedConfigOf(plugin, network), plugin.missingConsent))
}

/** The problem of a network that cannot have a watch yet. */
export const consentProblem = (plugins: Plugins["Service"], network: NetworkSource): Problem | undefined => {
  const missing = missingConsentOf(plugins, network)
  if (missing === undefined) return undefined
  const message = `must say whether to ${missing.action}: set config.${missing.key} to {} to allow it, or to false to forbid it`
  return { path: "config", message }
}

export const hasWatch = ({ watches }: Catalog, id: string): boolean =>
  watches.addresses.values().some(({ network }) => network === id)

/**
 * A network as its inspections see it. Only 0.12.0 and earlier releases stored a watch on a network that has not decided.
 * They took the consent for granted, and without it the watch would lose monitors.
 */
export const withEarlierConsent = (
  plugins: Plugins["Service"],
  catalog: Catalog,
  network: NetworkDefinition,
): NetworkDefinition => {
  const missing = missingConsentOf(plugins, network)
  if (missing === undefined || !hasWatch(catalog, network.id)) return network
  return { ...network, config: { ...network.config, [missing.key]: {} } }
}
