import { Result } from "effect"
import { oneLine } from "../../base/defang.ts"
import { hostOf, readPrefixed } from "../../base/explorer-link.ts"
import { decodeWithoutSecrets } from "../../plugin/config/plugin-config.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { NetworkSource } from "../catalog/network-plugin.ts"

/* The same address exists on many chains, so what was pasted with it must agree with the network. */

type NamedNetwork = NetworkSource & { readonly id: string }

/** Whether a network reads the chain of a name, which may also be its own id. Undefined if nobody knows the name. */
export const readsChain = (plugins: Plugins["Service"], { id, module, config }: NamedNetwork, name: string) => {
  const plugin = plugins.source(module)
  const decoded = plugin?.readsChain && Result.getOrUndefined(decodeWithoutSecrets(plugin, config))
  const verdict = decoded === undefined ? undefined : plugin!.readsChain!(decoded, name)
  const isOwn = [id, module.replace(/-rpc$/, "")].some((own) => own.toLowerCase() === name.toLowerCase())
  return isOwn && verdict !== "no" ? "yes" : verdict
}

/** Why a pasted address may be meant for another network. It `isOther` unless the network may read that chain. */
export const chainDoubt = (plugins: Plugins["Service"], network: NamedNetwork, pasted: string) => {
  const prefix = readPrefixed(pasted)?.prefix
  const name = prefix ?? hostOf(pasted)
  const verdict = name === null ? "yes" : readsChain(plugins, network, name)
  if (verdict === "yes" || (verdict === undefined && prefix === undefined)) return null
  const what = prefix === undefined ? oneLine(name!, 100) : `the prefix ${prefix}:`
  const text =
    verdict === undefined
      ? `${what} is not known; leave it out if the network "${network.id}" reads that chain`
      : `${what} names another chain than the network "${network.id}" reads; if you mean that chain, choose its network`
  const canTell = plugins.source(network.module)?.readsChain !== undefined
  return { text, isOther: canTell && verdict !== "maybe" }
}
