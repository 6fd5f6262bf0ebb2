/*
 * Finds the flaws of ledgers that a set of definitions introduces. A stored flaw is left alone, so that an upgrade stops no
 * ledger, and its monitor can still be edited. A disabled monitor counts too, because enabling it is not checked again.
 */
import { Effect } from "effect"
import { RuntimeDirectory } from "../../actions/subscribers/directory.ts"
import type { Problem } from "../../model/problem.ts"
import { levelsOf, type NetworkDefinition, type ResourceKind, type SinkDefinition } from "../../model/resource.ts"
import type { RouteDefinition } from "../../model/routing.ts"
import { matchType } from "../../storage/events.ts"
import { Storage } from "../../storage/storage.ts"
import type { Stored } from "../../storage/stored.ts"
import { idOf, type MonitorEntry } from "../catalog/monitor-table.ts"
import { makeRoutes } from "../catalog/routing.ts"
import { actionsOf, reportsPayments } from "../warnings/counted-once.ts"
import { type LedgerFlaw, ledgerFlawsOf, type RoutedMonitor, routedNow } from "../warnings/unsafe-ledgers.ts"
import type { CheckContext } from "./context.ts"

/** The definitions of a set that have passed the other checks. */
interface Change {
  readonly networks: ReadonlyArray<Stored<NetworkDefinition>>
  readonly sinks: ReadonlyArray<Stored<SinkDefinition>>
  readonly monitors: ReadonlyArray<MonitorEntry>
  readonly routes: ReadonlyArray<Stored<RouteDefinition>>
}

/** A problem, and the definition of the set that brings it about. */
interface Refusal {
  readonly kind: ResourceKind
  readonly id: string
  readonly problem: Problem
}

const definitionsById = <Definition extends { readonly id: string }>(
  stored: ReadonlyArray<{ readonly definition: Definition }>,
) => new Map(stored.map(({ definition }) => [definition.id, definition]))

type Actions = RoutedMonitor["actions"]

/** Reads the actions that only other running processes have, as when one service watches the chain and another credits. */
const readActionsElsewhere = Effect.gen(function* () {
  const directory = yield* RuntimeDirectory
  if (directory === undefined) return []
  // This refreshes `directory.latest`.
  yield* (yield* Storage).routing(directory)
  return directory.foreignActions.filter(({ process }) => process.state === "running")
})

const flawsBefore = (context: CheckContext, id: string, elsewhere: Actions): ReadonlyArray<LedgerFlaw> => {
  const { catalog, plugins, wasUnconfirmed = () => true } = context
  const entry = catalog.monitors.get(id)
  const monitor = entry && routedNow(context, entry)
  if (monitor === undefined) return []
  // The catalog already has the actions of the release that is starting.
  const own = monitor.actions.filter(({ name }) => wasUnconfirmed(name, id))
  return ledgerFlawsOf(plugins, { ...monitor, actions: [...own, ...elsewhere] })
}

/**
 * Finds the flaws that ledgers have after a change and did not have before it, each with the definition to refuse.
 *
 * @param isInSet whether the set names a monitor, which is not so for one that was only compiled again
 */
export const newLedgerFlaws = Effect.fnUntraced(function* (
  context: CheckContext,
  change: Change,
  isInSet: (monitor: string) => boolean,
) {
  const { catalog, plugins, deletedMonitors } = context
  const networks = definitionsById(change.networks)
  const sinks = definitionsById(change.sinks)
  const edited = new Set(change.monitors.map(idOf))
  const editsShared = networks.size + sinks.size + change.routes.length > 0
  const others = editsShared ? [...catalog.monitors.values()].filter((entry) => !edited.has(idOf(entry))) : []
  const entries = [...change.monitors, ...others].filter(
    (entry) => reportsPayments(entry) && !deletedMonitors.has(idOf(entry)),
  )
  if (entries.length === 0) return []
  const routes = change.routes.length === 0 ? catalog.routes : makeRoutes()
  if (routes !== catalog.routes) {
    routes.change([...catalog.routes.all.values()])
    routes.change(change.routes)
  }

  const flawsAfter = (entry: MonitorEntry, elsewhere: Actions): ReadonlyArray<LedgerFlaw> => {
    const { definition } = entry.stored
    const network = networks.get(definition.network) ?? catalog.networks.get(definition.network)?.definition
    if (network === undefined) return []
    const ids = new Set(levelsOf(definition).flatMap((level) => routes.of(level)))
    const reached = [...ids].flatMap((id) => sinks.get(id) ?? context.sinks.get(id)?.definition ?? [])
    return ledgerFlawsOf(plugins, {
      entry,
      network,
      sinks: reached,
      actions: [...actionsOf(catalog, definition.id), ...elsewhere],
    })
  }

  const blame = ({ stored: { definition } }: MonitorEntry, { path, sink, text: message }: LedgerFlaw): Refusal => {
    if (isInSet(definition.id)) return { kind: "monitor", id: definition.id, problem: { path, message } }
    const problem = { path: "", message }
    if (sink !== undefined && sinks.has(sink)) return { kind: "sink", id: sink, problem }
    if (networks.has(definition.network)) return { kind: "network", id: definition.network, problem }
    const route = change.routes.find((one) => one.definition.sinks.includes(sink!)) ?? change.routes[0]
    if (route !== undefined) return { kind: "route", id: route.definition.id, problem }
    return { kind: "sink", id: change.sinks[0]!.definition.id, problem }
  }

  const announced = yield* readActionsElsewhere
  return entries.flatMap((entry) => {
    const elsewhere = announced.filter(({ types }) => types.includes(matchType(idOf(entry))))
    const known = new Set(flawsBefore(context, idOf(entry), elsewhere).map(({ key }) => key))
    return flawsAfter(entry, elsewhere).flatMap((flaw) => (known.has(flaw.key) ? [] : blame(entry, flaw)))
  })
})
