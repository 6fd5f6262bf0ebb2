/*
 * Refuses a payment monitor on a network whose config can skip payments, as `head_first` of evm-rpc does.
 *
 * Whichever of the two comes second is refused. A pair that is stored already keeps running, until the monitor is edited
 * to match something else. A disabled monitor counts too, because enabling it is not checked again.
 */
import type { Problem } from "../../model/problem.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { idOf, type MonitorEntry } from "../catalog/monitor-table.ts"
import { includesPayment, paymentScopeOf } from "../warnings/payment-monitor.ts"
import type { CheckContext } from "./context.ts"

const skippingOption = ({ plugins }: CheckContext, network: NetworkDefinition | undefined, monitor: MonitorEntry) =>
  network !== undefined && includesPayment(monitor) ? paymentScopeOf(plugins, network, monitor)?.skippedBy : undefined

const REMEDY = "remove the option, or watch payments on a second network of the same chain"

const matchesAsBefore = ({ catalog }: CheckContext, { stored }: MonitorEntry): boolean =>
  catalog.monitors.get(stored.definition.id)?.stored.matchRevision === stored.matchRevision

/** The problem of a new or edited payment monitor on its network, as that will be. */
export const paymentMonitorProblems = (
  context: CheckContext,
  network: NetworkDefinition | undefined,
  monitor: MonitorEntry,
): ReadonlyArray<Problem> => {
  const option = matchesAsBefore(context, monitor) ? undefined : skippingOption(context, network, monitor)
  if (option === undefined) return []
  return [{ path: "network", message: `network "${network!.id}" has ${option}, which can skip payments; ${REMEDY}` }]
}

/** The problem of a network that gains such an option while a stored payment monitor stays as it is. */
export const paymentNetworkProblems = (
  context: CheckContext,
  network: NetworkDefinition,
  monitorsOfSet: ReadonlyMap<string, MonitorEntry>,
): ReadonlyArray<Problem> => {
  const { catalog, deletedMonitors } = context
  const before = catalog.networks.get(network.id)?.definition
  for (const stored of catalog.monitorsOf(network.id)) {
    const id = idOf(stored)
    const monitor = monitorsOfSet.get(id) ?? stored
    if (deletedMonitors.has(id) || !matchesAsBefore(context, monitor)) continue
    const option = skippingOption(context, network, monitor)
    if (option === undefined || skippingOption(context, before, monitor) !== undefined) continue
    return [{ path: `config.${option}`, message: `can skip the payments of monitor "${id}"; ${REMEDY}` }]
  }
  return []
}
