/* Compiles the monitors of a Stream for a scan, and tells those whose matches only the feed has. */
import { Context, Effect, Result } from "effect"
import { DefinitionInvalid } from "../actions/error.ts"
import type { Catalog } from "../definitions/catalog/catalog.ts"
import { pluginOfNetwork } from "../definitions/catalog/network-plugin.ts"
import { compileMonitor } from "../definitions/compile/monitor.ts"
import { keptRevision } from "../definitions/compile/respelling.ts"
import { decodeDefinition } from "../definitions/input/decode-definition.ts"
import { MonitorLists } from "../flow/lists/monitor-lists.ts"
import type { ActiveMonitor } from "../flow/pipeline/interest-versions.ts"
import { MissingHistory } from "../history/feed/missing-history.ts"
import { problemsText } from "../model/problem.ts"
import { MonitorDefinition } from "../model/resource.ts"
import type { Plugins } from "../plugin/registry.ts"
import type { TypedMonitor } from "../plugin/typed-monitor.ts"
import type { SecondarySources } from "../runtime/network/secondary-sources.ts"

/** What a Stream needs of the engine to read a chain. */
export class Chains extends Context.Service<
  Chains,
  {
    readonly catalog: Catalog
    readonly plugins: Plugins["Service"]
    readonly sourceOf: SecondarySources["lasting"]
    readonly journalDepth: (network: string) => number
    /** Reads the `Config` in a monitor's address, as the program's resources were read. */
    readonly withAddressRead: (monitor: TypedMonitor) => Effect.Effect<object, DefinitionInvalid>
  }
>()("blockwatcher/Chains") {}

/** A monitor whose matches are a function of the chain. */
export interface Scannable extends ActiveMonitor {
  readonly network: string
}

/** The error of a Stream that has blocks left to scan for a monitor which has got a gate, a list or the like meanwhile. */
export const noLongerScannable = (monitor: string, from: number, to: number): MissingHistory => {
  const error = new MissingHistory({ monitor, from, to })
  error.message =
    `this Stream may lack blocks ${from} to ${to} of monitor "${monitor}", and since an edit, its matches can only come from ` +
    `the feed. Call \`resources.backfillMonitor("${monitor}", { from: ${from} })\`, and run the Stream with \`ifChanged: "continue"\``
  return error
}

/** Compiles a monitor, or completes the sentence "it …" with why only the feed can have its matches. */
const compile = (
  { catalog, plugins }: Chains["Service"],
  definition: MonitorDefinition,
): Result.Result<Scannable, string> => {
  const { id, network } = definition
  const source = catalog.networks.get(network)?.definition
  const plugin = source && pluginOfNetwork(plugins, source)
  if (plugin === undefined) return Result.fail(`needs the network "${network}" and its plugin in this program`)
  if (!plugin.resumable) return Result.fail("has a source that cannot read the past")
  const revision = keptRevision(plugin, catalog.monitors.get(id)?.stored, definition)
  const active = compileMonitor(plugin, definition, new MonitorLists(catalog.lists, null), revision)
  if (Result.isFailure(active)) return Result.fail(`does not compile (${problemsText(active.failure)})`)
  const { gate, samples, lists, paymentId } = active.success.compiled
  if (gate !== null) return Result.fail("has a gate")
  if (samples === true) return Result.fail("takes samples")
  if (lists !== undefined) return Result.fail("uses a list")
  return paymentId === undefined ? Result.succeed({ ...active.success, network }) : Result.fail("includes `payment`")
}

/** A monitor as it is stored. Null if it is not, or if only the feed can have its matches. */
export const storedMonitor = (chains: Chains["Service"], id: string): Scannable | null => {
  const definition = chains.catalog.monitors.get(id)?.stored.definition
  return definition === undefined ? null : Result.getOrNull(compile(chains, definition))
}

/** A monitor as this program defines it. During a rolling deploy, another release may have stored it differently. */
export const ownMonitor = Effect.fnUntraced(function* (monitor: TypedMonitor) {
  const chains = yield* Chains
  const { definition, problems } = decodeDefinition(MonitorDefinition, yield* chains.withAddressRead(monitor))
  if (definition === null) return yield* new DefinitionInvalid({ what: `monitor "${monitor.id}"`, problems })
  return compile(chains, definition)
})
