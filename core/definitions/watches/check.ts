import { Effect, Predicate, Result } from "effect"
import { pastedId } from "../../base/explorer-link.ts"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { revisionOf } from "../../model/canonical.ts"
import { type Problem, under } from "../../model/problem.ts"
import { addressKey, MAX_WATCHED_ADDRESSES, type WatchedAddress, WatchDefinition } from "../../model/watch.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { StoredWatch } from "../../storage/stored.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { type NetworkSource, pluginOfNetwork } from "../catalog/network-plugin.ts"
import { decodeDefinition } from "../input/decode-definition.ts"
import { chainDoubt } from "../warnings/named-chain.ts"
import { addressMessage, type WatchableSource } from "./address.ts"
import { abiLimitProblem, makeAbiCheck } from "./check-abis.ts"
import { choiceProblems } from "./check-choices.ts"
import { consentProblem, hasWatch } from "./consent.ts"

/** The definitions as they will be once the change is stored. */
interface PlannedDefinitions {
  readonly catalog: Catalog
  readonly plugins: Plugins["Service"]
  /** The networks as they will be. Null for one whose own problems are reported. */
  readonly networks: ReadonlyMap<string, NetworkSource | null>
  readonly deletedWatches: ReadonlySet<string>
}

export type KnownNetworks = Omit<PlannedDefinitions, "deletedWatches">

/**
 * The source of a network, or a text that says why it cannot have watched addresses. Null if the network has its own
 * problems.
 */
const sourceOf = Effect.fnUntraced(function* (
  { catalog, plugins, networks }: KnownNetworks,
  id: string,
): Effect.fn.Return<WatchableSource | string | null> {
  const network = networks.get(id)
  if (network === null) return null
  if (network === undefined) {
    if (catalog.deleting.has(id)) return `network "${id}" is being deleted`
    return `network "${id}" does not exist; there are: ${[...networks.keys()].toSorted().join(", ") || "none"}`
  }
  const { module } = network
  const plugin = pluginOfNetwork(plugins, network)
  if (plugin === undefined) return `network "${id}" is read by the plugin ${module}, which is not loaded`
  const undecided = consentProblem(plugins, network)
  if (undecided !== undefined && !hasWatch(catalog, id)) return `network "${id}" ${undecided.message}`
  const presets = yield* plugin.presets ?? Effect.succeed([])
  if (presets.length > 0) return { module, format: plugin.address, presets, abiProblems: plugin.abiProblems }
  return `network "${id}" is read by ${module}, which cannot inspect addresses; write monitors for it instead`
})

/** The result of `sourceOf` for each network that the entries name. */
export const sourcesOf = Effect.fnUntraced(function* (known: KnownNetworks, entries: ReadonlyArray<WatchedAddress>) {
  const sources = new Map<string, WatchableSource | string | null>()
  for (const { network } of entries) if (!sources.has(network)) sources.set(network, yield* sourceOf(known, network))
  return sources
})

/** The canonical form of an entry's address, or a text that says why it is no address of its network. */
export const canonicalAddress = (
  known: KnownNetworks,
  source: WatchableSource,
  entry: WatchedAddress,
): Result.Result<string, string> => {
  const address = source.format.parse(pastedId(entry.address))
  if (address === null) return Result.fail(addressMessage(source, entry.address))
  const doubt = chainDoubt(known.plugins, { ...known.networks.get(entry.network)!, id: entry.network }, entry.address)
  return doubt?.isOther ? Result.fail(doubt.text) : Result.succeed(address)
}

/**
 * Checks one watch, and returns it as it is stored.
 *
 * @param taken where each address of the watches before this one is; it adds its own
 */
const checkWatch = Effect.fnUntraced(function* (
  planned: PlannedDefinitions,
  input: unknown,
  taken: Map<string, { readonly watch: string; readonly index?: number }>,
): Effect.fn.Return<Result.Result<StoredWatch, ReadonlyArray<Problem>>> {
  const entries = Predicate.isObject(input) && Array.isArray(input["addresses"]) ? input["addresses"] : []
  if (entries.length > MAX_WATCHED_ADDRESSES) {
    const message = `has ${entries.length} entries; at most ${MAX_WATCHED_ADDRESSES} are accepted`
    return Result.fail([{ path: "addresses", message }])
  }
  const excess = abiLimitProblem(entries)
  if (excess !== null) return Result.fail([excess])
  const checkAbi = makeAbiCheck()
  const { definition, fields, problems: wrong } = decodeDefinition(WatchDefinition, input)
  const { id: watch = "", addresses: given = [] } = fields
  const problems = [...wrong]
  const sources = yield* sourcesOf(planned, given)
  const addresses: Array<WatchedAddress> = []
  const canonical: Array<string> = []
  yield* forEachYielding(given, (entry, index) => {
    const report = (key: string, message: string): void =>
      void problems.push({ path: `addresses.${index}.${key}`, message })
    const { network } = entry
    const source = sources.get(network) ?? null
    if (source === null) return
    if (typeof source === "string") return report("network", source)
    for (const { path, message } of choiceProblems(entry.presets, [source])) report(`presets.${path}`, message)
    if (entry.abi !== undefined) for (const { path, message } of checkAbi(source, entry.abi)) report(path, message)
    const bare = pastedId(entry.address)
    const parsed = canonicalAddress(planned, source, entry)
    if (Result.isFailure(parsed)) return report("address", parsed.failure)
    const address = parsed.success
    const key = addressKey({ network, address })
    const first = taken.get(key)
    if (first === undefined) taken.set(key, { watch, index })
    else {
      const where = first.watch === watch ? `this watch, as addresses.${first.index}` : `the watch "${first.watch}"`
      report("address", `${bare} on ${network} is already in ${where}; keep one of the two`)
    }
    addresses.push({ ...entry, address: bare })
    canonical.push(address)
  })
  const usable = [...sources.values()].filter((source): source is WatchableSource => Predicate.isObject(source))
  if (usable.length > 0 && usable.length === sources.size)
    problems.push(...under("presets", choiceProblems(fields.presets, usable)))
  if (definition === null || problems.length > 0) return Result.fail(problems)
  const complete = { ...definition, addresses }
  return Result.succeed({ definition: complete, revision: revisionOf(complete), canonical })
})

/** Checks watches against each other, the stored ones, and the networks. No node is asked. */
export const checkWatches = Effect.fnUntraced(function* (planned: PlannedDefinitions, inputs: ReadonlyArray<unknown>) {
  if (inputs.length === 0) return []
  const ids = new Set(inputs.map((input) => (Predicate.hasProperty(input, "id") ? input.id : null)))
  const stays = (watch: string) => !ids.has(watch) && !planned.deletedWatches.has(watch)
  const taken = new Map<string, { readonly watch: string }>(
    planned.catalog.watches.addresses.entries().filter(([, { watch }]) => stays(watch)),
  )
  return yield* Effect.forEach(inputs, (input) => checkWatch(planned, input, taken))
})
