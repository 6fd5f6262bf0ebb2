/*
 * Collects the probable mistakes in definitions that are valid and run, but may not do what their author meant. They
 * are shown and logged as warnings, and nothing is refused here.
 *
 * A monitor's warnings come from its definition and lists, its source plugin, the sinks and actions that it reaches,
 * its message template, and what its source has found on the chain. `mistakesOf` gives them with codes, and
 * `warningsOf` as text, together with the monitor's silences. `logWarnings` logs those of definitions, including sinks,
 * routes and silences.
 *
 * For example, a monitor has a threshold gate, which turns 5 events into 1 digest, and a route sends it to a sink that
 * cannot send digests correctly. Each is valid alone, but the monitor gets a warning that the sink "will get digests".
 */
import { Clock, Effect, Result, Struct } from "effect"
import { messageFailuresOf } from "../../flow/message/messages.ts"
import { problemText } from "../../model/problem.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { silenceEnd } from "../../model/routing.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import { errorsWithoutWaits, joined, type MonitorProblem, ofFindings } from "../catalog/monitor-errors.ts"
import { decodedConfigOf, pluginOfNetwork } from "../catalog/network-plugin.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { subscriberProblems } from "../check/subscribers.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"
import { confirmationsWarnings } from "./confirmations.ts"
import { isCountedOnce } from "./counted-once.ts"
import { isUnrouted, ruleWarnings, silenceWarnings, unroutedWarning } from "./rules.ts"
import { unevenDepthWarnings } from "./uneven-depths.ts"
import { storedLedgerFlaws } from "./unsafe-ledgers.ts"

/** What a definition is judged against. */
export interface Surroundings {
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
  readonly plugins: Plugins["Service"]
}

const sinkWarnings = (sinks: SinkRegistry, id: string): ReadonlyArray<string> => {
  const { problems = [], warnings = [], noAggregate } = sinks.handle(id).runtime?.sink ?? {}
  const ofAggregate =
    noAggregate && sinks.get(id)?.definition.aggregate ? [`it aggregates, but its ${noAggregate}`] : []
  return [...problems.map(problemText), ...warnings, ...ofAggregate]
}

const makesDigests = ({ gate, enabled }: MonitorDefinition): boolean => enabled && gate?.type === "threshold"

/**
 * Warns of a sink that cannot send digests correctly, but will get them from its `aggregate` or from these monitors.
 */
const digestWarning = (
  { catalog, sinks }: Surroundings,
  id: string,
  monitors: () => ReadonlyArray<MonitorDefinition>,
) => {
  const sink = sinks.get(id)?.definition
  const problem = sink && sinks.handle(id).runtime?.sink.noDigests
  if (sink === undefined || problem === undefined) return []
  const gated = monitors().filter((monitor) => makesDigests(monitor) && catalog.effectiveSinks(monitor).includes(id))
  const causes = [
    ...(sink.aggregate === null ? [] : ["it aggregates"]),
    ...gated.map((monitor) => `monitor ${monitor.id} has a gate`),
  ]
  return causes.length === 0 ? [] : [`sink ${id} will get digests (${causes.join(", ")}), but its ${problem}`]
}

/** Whether a sink may keep a ledger. All may but the log and the destinations, which people read. */
export const mayKeepLedger = ({ catalog, sinks }: Omit<Surroundings, "plugins">, sink: string): boolean =>
  !catalog.isDestination(sink) && sinks.get(sink)?.definition.module !== "log"

/** The sinks of a monitor that may keep a ledger. */
export const ledgersOf = (around: Omit<Surroundings, "plugins">, monitor: MonitorDefinition) =>
  around.catalog.effectiveSinks(monitor).filter((id) => mayKeepLedger(around, id))

/** What may keep a ledger of a monitor's matches, in words, or null. Without sinks, any program may read them from the feed. */
export const ledgerKeepersOf = (around: Omit<Surroundings, "plugins">, monitor: MonitorDefinition): string | null => {
  if (around.catalog.effectiveSinks(monitor).length === 0) return "readers of the feed"
  const ledgers = ledgersOf(around, monitor)
  return ledgers.length === 0 ? null : `${ledgers.length === 1 ? "sink" : "the sinks"} ${ledgers.join(", ")}`
}

const selectorWarnings = (around: Surroundings, entry: MonitorEntry, selector: unknown): ReadonlyArray<string> => {
  const monitor = entry.stored.definition
  const { catalog, plugins } = around
  const network = catalog.networks.get(monitor.network)?.definition
  const plugin = network && plugins.source(network.module)
  if (network === undefined || plugin?.warnings === undefined) return []
  const config = decodedConfigOf(plugin, network)
  const about = {
    ...Struct.pick(monitor, ["id", "predicate", "message"]),
    // A monitor that still waits for a destination has its own warning.
    ledgerKeepers: isUnrouted(catalog, monitor) ? null : ledgerKeepersOf(around, monitor),
    isDerived: catalog.watches.isDerived(monitor.id),
    isRepetitionHandled: catalog.overlaps.problemOf(entry) !== null || isCountedOnce(catalog, [entry]),
  }
  return Result.isSuccess(config) ? plugin.warnings(selector, config.success, about) : []
}

/** The warnings that follow from a compiled monitor's definition and lists, without a look at the chain. */
const monitorWarnings = (around: Surroundings, entry: MonitorEntry): ReadonlyArray<string> => {
  const { stored, active } = entry
  if (Result.isFailure(active)) return []
  const { predicate, gate, lists, tolerated = [] } = active.success.compiled
  return [
    ...[...tolerated, ...(lists?.misfits() ?? []), ...(lists?.emptied() ?? [])].map(problemText),
    ...selectorWarnings(around, entry, active.success.selector),
    ...(predicate?.warnings ?? []).map((text) => `predicate: ${text}`),
    ...(gate?.warnings ?? []),
    ...unroutedWarning(around.catalog, stored.definition),
  ]
}

/** Why the actions and function sinks of this program cannot use the matches of a monitor, or get them too early. */
export const subscriberWarnings = (
  { catalog, plugins }: Surroundings,
  monitor: MonitorDefinition,
): ReadonlyArray<string> => {
  const subscribers = catalog.subscribers.get(monitor.id)
  const network = catalog.networks.get(monitor.network)?.definition
  const plugin = subscribers && network && pluginOfNetwork(plugins, network)
  if (!plugin) return []
  return [
    ...subscriberProblems(subscribers, plugin, { ...monitor, sinks: catalog.effectiveSinks(monitor) }),
    ...unevenDepthWarnings(catalog, plugins, monitor.id),
  ]
}

/** The probable mistakes that show in a monitor's definition, as opposed to those that its source finds. */
const mistakesInDefinition = (around: Surroundings, entry: MonitorEntry): ReadonlyArray<string> => {
  const { definition } = entry.stored
  const withDigests = makesDigests(definition) ? around.catalog.effectiveSinks(definition) : []
  return [
    ...monitorWarnings(around, entry),
    ...subscriberWarnings(around, definition),
    ...withDigests.flatMap((id) => digestWarning(around, id, () => [definition])),
  ]
}

const findingsOf = ({ active }: MonitorEntry) => Result.getOrUndefined(active)?.compiled.findings

/**
 * The problem of a monitor's `message`, if it has one. A failure of the template lasts until an edit, while a delay
 * that the machine caused ends by itself.
 */
export const mistakesInMessage = (monitor: MonitorDefinition, now: number): ReadonlyArray<MonitorProblem> => {
  const { problem, delay } = messageFailuresOf(monitor)
  const about = { subject: "message", since: null }
  if (problem !== null) return [{ ...about, code: "monitor_warning", text: problem }]
  return delay !== null && now < delay.until ? [{ ...about, code: "message_late", text: delay.text }] : []
}

/** What is probably wrong with a monitor, although it runs. */
export const mistakesOf = (around: Surroundings, entry: MonitorEntry, now: number): ReadonlyArray<MonitorProblem> => {
  const text = joined(mistakesInDefinition(around, entry))
  const repeated = around.catalog.overlaps.problemOf(entry)
  return [
    ...(repeated === null ? [] : [{ code: "matches_repeated" as const, subject: "", text: repeated, since: null }]),
    ...storedLedgerFlaws(around, entry).map(({ key, text: flaw }) => ({
      code: "ledger_unsafe" as const,
      subject: key,
      text: flaw,
      since: null,
    })),
    ...ofFindings("warning", findingsOf(entry)?.at("warning") ?? []),
    ...mistakesInMessage(entry.stored.definition, now),
    ...(text === null ? [] : [{ code: "monitor_warning" as const, subject: "definition", text, since: null }]),
  ]
}

export const warningsOf = (around: Surroundings, entry: MonitorEntry, now: number) => {
  const mistakes = joined([
    around.catalog.overlaps.problemOf(entry),
    ...storedLedgerFlaws(around, entry).map(({ text }) => text),
    ...(findingsOf(entry)?.problems("warning") ?? []),
    ...mistakesInMessage(entry.stored.definition, now).map(({ text }) => text),
    ...mistakesInDefinition(around, entry),
  ])
  const silences = silenceWarnings(around.catalog, entry.stored.definition, now)
  return { warning: joined([...silences, mistakes]), warningWithoutSilences: mistakes }
}

/** Logs the probable mistakes in a set of definitions that was just saved, or else in all definitions. */
export const logWarnings = Effect.fnUntraced(function* (
  around: Surroundings,
  set: Pick<CheckedSet, "sinks" | "monitors"> & Partial<Pick<CheckedSet, "routes" | "silences">> = {
    sinks: around.sinks.all(),
    monitors: [...around.catalog.monitors.values()],
    routes: [...around.catalog.routes.all.values()],
    silences: [...around.catalog.silences.all.values()],
  },
) {
  const { catalog, sinks } = around
  const ids = set.sinks.map(({ definition }) => definition.id)
  for (const id of ids) for (const text of sinkWarnings(sinks, id)) yield* Effect.logWarning(`sink ${id}: ${text}`)
  for (const entry of set.monitors) {
    const { id } = entry.stored.definition
    for (const text of monitorWarnings(around, entry)) yield* Effect.logWarning(`monitor ${id}: ${text}`)
    const repeated = catalog.overlaps.problemOf(entry)
    if (repeated !== null) yield* Effect.logWarning(`monitor ${id}: ${repeated}`)
    if (Result.isFailure(entry.active))
      yield* Effect.logError(`monitor ${id} does not run: ${joined(errorsWithoutWaits(entry))}`)
  }
  const now = yield* Clock.currentTimeMillis
  const routes = (set.routes ?? []).map(({ definition }) => definition)
  const silences = (set.silences ?? [])
    .map(({ definition }) => definition)
    .filter((silence) => silenceEnd(silence) > now)
  const rules = [...routes, ...silences]
  for (const [i, texts] of ruleWarnings(catalog, rules).entries()) {
    const kind = i < routes.length ? "route" : "silence"
    for (const text of texts) yield* Effect.logWarning(`${kind} ${rules[i]!.id}: ${text}`)
  }
  const monitors = () => [...catalog.monitors.values()].map(({ stored }) => stored.definition)
  const reached = set.monitors.flatMap(({ stored }) => catalog.effectiveSinks(stored.definition))
  for (const id of new Set([...ids, ...reached, ...routes.flatMap((route) => route.sinks)])) {
    for (const text of digestWarning(around, id, monitors)) yield* Effect.logWarning(text)
    const sink = sinks.get(id)?.definition
    for (const text of sink ? confirmationsWarnings(catalog, sink) : []) yield* Effect.logWarning(`sink ${id}: ${text}`)
  }
})
