/* Finds the changes of seeds that could credit a payment early if another file, which makes up for them, is missing or late. */
import { confirmationsOn } from "../../model/confirmations.ts"
import { levelsOf, type MonitorDefinition } from "../../model/resource.ts"
import { covers, lostWait } from "../../model/wait-order.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { networkWaitOf, shortensNetworkWait } from "../catalog/network-plugin.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { listsInUseBy } from "../check/lists.ts"
import { routingAfter } from "../consequences/lost-sinks.ts"
import { isNarrowed } from "./narrowing.ts"

/** Names the stored networks and sinks whose own wait a set may shorten, as in `sink ledger`. */
export const findShorterWaits = (
  catalog: Catalog,
  plugins: Plugins["Service"],
  set: CheckedSet,
): ReadonlyArray<string> => [
  ...set.networks.flatMap(({ definition }) => {
    const before = catalog.networks.get(definition.id)?.definition ?? definition
    return shortensNetworkWait(plugins, before, definition) ? `network ${definition.id}` : []
  }),
  ...set.sinks.flatMap(({ definition: { id, confirmations } }) => {
    const isKeptOn = (network: string) =>
      covers(confirmationsOn(confirmations, network) ?? 0, confirmationsOn(catalog.sinkWaits.get(id), network) ?? 0)
    return catalog.networks.keys().every(isKeptOn) ? [] : `sink ${id}`
  }),
]

/** A path from a network to a sink that may keep a ledger. */
interface DeliveryPath {
  readonly network: string
  readonly sink: string
}

/** The stored monitors of the lists to which a set adds values, or from which it removes some. */
const usersOfLists = (
  catalog: Catalog,
  set: CheckedSet,
  change: "add" | "remove",
): ReadonlyArray<MonitorDefinition> => {
  // Values can move only if the set changes more than that list.
  if (set.lists.length === 0 || set.lists.length + set.monitors.length === 1) return []
  const ids = new Set(set.lists.filter((list) => list[change].length > 0).map(({ id }) => id))
  return [...catalog.monitors.values()].flatMap((one) =>
    listsInUseBy(one).isDisjointFrom(ids) ? [] : one.stored.definition,
  )
}

/**
 * Names the monitors through which a set may send payments on a path with a shorter wait. For example, a monitor moves from
 * a sink with 12 confirmations to one with none, or takes over a token that another monitor sent to the first sink.
 */
export const findMonitorsThatWaitLess = (
  catalog: Catalog,
  plugins: Plugins["Service"],
  set: CheckedSet,
): ReadonlyArray<string> => {
  const networks = [...catalog.networks.values(), ...set.networks].map(({ definition }) => definition)
  const networkWaits = new Map(networks.map((network) => [network.id, networkWaitOf(plugins, network)]))
  const sinks = new Map(set.sinks.map(({ definition }) => [definition.id, definition]))
  const waitsOn = ({ network, sink }: DeliveryPath) => [
    networkWaits.get(network) ?? 0,
    confirmationsOn(sinks.has(sink) ? sinks.get(sink)!.confirmations : catalog.sinkWaits.get(sink), network) ?? 0,
  ]
  const isDestination = (sink: string) =>
    sinks.has(sink) ? plugins.sink(sinks.get(sink)!.module)?.destination : catalog.isDestination(sink)
  const pathsOf = ({ network }: MonitorDefinition, ids: ReadonlyArray<string>): ReadonlyMap<string, DeliveryPath> =>
    new Map(ids.filter((id) => !isDestination(id)).map((sink) => [`${network} ${sink}`, { network, sink }]))
  const storedPathsOf = (id: string) => {
    const stored = catalog.monitors.get(id)?.stored.definition
    return stored?.enabled ? pathsOf(stored, catalog.effectiveSinks(stored)) : new Map<string, DeliveryPath>()
  }
  const narrowed = set.monitors.flatMap(({ stored }) => (isNarrowed(catalog, stored) ? stored.definition : []))
  const pathsOfNarrowed = [...narrowed, ...usersOfLists(catalog, set, "remove")].map(({ id }) => storedPathsOf(id))
  const distinctPaths = [...new Map(pathsOfNarrowed.map((paths) => [[...paths.keys()].join(), paths])).values()]
  const { routes, concerned } = routingAfter(catalog, set, new Set())
  const candidates = new Map([...usersOfLists(catalog, set, "add"), ...concerned].map((one) => [one.id, one]))
  return [...candidates.values()].flatMap((monitor) => {
    const narrowedOnNetwork = distinctPaths.filter((paths) =>
      paths.values().some(({ network }) => network === monitor.network),
    )
    const after = pathsOf(monitor, monitor.enabled ? levelsOf(monitor).flatMap((level) => routes.of(level)) : [])
    const isShorterThan = (before: ReadonlyMap<string, DeliveryPath>) =>
      after
        .entries()
        .some(([key, path]) => !before.has(key) && before.values().some((old) => lostWait(waitsOn(old), waitsOn(path))))
    return [storedPathsOf(monitor.id), ...narrowedOnNetwork].some(isShorterThan) ? `monitor ${monitor.id}` : []
  })
}

/** The cause of a `Conflict`: a live folder's change may shorten the waits of these resources, and must wait itself. */
export class WaitsShortened extends Error {
  override readonly name = "WaitsShortened"
  readonly resources: ReadonlyArray<string>

  constructor(resources: ReadonlyArray<string>) {
    super("the seed files may shorten a wait for confirmations")
    this.resources = resources
  }
}
