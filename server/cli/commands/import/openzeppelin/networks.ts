import { AnyNetwork, EvmNetwork } from "./format.ts"
import { idOf } from "./names.ts"
import type { Output } from "./output.ts"
import type { Source } from "./read.ts"

const UNUSED = [
  "cron_schedule",
  "block_time_ms",
  "max_past_blocks",
  "recovery_config",
  "store_blocks",
  "network_passphrase",
] as const

const convert = (source: Source, network: EvmNetwork, output: Output): string | null => {
  const { notes } = source
  const byWeight = network.rpc_urls
    .map(({ type_: type, url, weight }, index) => ({
      index,
      url,
      weight: weight ?? 100,
      isSocket: type?.toLowerCase() === "ws_rpc",
    }))
    .toSorted((a, b) => b.weight - a.weight)
  for (const { index } of byWeight.filter(({ weight }) => weight <= 0))
    notes.add(`rpc_urls.${index} is left out: its weight is 0, so it was never used.`)
  const used = byWeight.filter(({ weight }) => weight > 0)
  const nodes = used.filter(({ isSocket }) => !isSocket)
  const [socket, ...otherSockets] = used.filter(({ isSocket }) => isSocket)
  if (nodes.length === 0) {
    notes.add('Left out: rpc_urls has no URL of the type "rpc" with a weight above 0.')
    return null
  }
  const unused = UNUSED.filter((key) => (network[key] ?? null) !== null)
  if (unused.length > 0) notes.add(`${unused.join(", ")}: left out. A network follows the head, and skips no block.`)
  if (nodes.length > 1) notes.add("The weights of rpc_urls became their order: the first healthy node is used.")
  for (const { index } of otherSockets) notes.add(`rpc_urls.${index} is left out: a network has one ws_url.`)

  const id = output.ids.networks.take(idOf(network.slug, "network"))
  const config = {
    chain_id: network.chain_id,
    urls: nodes.map(({ url }) => output.variables.of(url, `RPC_URL_${id}`, source)),
    ws_url: socket && output.variables.of(socket.url, `WS_URL_${id}`, source),
    confirmations: network.confirmation_blocks ?? undefined,
  }
  output.add("networks", source, {
    definition: { id, module: "evm-rpc", config },
    header: network.name ? [`Its name was: ${network.name}`] : [],
    comments: { config: "It starts at the head. To continue where the other program stopped, add start: BLOCK." },
  })
  output.idle.add(id)
  return id
}

/** Converts the networks. Returns the id for each slug, or null if its network is left out. */
export const importNetworks = (sources: ReadonlyArray<Source>, output: Output): ReadonlyMap<string, string | null> => {
  const ids = new Map<string, string | null>()
  for (const source of sources) {
    const { slug, network_type: type } = source.peek(AnyNetwork) ?? {}
    if (slug === undefined) continue
    if (ids.has(slug)) source.problems.push(`slug: another network is called ${slug} too; remove or rename one`)
    const isEvm = type!.trim().toUpperCase() === "EVM"
    if (!isEvm) source.notes.add(`Left out: its network_type is "${type}", and only EVM networks are imported.`)
    const network = isEvm ? source.decode(EvmNetwork) : null
    ids.set(slug, network && convert(source, network, output))
  }
  return ids
}
