/* Finds the monitors that begin on a network with a change, and that may have run on another network of its chain. */
import { isDeepStrictEqual } from "node:util"
import { levelsOf, type MonitorDefinition, type NetworkDefinition } from "../../model/resource.ts"
import type { MonitorEntry } from "../catalog/catalog.ts"
import { idOf } from "../catalog/monitor-table.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { routingAfter } from "../consequences/lost-sinks.ts"
import type { Deleted } from "../seeds/prune.ts"
import { selectionOf } from "../warnings/counted-once.ts"
import { areSiblings, namedChainOf } from "./chains.ts"
import type { MoveParts } from "./parts.ts"

/** A monitor that begins on a network with a change. */
export interface Arrival {
  readonly entry: MonitorEntry
  readonly network: NetworkDefinition
  /** Its sinks after the change, also those of routes. */
  readonly sinks: ReadonlyArray<string>
  /** The monitors that it replaces under another id. */
  readonly formerIds: ReadonlyArray<string>
  /** The other networks of its chain on which it runs until this change, under any of its ids. */
  readonly leaves: ReadonlyArray<string>
  /** Whether its network is paused for it already. */
  readonly isHeld: boolean
}

/** The keys by which a renamed monitor is recognised: its selection, and its id without that of its network. */
const keysOf = (monitor: MonitorDefinition): ReadonlyArray<string> => {
  const { id, network } = monitor
  const places = Array.from(id, (_, i) => i).filter((i) => id.startsWith(network, i))
  return [selectionOf(monitor), ...places.map((i) => `${id.slice(0, i)} ${id.slice(i + network.length)}`)]
}

/**
 * Finds the arrivals of a change without a query. A new monitor replaces one that is deleted or left over, if they
 * share a key and a sink. That is how a network is renamed when its name is part of its monitors' ids.
 */
export const findArrivals = (
  { catalog, plugins }: MoveParts,
  set: CheckedSet,
  deleted: Deleted,
): ReadonlyArray<Arrival> => {
  // Nobody can move the monitors that a watch derives.
  if (set.derivations !== undefined) return []
  const notes = catalog.seeds.moves
  const stored = Array.from(catalog.networks.values(), ({ definition }) => definition)
  const changed = new Map(set.networks.map(({ definition }) => [definition.id, definition]))
  const entries = new Map(
    [...changed.keys().flatMap((id) => catalog.monitorsOf(id)), ...set.monitors].map((entry) => [idOf(entry), entry]),
  )
  const candidates = [...entries].flatMap(([id, entry]) => {
    const { enabled, network: on } = entry.stored.definition
    const before = catalog.monitors.get(id)?.stored.definition
    const previous = catalog.networks.get(on)?.definition
    const network = changed.get(on) ?? previous
    if (!enabled || !network || deleted.monitor.has(id) || catalog.watches.isDerived(id)) return []
    const stays = before?.enabled === true && before.network === on
    const isHeld = stays && notes.held.get(id)?.network === on
    if (stays && !isHeld && isDeepStrictEqual(network.config["start"], previous?.config["start"])) return []
    // A chain that only the config implies is too weak a reason to refuse a move to an existing network without a start.
    const isChecked = previous === undefined || "start" in network.config || plugins.source(network.module)?.chainOf
    if (!isChecked && !notes.held.has(id)) return []
    const siblings = stored.filter((other) => areSiblings(plugins, network, other)).map((other) => other.id)
    const mayHavePast = namedChainOf(plugins, network) !== undefined && siblings.length + notes.deletedNetworks.size > 0
    return mayHavePast || notes.held.has(id) ? [{ entry, network, siblings, isHeld }] : []
  })
  if (candidates.length === 0) return []

  const definitionsOf = (ids: Iterable<string>) =>
    [...ids].flatMap((id) => catalog.monitors.get(id)?.stored.definition ?? [])
  const { routes } = routingAfter(catalog, set, deleted.route)
  const gone = Map.groupBy(
    definitionsOf([...deleted.monitor, ...(set.leftOver ?? [])]).flatMap((old) =>
      keysOf(old).map((key) => ({ key, old })),
    ),
    ({ key }) => key,
  )
  return candidates.map(({ siblings, ...arrival }) => {
    const { definition } = arrival.entry.stored
    const sinks = [...new Set(levelsOf(definition).flatMap((level) => routes.of(level)))]
    const isReplaced = (old: MonitorDefinition) => {
      const before = catalog.effectiveSinks(old)
      const sharesSink = before.length + sinks.length === 0 || before.some((sink) => sinks.includes(sink))
      return sharesSink && siblings.includes(old.network)
    }
    const alike = catalog.monitors.has(definition.id)
      ? []
      : keysOf(definition).flatMap((key) => gone.get(key)?.map(({ old }) => old) ?? [])
    // The replaced monitor may be held itself.
    const ids = [definition.id, ...alike.filter(isReplaced).map(({ id }) => id)]
    const all = new Set([...ids, ...ids.flatMap((id) => notes.held.get(id)?.formerIds ?? [])])
    const leaves = definitionsOf(all).flatMap(({ enabled, network }) =>
      enabled && siblings.includes(network) ? network : [],
    )
    return { ...arrival, sinks, formerIds: [...all].slice(1), leaves }
  })
}
