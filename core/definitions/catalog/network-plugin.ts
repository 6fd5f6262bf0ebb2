import { Result } from "effect"
import type { Confirmations } from "../../model/confirmations.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { covers } from "../../model/wait-order.ts"
import { decodeWithoutSecrets } from "../../plugin/config/plugin-config.ts"
import type { PaymentScope, SourcePlugin } from "../../plugin/contract/source.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { ExtendedSource } from "../../plugin/config/decode-selector.ts"

/** The parts of a network that choose its source. In a refused definition, the config may be absent or invalid. */
export type NetworkSource = Pick<NetworkDefinition, "module"> & Partial<Pick<NetworkDefinition, "config">>

/** The results of `pluginOfNetwork`, so that each is made once per network, not for each of its monitors. */
const narrowed = new WeakMap<NetworkSource, { readonly reports: object; readonly plugin: ExtendedSource }>()

/**
 * A network's source plugin, with its extensions, and with the addresses and selectors that its config allows. Undefined
 * if it is not loaded.
 */
export const pluginOfNetwork = (plugins: Plugins["Service"], network: NetworkSource): ExtendedSource | undefined => {
  const from = plugins.source(network.module)
  if (from === undefined) return undefined
  const { reports } = plugins
  if (narrowed.get(network)?.reports !== reports) {
    const own =
      from.forNetwork && Result.getOrUndefined(Result.map(decodeWithoutSecrets(from, network.config), from.forNetwork))
    const findExtension = plugins.extensionsFor(network.module)
    const paymentFiltersOf =
      from.paymentScopeOf && ((selector: unknown) => paymentScopeOn(from, network, selector)?.filters)
    const added = { ...own, findExtension, paymentFiltersOf }
    // A class instance has members that a spread leaves out.
    const plugin = own || findExtension || paymentFiltersOf ? Object.setPrototypeOf({ ...from, ...added }, from) : from
    narrowed.set(network, { reports, plugin })
  }
  return narrowed.get(network)!.plugin
}

const configs = new WeakMap<NetworkSource, { plugin: SourcePlugin; config: Result.Result<unknown, unknown> }>()

/** The decoded config of a network. It is kept, so that it is not decoded again for each of the network's monitors. */
export const decodedConfigOf = (plugin: SourcePlugin, network: NetworkSource): Result.Result<unknown, unknown> => {
  if (configs.get(network)?.plugin.config !== plugin.config) {
    configs.set(network, { plugin, config: decodeWithoutSecrets(plugin, network.config) })
  }
  return configs.get(network)!.config
}

/** What a source says about a selector on a network. Undefined if it does not tell, or the selector pays nothing. */
export const paymentScopeOn = (
  plugin: SourcePlugin,
  network: NetworkSource,
  selector: unknown,
): PaymentScope | undefined => {
  if (plugin.paymentScopeOf === undefined) return undefined
  const config = decodedConfigOf(plugin, network)
  return Result.isSuccess(config) ? plugin.paymentScopeOf(selector, config.success) : undefined
}

/** The confirmations that a network itself waits for. Null if its plugin is not loaded, or refuses its config. */
export const networkWaitOrNull = (plugins: Plugins["Service"], network: NetworkDefinition): Confirmations | null => {
  const plugin = plugins.source(network.module)
  if (plugin === undefined) return null
  if (plugin.networkWait === undefined) return 0
  return Result.match(decodedConfigOf(plugin, network), { onSuccess: plugin.networkWait, onFailure: () => null })
}

/** The confirmations that a network is known to wait for. It is 0 if its source does not say. */
export const networkWaitOf = (plugins: Plugins["Service"], network: NetworkDefinition): Confirmations =>
  networkWaitOrNull(plugins, network) ?? 0

/** Whether a change of a network may shorten its own wait. */
export const shortensNetworkWait = (
  plugins: Plugins["Service"],
  before: NetworkDefinition,
  after: NetworkDefinition,
): boolean => !covers(networkWaitOf(plugins, after), networkWaitOf(plugins, before))
