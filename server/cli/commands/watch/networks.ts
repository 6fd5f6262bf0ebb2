import { Effect, Predicate } from "effect"
import { hostOf, oneLine, pastedId, readPrefixed } from "../../../../core/base/for-server.ts"
import { decodeDefinition, pluginOfNetwork, readsChain } from "../../../../core/definitions/for-server.ts"
import {
  addressFault,
  type AddressFormat,
  addressKey,
  NetworkDefinition,
  type WatchedAddress,
} from "../../../../core/model/for-server.ts"
import { Plugins } from "../../../../core/services/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import type { ReadSeeds } from "../../runtime/offline.ts"
import { PROGRAM } from "../../terminal/hints.ts"
import { refused, refusedSeed } from "../backtest/monitor-file.ts"
import type { Row } from "./rows.ts"

/* Finds the network of an address, without asking a node. */

interface Network extends NetworkDefinition {
  readonly format: AddressFormat
}

export type Placement =
  | { readonly entry: WatchedAddress }
  /** No network reads this chain. */
  | { readonly chain: string }
  | { readonly problem: string }

/**
 * Reads the networks of the seeds, and returns functions that find the network of an address. `flag` is the value of
 * `--network`.
 */
export const networksIn = Effect.fnUntraced(function* (seeds: ReadSeeds, flag: string | undefined) {
  if (seeds.unread("network").length > 0) return yield* refused(seeds.unread("network"))
  if (flag !== undefined) yield* seeds.find("network", flag)
  const plugins = yield* Plugins
  const all: Array<Network> = []
  for (const seed of seeds.all("network")) {
    const { definition, problems } = decodeDefinition(NetworkDefinition, seed.input)
    if (definition === null) return yield* refusedSeed(seed, problems)
    const plugin = pluginOfNetwork(plugins, definition)
    if (plugin?.presets !== undefined) all.push({ ...definition, format: plugin.address })
    else if (definition.id === flag)
      return yield* failed(`the network ${flag} is read by ${definition.module}, which cannot inspect addresses`)
  }
  if (all.length === 0)
    return yield* failed(`${seeds.directory} has no network to watch on; write one with ${PROGRAM} init`)

  const isKnown = (name: string) => all.some((network) => readsChain(plugins, network, name) !== undefined)
  const chainIn = (written: string): string | undefined => {
    const host = hostOf(written)
    return readPrefixed(written)?.prefix ?? (host !== null && isKnown(host) ? host : undefined)
  }
  const reading = (networks: ReadonlyArray<Network>, name: string, verdict = "yes") =>
    networks.filter((network) => readsChain(plugins, network, name) === verdict)

  /**
   * Chooses among networks, or returns undefined if the choice is open. Of several networks of one chain, alarms belong
   * on the one that waits for no confirmations.
   */
  const oneOf = (networks: ReadonlyArray<Network>, name: string | undefined): Network | undefined => {
    const prompt = networks.filter(({ config }) => Predicate.isObject(config) && config["confirmations"] === 0)
    const named = networks.find(({ id }) => id === flag) ?? networks.find(({ id }) => id === name)
    const [only, other] = name !== undefined && prompt.length > 0 ? prompt : networks
    return named ?? (other === undefined ? only : undefined)
  }

  const place = ({ written, name, chain, line }: Row): Placement => {
    const bare = pastedId(written)
    const problem = (text: string) => ({
      problem: `'${oneLine(written, 100)}' ${text}${line ? ` (line ${line})` : ""}`,
    })
    const pasted = chainIn(written)
    const named = chain || pasted
    const isBound = flag !== undefined && (named === undefined || line === undefined)
    const open = all.filter(({ id }) => !isBound || id === flag)
    const fitting = open.filter(({ format }) => format.parse(bare) !== null)
    if (fitting.length === 0) {
      if (chain && reading(all, chain).length === 0) return { chain }
      const [fault] = open.flatMap(({ format }) => addressFault(format, bare) ?? [])
      return problem(fault ?? `is not an address of ${open.map(({ id }) => id).join(" or ")}`)
    }
    let candidates = named === undefined ? fitting : reading(fitting, named)
    // A local node may have forked the chain of a pasted address. A table has rows for chains that it has not.
    if (candidates.length === 0 && line === undefined) candidates = reading(fitting, named!, "maybe")
    if (candidates.length === 0)
      return isBound ? problem(`names another chain than the network ${flag} reads`) : { chain: named! }
    const network = oneOf(candidates, named)
    if (network === undefined) {
      const ids = candidates.map(({ id }) => id).join(", ")
      return problem(`fits several networks; give --network with one of ${ids}, or write it as NETWORK:ADDRESS`)
    }
    if (chain && pasted && readsChain(plugins, network, pasted) === "no")
      return problem(`names another chain than ${oneLine(chain, 40)} in its row`)
    const address = network.format.format(network.format.parse(bare)!)
    return { entry: { network: network.id, address, ...(name && { name }) } }
  }

  return {
    ids: all.map(({ id }) => id),
    isKnown,
    place,
    /** Whether a pasted address may be meant for a network. */
    mayMean: (written: string, id: string): boolean => {
      const name = chainIn(written)
      const own = all.filter((network) => network.id === id)
      if (name === undefined || all.some((network) => network.id === name)) return id === (name ?? id)
      return reading(own, name, reading(all, name).length > 0 ? "yes" : "maybe").length > 0
    },
    /** Gives the canonical form of an address of a network, or null for another text. */
    canonical: (network: string, text: string): string | null =>
      all.find(({ id }) => id === network)?.format.parse(pastedId(text)) ?? null,
    /** The key of a watched address, which is the same for each of its spellings. */
    keyOf: ({ network, address }: Pick<WatchedAddress, "network" | "address">): string =>
      addressKey({
        network,
        address: all.find(({ id }) => id === network)?.format.parse(pastedId(address)) ?? address,
      }),
  }
})

export type Networks = Effect.Success<ReturnType<typeof networksIn>>
