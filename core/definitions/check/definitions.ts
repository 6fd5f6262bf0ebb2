import { Clock, Effect, Predicate, Result, Struct } from "effect"
import { actionsProblems } from "../../actions/subscribers/sink.ts"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { MonitorLists } from "../../flow/lists/monitor-lists.ts"
import { loadSkipped, skippedOfMonitor } from "../../flow/pipeline/skipped.ts"
import { revisionOf } from "../../model/canonical.ts"
import type { Notice } from "../../model/notice.ts"
import { firstProblems, type Problem, problemsText } from "../../model/problem.ts"
import {
  MonitorDefinition,
  NetworkDefinition,
  type Plural,
  pluralOf,
  type ResourceKind,
  SinkDefinition,
} from "../../model/resource.ts"
import type { RouteDefinition, SilenceDefinition } from "../../model/routing.ts"
import type { Derivation } from "../../model/watch.ts"
import type { Egress } from "../../plugin/egress.ts"
import { whyMissing } from "../../plugin/loader/missing.ts"
import { Plugins } from "../../plugin/registry.ts"
import { isDurableByDefault } from "../../plugin/contract/sink.ts"
import type { Secrets } from "../../plugin/secrets.ts"
import type { StorageError } from "../../storage/error.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { Storage } from "../../storage/storage.ts"
import type { Stored, StoredMonitor, StoredWatch } from "../../storage/stored.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import { checkConfig } from "./config.ts"
import { checkLists, type Locate } from "./lists.ts"
import { moduleProblems, peerProblems, readersOf } from "./peers.ts"
import { checkRoute, checkSilence, type FutureSinks, namedSinkProblems } from "./rules.ts"
import { checkMessages, nameProblems } from "./wording.ts"
import {
  compileMonitor,
  matchRevisionOf,
  type MonitorParts,
  monitorProblems,
  withSharedSelector,
} from "../compile/monitor.ts"
import { withMisplacedConfirmations } from "../warnings/confirmations.ts"
import { decodeDefinition } from "../input/decode-definition.ts"
import { extensionsOfMonitor, missingSecrets } from "../compile/extensions.ts"
import { type NetworkSource, pluginOfNetwork } from "../catalog/network-plugin.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"
import { keptUnread } from "../consequences/unread-blocks.ts"
import { checkWatches } from "../watches/check.ts"

/** Definitions as they were written: JSON in camelCase. */
export interface DefinitionSet extends Partial<Readonly<Record<Plural<ResourceKind>, ReadonlyArray<unknown>>>> {
  /** For each of `lists`, the function that says where in its file a warning belongs. */
  readonly listLocators?: ReadonlyArray<Locate>
  /** Stored monitors that are deleted with this set, and so need not fit it. */
  readonly deletedMonitors?: ReadonlySet<string>
  /** Stored watches that are deleted with this set, so that others may take their addresses. */
  readonly deletedWatches?: ReadonlySet<string>
}

/** A set that may be stored and run. */
export interface CheckedSet {
  readonly networks: ReadonlyArray<Stored<NetworkDefinition>>
  readonly monitors: ReadonlyArray<MonitorEntry>
  readonly sinks: ReadonlyArray<Stored<SinkDefinition>>
  readonly lists: ReadonlyArray<ListChange>
  readonly routes: ReadonlyArray<Stored<RouteDefinition>>
  /** The silences. Unless the check was strict, some may have expired. */
  readonly silences: ReadonlyArray<Stored<SilenceDefinition>>
  readonly watches: ReadonlyArray<StoredWatch>
  /**
   * The derivations of `monitors`, added by whoever derived them. Each replaces that of its address, which a watch must
   * have. A monitor that no derivation lists any more is deleted.
   */
  readonly derivations?: ReadonlyArray<Derivation>
  /** The stored monitors that the files or the program of this set no longer define. One of `monitors` may replace them. */
  readonly leftOver?: ReadonlyArray<string>
  /** What people are told of this change. */
  readonly notices?: ReadonlyArray<Notice>
}

export const EMPTY_SET: CheckedSet = {
  networks: [],
  monitors: [],
  sinks: [],
  lists: [],
  routes: [],
  silences: [],
  watches: [],
}

/** Why one definition was refused. */
export interface DefinitionProblems {
  readonly kind: ResourceKind
  /** Its index in the set's list of its kind. */
  readonly index: number
  readonly problems: ReadonlyArray<Problem>
}

/** The definitions that this process holds now. */
export interface CurrentDefinitions {
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
}

interface CheckContext extends CurrentDefinitions {
  readonly plugins: Plugins["Service"]
  readonly isStrict: boolean
  readonly deletedMonitors: ReadonlySet<string>
}

type Config = Readonly<Record<string, unknown>>

export const missingPlugin = (plugins: Plugins["Service"], kind: "source" | "sink", name: string): Problem => ({
  path: "module",
  message: whyMissing(plugins, kind, name),
})

/** The parts of a definition that concern its plugin, if they could be decoded. */
interface PluginParts {
  readonly module?: string
  readonly resets?: boolean
  readonly config?: Readonly<Record<string, unknown>>
}

/** Checks the module and config of a network or sink; returns the config to store. */
const checkPlugin = Effect.fnUntraced(function* (
  { plugins, isStrict }: CheckContext,
  kind: "source" | "sink",
  { module, config, resets = false }: PluginParts,
  stored: unknown,
): Effect.fn.Return<Result.Result<Config, ReadonlyArray<Problem>>, never, Egress | Secrets> {
  if (module === undefined) return Result.succeed({})
  const plugin = kind === "source" ? plugins.source(module) : plugins.sink(module)
  if (plugin === undefined) return Result.fail([missingPlugin(plugins, kind, module)])
  return config === undefined ? Result.succeed({}) : yield* checkConfig(plugin, config, stored, resets, isStrict)
})

const checkNetwork = Effect.fnUntraced(function* (context: CheckContext, input: unknown) {
  const { catalog } = context
  const { definition, fields, problems: wrong } = decodeDefinition(NetworkDefinition, input)
  const problems: Array<Problem> = [...wrong]
  const { id = "" } = fields
  if (catalog.deleting.has(id)) {
    problems.push({ path: "id", message: `network "${id}" is being deleted; try again when it is gone` })
  }
  const config = yield* checkPlugin(context, "source", fields, catalog.networks.get(id)?.definition.config)
  if (Result.isFailure(config)) problems.push(...config.failure)
  const source = pluginOfNetwork(context.plugins, { module: "", ...fields })
  if (source !== undefined) problems.push(...nameProblems(source, fields.names))
  if (definition === null || Result.isFailure(config) || problems.length > 0) return Result.fail(problems)
  const complete = { ...definition, config: config.success }
  return Result.succeed<Stored<NetworkDefinition>>({ definition: complete, revision: revisionOf(complete) })
})

const checkSink = Effect.fnUntraced(function* (context: CheckContext, input: unknown) {
  const { sinks, plugins } = context
  // In a seed file, null is refused: `confirmations:` without a value is more likely a slip than a wish for no wait.
  const isNone = context.isStrict && Predicate.isObject(input) && input["confirmations"] === null
  const {
    definition,
    fields,
    problems: wrong,
  } = decodeDefinition(SinkDefinition, isNone ? Struct.omit(input, ["confirmations"]) : input)
  const problems = [...wrong, ...actionsProblems(plugins, fields)]
  const config = yield* checkPlugin(context, "sink", fields, sinks.get(fields.id ?? "")?.definition.config)
  if (definition === null || Result.isFailure(config) || problems.length > 0) {
    return Result.fail([
      ...problems,
      ...(Result.isFailure(config) ? config.failure.map(withMisplacedConfirmations) : []),
    ])
  }
  const isDurable = isDurableByDefault(plugins.sink(definition.module)) && fieldOf(input, "buffer") === undefined
  const complete = { ...definition, config: config.success, buffer: isDurable ? "DURABLE" : definition.buffer }
  return Result.succeed<Stored<SinkDefinition>>({ definition: complete, revision: revisionOf(complete) })
})

const fieldOf = (value: unknown, name: string): unknown =>
  Predicate.hasProperty(value, name) ? value[name] : undefined

/** The parts of a monitor that can be compiled even if other fields are invalid. */
const partsOf = (input: unknown, { selector, predicate = null }: Partial<MonitorDefinition>): MonitorParts => {
  const gate = fieldOf(input, "gate")
  return { selector: selector ?? null, predicate, gate: typeof gate === "object" && gate !== null ? { ...gate } : null }
}

/** Checks a monitor against the networks and sinks as they will be. */
const checkMonitor = (
  { catalog, plugins, isStrict }: CheckContext,
  networks: ReadonlyMap<string, NetworkSource | null>,
  sinks: FutureSinks,
  input: unknown,
  messageProblems: ReadonlyArray<Problem> = [],
): Result.Result<MonitorEntry, ReadonlyArray<Problem>> => {
  const { definition, fields, problems: wrong } = decodeDefinition(MonitorDefinition, input)
  const problems: Array<Problem> = [...wrong, ...messageProblems, ...namedSinkProblems(input, sinks)]
  const { network } = fields
  const source = network === undefined ? null : networks.get(network)
  const plugin = source ? pluginOfNetwork(plugins, source) : undefined
  if (source === undefined) {
    const state = catalog.deleting.has(network!) ? "is being deleted" : "does not exist"
    problems.push({ path: "network", message: `network "${network}" ${state}` })
  } else if (plugin === undefined && source !== null) {
    const { message } = missingPlugin(plugins, "source", source.module)
    problems.push({ path: "network", message: `network "${network}": ${message}` })
  }
  if (definition === null || plugin === undefined) {
    problems.push(...monitorProblems(plugin ?? null, partsOf(input, fields)))
    return Result.fail(problems)
  }
  const active = compileMonitor(plugin, definition, new MonitorLists(catalog.lists, definition.network))
  const before = catalog.monitors.get(definition.id)
  const matchRevision = Result.getOrUndefined(active)?.compiled.matchRevision ?? matchRevisionOf(definition)
  const isSameRule = before?.stored.matchRevision === matchRevision
  // A lost plugin must not keep the server from starting, or its monitor from being disabled.
  const suspended =
    Result.isFailure(active) && isSameRule && (before.stored.definition.enabled || !definition.enabled)
      ? before.suspended
      : undefined
  if (Result.isFailure(active)) problems.push(...(suspended ? [] : active.failure))
  else if (isStrict && !isSameRule) problems.push(...(active.success.compiled.tolerated ?? []))
  problems.push(...peerProblems({ active }, definition.network, networks))
  if (problems.length > 0) return Result.fail(problems)
  // Editing only the sinks keeps the monitor running. A disabled one has missed events, so it starts afresh.
  const continues = isSameRule && before.stored.definition.enabled
  const effectiveFrom = continues && definition.enabled ? before.effectiveFrom : null
  const skipped = before === undefined || continues ? [] : keptUnread(before, definition)
  const stored: StoredMonitor = {
    definition: withSharedSelector(definition),
    revision: revisionOf(definition),
    matchRevision,
    effectiveFrom,
    ...(skipped.length > 0 && { skipped }),
  }
  if (skipped.length > 0 && Result.isSuccess(active)) loadSkipped(active.success.compiled, skipped)
  if (continues && before.suspended && Result.isSuccess(active))
    loadSkipped(active.success.compiled, skippedOfMonitor(before.suspended).skipped)
  return Result.succeed({
    stored,
    active: continues && !before.suspended ? before.active : active,
    ...(suspended && { suspended }),
    effectiveFrom,
    waitsFor: null,
    error: null,
  })
}

/**
 * Validates a set of definitions against the stored ones and each other, so a monitor may use a network or sink of the
 * same set. Returns the first problems of each. The API's check is strict: it also refuses tolerated problems, except
 * in a sink's config, or a monitor's selector, predicate and gate, that have not changed.
 */
export const checkDefinitions = Effect.fnUntraced(function* (
  { catalog, sinks: registry }: CurrentDefinitions,
  given: DefinitionSet,
  { isStrict }: { readonly isStrict: boolean },
): Effect.fn.Return<
  Result.Result<CheckedSet, ReadonlyArray<DefinitionProblems>>,
  StorageError,
  Storage | Plugins | Egress | Secrets
> {
  const set = { networks: [], monitors: [], sinks: [], lists: [], routes: [], silences: [], listLocators: [], ...given }
  const { deletedMonitors = new Set<string>(), deletedWatches = new Set<string>() } = given
  const context: CheckContext = { catalog, sinks: registry, plugins: yield* Plugins, isStrict, deletedMonitors }
  const refused: Array<DefinitionProblems> = []
  const networks: Array<Stored<NetworkDefinition>> = []
  const sinks: Array<Stored<SinkDefinition>> = []
  /** The ids of refused definitions. A monitor that refers to one gets no additional problem. */
  const brokenNetworks = new Map<unknown, NetworkSource | null>()
  const brokenSinks = new Set<unknown>()
  for (const [index, input] of set.networks.entries()) {
    const checked = yield* checkNetwork(context, input)
    if (Result.isSuccess(checked)) networks.push(checked.success)
    else {
      brokenNetworks.set(fieldOf(input, "id"), sourceOf(context, input))
      refused.push({ kind: "network", index, problems: checked.failure })
    }
  }
  for (const [index, input] of set.sinks.entries()) {
    const checked = yield* checkSink(context, input)
    if (Result.isSuccess(checked)) sinks.push(checked.success)
    else {
      brokenSinks.add(fieldOf(input, "id"))
      refused.push({ kind: "sink", index, problems: checked.failure })
    }
  }
  const futureNetworks = new Map<string, NetworkSource | null>()
  for (const [id, { definition }] of catalog.networks) if (!catalog.deleting.has(id)) futureNetworks.set(id, definition)
  for (const [id, source] of brokenNetworks) if (typeof id === "string") futureNetworks.set(id, source)
  for (const { definition } of networks) futureNetworks.set(definition.id, definition)
  const sinkModules = new Map(sinks.map(({ definition }) => [definition.id, definition.module]))
  const futureSinks: FutureSinks = {
    has: (id) => sinkModules.has(id) || registry.get(id) !== undefined || brokenSinks.has(id),
    isDestination: (id) => {
      const module = sinkModules.get(id)
      if (module === undefined) return brokenSinks.has(id) || catalog.isDestination(id)
      return context.plugins.sink(module)?.destination === true
    },
  }
  const checkEach = <A>(kind: ResourceKind, check: (input: unknown) => Result.Result<A, ReadonlyArray<Problem>>) => {
    const passed: Array<A> = []
    const checkOne = (input: unknown, index: number) => {
      const checked = check(input)
      if (Result.isSuccess(checked)) passed.push(checked.success)
      else refused.push({ kind, index, problems: checked.failure })
    }
    return Effect.as(forEachYielding(set[pluralOf(kind)] ?? [], checkOne), passed)
  }
  const now = yield* Clock.currentTimeMillis
  const messageProblems = yield* checkMessages(catalog, set.monitors)
  const monitors = yield* checkEach("monitor", (input) =>
    checkMonitor(context, futureNetworks, futureSinks, input, messageProblems.get(fieldOf(input, "message"))),
  )
  const routes = yield* checkEach("route", (input) => checkRoute(input, futureSinks))
  const silences = yield* checkEach("silence", (input) => checkSilence(input, futureSinks, { now, isStrict }))
  const watches: Array<StoredWatch> = []
  const future = { ...context, networks: futureNetworks, deletedWatches }
  for (const [index, checked] of (yield* checkWatches(future, set.watches ?? [])).entries()) {
    if (Result.isSuccess(checked)) watches.push(checked.success)
    else refused.push({ kind: "watch", index, problems: checked.failure })
  }
  const ids = new Map(set.monitors.map((input, index) => [fieldOf(input, "id"), index]))
  for (const entry of monitors.filter((one) => extensionsOfMonitor(one).length > 0)) {
    const { definition, matchRevision } = entry.stored
    // A lost secret must not keep the server from starting, or a monitor from being disabled.
    if (!definition.enabled || catalog.monitors.get(definition.id)?.stored.matchRevision === matchRevision) continue
    const problems = yield* missingSecrets(context.plugins, entry)
    if (problems.length > 0) refused.push({ kind: "monitor", index: ids.get(definition.id)!, problems })
  }
  const lists = yield* checkLists(context, set.lists, monitors, set.listLocators)
  for (const [index, problems] of lists.ofLists) refused.push({ kind: "list", index, problems })
  for (const [id, problems] of lists.ofMonitors) refused.push({ kind: "monitor", index: ids.get(id)!, problems })
  for (const [index, input] of set.networks.entries()) {
    const source = sourceOf(context, input)
    const id = fieldOf(input, "id")
    if (source === null || typeof id !== "string") continue
    const { fitting, problems } = recompileMonitors(context, id, futureNetworks.get(id) ?? source, ids)
    monitors.push(...fitting)
    if (problems.length === 0) continue
    const known = refused.findIndex((one) => one.kind === "network" && one.index === index)
    const before = known < 0 ? [] : refused.splice(known, 1)[0]!.problems
    refused.push({ kind: "network", index, problems: [...before, ...problems] })
  }
  if (refused.length > 0) return Result.fail(refused.map((one) => ({ ...one, problems: firstProblems(one.problems) })))
  return Result.succeed({ networks, monitors, sinks, lists: lists.changes, routes, silences, watches })
})

/** A network's module, if that plugin exists and can therefore validate the network's monitors. */
const sourceOf = ({ plugins }: CheckContext, input: unknown): NetworkSource | null => {
  const module = fieldOf(input, "module")
  return typeof module === "string" && plugins.source(module) !== undefined ? { module } : null
}

/**
 * Recompiles a network's stored monitors, except those in `put`. All must fit if the module or its addresses change.
 * Otherwise only those that did not compile are retried, because the change may have fixed them.
 */
const recompileMonitors = (
  { catalog, plugins, deletedMonitors }: CheckContext,
  id: string,
  network: NetworkSource,
  put: ReadonlyMap<unknown, number>,
): { readonly fitting: ReadonlyArray<MonitorEntry>; readonly problems: ReadonlyArray<Problem> } => {
  const plugin = pluginOfNetwork(plugins, network)
  const fitting: Array<MonitorEntry> = []
  const problems: Array<Problem> = []
  const before = catalog.networks.get(id)?.definition
  const isSameModule = before?.module === network.module
  const moved =
    !isSameModule || (network.config !== undefined && pluginOfNetwork(plugins, before)?.address !== plugin?.address)
  for (const entry of plugin === undefined ? [] : catalog.monitorsOf(id)) {
    const { definition } = entry.stored
    if (put.has(definition.id) || deletedMonitors.has(definition.id)) continue
    if (!moved && (Result.isSuccess(entry.active) || entry.suspended !== undefined)) continue
    const active = compileMonitor(plugin!, definition, new MonitorLists(catalog.lists, id))
    if (Result.isSuccess(active)) fitting.push({ ...entry, active })
    else {
      const reasons = problemsText(active.failure)
      problems.push({
        path: isSameModule && moved ? "config" : "module",
        message: `monitor "${definition.id}" does not fit it: ${reasons}`,
      })
    }
  }
  const readers = isSameModule ? [] : readersOf(catalog.monitors.values(), id)
  problems.push(...moduleProblems(readers.filter((one) => !put.has(one) && !deletedMonitors.has(one))))
  return { fitting, problems }
}
