/*
 * Checks a set of definitions before it is stored, such as all seed files, or the one monitor of an API request.
 *
 * Definitions refer to each other, so each is checked against the *future*: the stored definitions with the set laid over
 * them. The set passes or fails as a whole, and nothing is stored here. The check goes on after a problem, so that the user
 * learns of all refused definitions at once. Its steps are:
 *
 * 1. Networks and sinks, each by its plugin (networks-and-sinks.ts).
 * 2. Monitors (monitors.ts), routes, silences and watches, against the future networks and sinks.
 * 3. The secrets that the monitors' extensions need.
 * 4. Lists, together with the monitors that use them.
 * 5. The stored monitors of each network in the set, which must still fit it. One that does not is a problem of the network.
 * 6. Payment monitors on networks that can skip payments (payment-networks.ts).
 * 7. The flaws of ledgers that the set would introduce (ledgers.ts).
 *
 * For example, a set has a webhook without a URL and 20 monitors that send to it. Only the sink is refused: it still counts
 * as a future sink, so that one mistake does not give 21 problems. If one of the monitors also has an invalid predicate,
 * that monitor is refused too.
 */
import { Clock, Effect, Result } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import type { Notice } from "../../model/notice.ts"
import { firstProblems, type Problem } from "../../model/problem.ts"
import {
  type NetworkDefinition,
  type Plural,
  pluralOf,
  type ResourceKind,
  type SinkDefinition,
} from "../../model/resource.ts"
import type { RouteDefinition, SilenceDefinition } from "../../model/routing.ts"
import type { Derivation } from "../../model/watch.ts"
import type { Egress } from "../../plugin/egress.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { Secrets } from "../../plugin/secrets.ts"
import type { StorageError } from "../../storage/error.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { Storage } from "../../storage/storage.ts"
import type { Stored, StoredWatch } from "../../storage/stored.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import type { NetworkSource } from "../catalog/network-plugin.ts"
import { extensionsOfMonitor, missingSecrets } from "../compile/extensions.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"
import { checkWatches } from "../watches/check.ts"
import { type CheckContext, type Checked, fieldOf, type FutureNetworks } from "./context.ts"
import { newLedgerFlaws } from "./ledgers.ts"
import { checkLists } from "./lists.ts"
import { checkMonitor, recompileMonitors } from "./monitors.ts"
import { checkNetwork, checkSink } from "./networks-and-sinks.ts"
import { paymentMonitorProblems, paymentNetworkProblems } from "./payment-networks.ts"
import { checkRoute, checkSilence, type FutureSinks } from "./rules.ts"
import { checkMessages } from "./wording.ts"

/** Definitions as they were written: JSON in camelCase. */
export interface DefinitionSet extends Partial<Readonly<Record<Plural<ResourceKind>, ReadonlyArray<unknown>>>> {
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
  /** The silences. Those of seeds may have expired. */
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

/** The definitions of a set that are refused so far, in the order in which that was found. */
class Refusals {
  readonly all: Array<DefinitionProblems> = []

  add(kind: ResourceKind, index: number, problems: ReadonlyArray<Problem>): void {
    this.all.push({ kind, index, problems })
  }

  /** Like `add`, but if the definition is already refused, its earlier problems move into the new entry. */
  merge(kind: ResourceKind, index: number, problems: ReadonlyArray<Problem>): void {
    const position = this.all.findIndex((refusal) => refusal.kind === kind && refusal.index === index)
    const earlierProblems = position < 0 ? [] : this.all.splice(position, 1)[0]!.problems
    this.add(kind, index, [...earlierProblems, ...problems])
  }

  /** Takes the results for all definitions of a kind. It adds those that have failed, and returns the others. */
  keepPassed<A>(kind: ResourceKind, results: ReadonlyArray<Checked<A>>): Array<A> {
    const passed: Array<A> = []
    for (const [index, result] of results.entries()) {
      if (Result.isSuccess(result)) passed.push(result.success)
      else this.add(kind, index, result.failure)
    }
    return passed
  }

  /** Those of a kind's definitions that are refused, as they were written. */
  inputsOf(kind: ResourceKind, inputs: ReadonlyArray<unknown>): ReadonlyArray<unknown> {
    return this.all.filter((refusal) => refusal.kind === kind).map(({ index }) => inputs[index])
  }
}

/**
 * Validates a set of definitions against the stored ones and each other, so a monitor may use a network or sink of the
 * same set. Returns the first problems of each definition that is refused.
 *
 * Some mistakes are *tolerated* in what is stored already: in a sink's config, in a monitor's network, selector, predicate
 * and gate, and in a list's values. So such a definition can be disabled or get other sinks, until that part changes.
 */
export const checkDefinitions = Effect.fnUntraced(function* (
  current: CurrentDefinitions,
  given: DefinitionSet,
  origin: Pick<CheckContext, "isSeed" | "isDerived" | "isTrial" | "wasUnconfirmed"> = { isSeed: false },
): Effect.fn.Return<
  Result.Result<CheckedSet, ReadonlyArray<DefinitionProblems>>,
  StorageError,
  Storage | Plugins | Egress | Secrets
> {
  const { catalog, sinks: sinkRegistry } = current
  const set = { networks: [], monitors: [], sinks: [], lists: [], ...given }
  const { deletedMonitors = new Set<string>(), deletedWatches = new Set<string>() } = given
  const plugins = yield* Plugins
  const context: CheckContext = { catalog, sinks: sinkRegistry, plugins, deletedMonitors, ...origin }
  const refusals = new Refusals()

  // 1. Networks and sinks.
  const networkResults = yield* Effect.forEach(set.networks, (input) => checkNetwork(context, input))
  const networks = refusals.keepPassed("network", networkResults)
  const sinkResults = yield* Effect.forEach(set.sinks, (input) => checkSink(context, input))
  const sinks = refusals.keepPassed("sink", sinkResults)
  const futureNetworks = futureNetworksOf(context, networks, refusals.inputsOf("network", set.networks))
  const futureSinks = futureSinksOf(context, sinks, refusals.inputsOf("sink", set.sinks))

  // 2. What refers to them.
  const now = yield* Clock.currentTimeMillis
  const messageProblems = yield* checkMessages(catalog, set.monitors)
  const monitorResults = yield* checkEach(set.monitors, (input) => {
    const problemsOfMessage = messageProblems.get(fieldOf(input, "message"))
    return checkMonitor(context, futureNetworks, futureSinks, input, problemsOfMessage)
  })
  const monitors = refusals.keepPassed("monitor", monitorResults)

  const routeResults = yield* checkEach(set.routes ?? [], (input) => checkRoute(input, futureSinks))
  const routes = refusals.keepPassed("route", routeResults)

  const silenceResults = yield* checkEach(set.silences ?? [], (input) =>
    checkSilence(input, futureSinks, { now, isSeed: origin.isSeed }),
  )
  const silences = refusals.keepPassed("silence", silenceResults)

  const watchResults = yield* checkWatches({ ...context, networks: futureNetworks, deletedWatches }, set.watches ?? [])
  const watches = refusals.keepPassed<StoredWatch>("watch", watchResults)

  // 3. Secrets.
  const monitorIndexes = new Map(set.monitors.map((input, index) => [fieldOf(input, "id"), index]))
  for (const monitor of monitors) {
    if (!needsSecretsChecked(catalog, monitor)) continue
    const problems = yield* missingSecrets(plugins, monitor)
    if (problems.length > 0) refusals.add("monitor", monitorIndexes.get(monitor.stored.definition.id)!, problems)
  }

  // 4. Lists.
  const lists = yield* checkLists(context, set.lists, monitors)
  for (const [index, problems] of lists.ofLists) refusals.add("list", index, problems)
  for (const [id, problems] of lists.ofMonitors) refusals.add("monitor", monitorIndexes.get(id)!, problems)

  // 5. Stored monitors. Those that are recompiled join the result, although the set does not name them.
  const isInSet = (monitorId: string) => monitorIndexes.has(monitorId)
  for (const [index, input] of set.networks.entries()) {
    const id = fieldOf(input, "id")
    const source = sourceOf(context, input)
    if (source === null || typeof id !== "string") continue
    const { recompiled, problems } = recompileMonitors(context, id, futureNetworks.get(id) ?? source, isInSet)
    monitors.push(...recompiled)
    if (problems.length > 0) refusals.merge("network", index, problems)
  }

  // 6. Payment monitors and their networks.
  const editedNetworks = new Map(networks.map(({ definition }) => [definition.id, definition]))
  const editedMonitors = new Map(monitors.map((monitor) => [monitor.stored.definition.id, monitor]))
  for (const [id, monitor] of editedMonitors) {
    const { network } = monitor.stored.definition
    const definition = editedNetworks.get(network) ?? catalog.networks.get(network)?.definition
    const problems = paymentMonitorProblems(context, definition, monitor)
    if (problems.length > 0) refusals.merge("monitor", monitorIndexes.get(id)!, problems)
  }
  for (const [index, checked] of networkResults.entries()) {
    if (Result.isFailure(checked)) continue
    const problems = paymentNetworkProblems(context, checked.success.definition, editedMonitors)
    if (problems.length > 0) refusals.merge("network", index, problems)
  }

  // 7. Ledgers. A refused network or sink would give them flaws that the set does not have.
  if (refusals.all.length === 0 && origin.isTrial !== true) {
    const flaws = yield* newLedgerFlaws(context, { networks, sinks, monitors, routes }, isInSet)
    for (const { kind, id, problem } of flaws) {
      const index = given[pluralOf(kind)]!.findIndex((input) => fieldOf(input, "id") === id)
      refusals.merge(kind, index, [problem])
    }
  }

  if (refusals.all.length > 0)
    return Result.fail(refusals.all.map((refusal) => ({ ...refusal, problems: firstProblems(refusal.problems) })))
  return Result.succeed({ networks, monitors, sinks, lists: lists.changes, routes, silences, watches })
})

/** Checks definitions in their order. A set may have thousands, so other fibers run in between. */
const checkEach = <A>(inputs: ReadonlyArray<unknown>, check: (input: unknown) => Checked<A>) => {
  const results: Array<Checked<A>> = []
  const checkAll = forEachYielding(inputs, (input) => results.push(check(input)))
  return Effect.as(checkAll, results)
}

/** The module of a network as it was written, if that plugin exists and can therefore check the network's monitors. */
const sourceOf = ({ plugins }: CheckContext, input: unknown): NetworkSource | null => {
  const module = fieldOf(input, "module")
  const isLoaded = typeof module === "string" && plugins.source(module) !== undefined
  return isLoaded ? { module } : null
}

/** The stored networks that are not being deleted, and those of the set. A refused one counts too, without its config. */
const futureNetworksOf = (
  context: CheckContext,
  passed: CheckedSet["networks"],
  refusedInputs: ReadonlyArray<unknown>,
): FutureNetworks => {
  const { catalog } = context
  const future = new Map<string, NetworkSource | null>()
  for (const [id, { definition }] of catalog.networks) {
    if (!catalog.deleting.has(id)) future.set(id, definition)
  }
  for (const input of refusedInputs) {
    const id = fieldOf(input, "id")
    if (typeof id === "string") future.set(id, sourceOf(context, input))
  }
  for (const { definition } of passed) future.set(definition.id, definition)
  return future
}

/** The stored sinks and those of the set. A refused one passes every test, so that what refers to it gets no further problem. */
const futureSinksOf = (
  { catalog, sinks: storedSinks, plugins }: CheckContext,
  passed: CheckedSet["sinks"],
  refusedInputs: ReadonlyArray<unknown>,
): FutureSinks => {
  const modules = new Map(passed.map(({ definition }) => [definition.id, definition.module]))
  const refusedIds = new Set(refusedInputs.map((input) => fieldOf(input, "id")))
  return {
    has: (id) => modules.has(id) || storedSinks.get(id) !== undefined || refusedIds.has(id),
    ids: () => [...new Set([...storedSinks.all().map(({ definition }) => definition.id), ...modules.keys()])],
    isDestination: (id) => {
      const module = modules.get(id)
      if (module === undefined) return refusedIds.has(id) || catalog.isDestination(id)
      return plugins.sink(module)?.destination === true
    },
  }
}

/**
 * Secrets are checked only for an enabled monitor that is new or matches something else than before. A lost secret must
 * not keep the server from starting, or a monitor from being disabled.
 */
const needsSecretsChecked = (catalog: Catalog, monitor: MonitorEntry): boolean => {
  if (extensionsOfMonitor(monitor).length === 0) return false
  const { definition, matchRevision } = monitor.stored
  const matchesAsBefore = catalog.monitors.get(definition.id)?.stored.matchRevision === matchRevision
  return definition.enabled && !matchesAsBefore
}
