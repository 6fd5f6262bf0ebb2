import { levelsOf } from "../../model/resource.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { makeRoutes } from "../catalog/routing.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { quoted } from "../warnings/rules.ts"

/** The routes after a change, and the monitors that it edits or may reroute, as they are then. */
export const routingAfter = (
  catalog: Catalog,
  { monitors = [], routes = [] }: Partial<CheckedSet>,
  deletedRoutes: ReadonlySet<string>,
) => {
  const changesRoutes = routes.length + deletedRoutes.size > 0
  const future = changesRoutes ? makeRoutes() : catalog.routes
  if (changesRoutes) future.change([...catalog.routes.all.values()])
  const rerouted = changesRoutes ? catalog.monitorsOfRules(future.change(routes, [...deletedRoutes])) : []
  const concerned = [...rerouted, ...monitors.map(({ stored }) => stored.definition)]
  return { routes: future, concerned: [...new Map(concerned.map((one) => [one.id, one])).values()] }
}

/** Says which monitors lose which sinks by a change. Call it before the change reaches the catalog. */
export const lostSinks = (
  catalog: Catalog,
  set: Partial<CheckedSet>,
  deleted: { readonly route: ReadonlySet<string>; readonly monitor?: ReadonlySet<string> },
): ReadonlyArray<string> => {
  const { routes, concerned } = routingAfter(catalog, set, deleted.route)
  const losses: Array<{ readonly id: string; readonly sink: string }> = []
  const unrouted: Array<string> = []
  for (const monitor of concerned) {
    const { id } = monitor
    const before = catalog.monitors.get(id)?.stored.definition
    if (before === undefined || deleted.monitor?.has(id)) continue
    const remaining = new Set(levelsOf(monitor).flatMap((level) => routes.of(level)))
    const lost = catalog.effectiveSinks(before).filter((sink) => !remaining.has(sink))
    // Whoever removes one of a monitor's own sinks, or writes `sinks: []`, means that.
    const routed = lost.filter((sink) => !before.sinks?.includes(sink))
    for (const sink of routed) losses.push({ id, sink })
    if (remaining.size === 0 && (monitor.sinks === undefined ? lost : routed).length > 0) unrouted.push(id)
  }
  return [
    ...Array.from(
      Map.groupBy(losses, ({ sink }) => sink),
      ([sink, same]) => `these monitors no longer reach sink "${sink}": ${quoted(same.map(({ id }) => id))}`,
    ),
    ...(unrouted.length === 0 ? [] : [`these monitors reach no sink: ${quoted(unrouted)}`]),
  ]
}
