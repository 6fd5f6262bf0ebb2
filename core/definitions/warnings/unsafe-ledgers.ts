/*
 * Finds the definitions with which a ledger ends with wrong balances: it credits too early, or does not get each payment.
 * A change that introduces such a flaw is refused (check/ledgers.ts). One that is stored has the fault `ledger_unsafe`.
 */
import type { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { idOf, type MonitorEntry } from "../catalog/monitor-table.ts"
import { networkWaitOf } from "../catalog/network-plugin.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"
import { actionsOf, reportsPayments } from "./counted-once.ts"
import { paymentScopeOf } from "./payment-monitor.ts"

interface Definitions {
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
  readonly plugins: Plugins["Service"]
}

export interface LedgerFlaw {
  /** Tells it from the monitor's other flaws, and stays the same as long as it is not corrected. */
  readonly key: string
  /** The monitor's key that is concerned. */
  readonly path: "gate" | "sinks" | "network"
  /** The sink through which the ledger gets the payments, unless it reads the feed. */
  readonly sink?: string
  readonly text: string
}

/** A monitor with all that it reaches, before or after a change. */
export interface RoutedMonitor {
  readonly entry: MonitorEntry
  readonly network: NetworkDefinition
  readonly sinks: ReadonlyArray<SinkDefinition>
  readonly actions: ReadonlyArray<{ readonly name: string; readonly omitsConfirmations?: boolean | undefined }>
}

const BROKERS: ReadonlySet<string> = new Set(["amqp", "kafka", "nats"])

const gateFlaws = ({ entry }: RoutedMonitor, ledgers: ReadonlyArray<SinkDefinition>): ReadonlyArray<LedgerFlaw> =>
  entry.stored.definition.gate === null
    ? []
    : ledgers.map(({ id }) => ({
        key: `gate ${id}`,
        path: "gate",
        sink: id,
        text:
          `the gate of monitor "${idOf(entry)}" keeps payments from ${id === OUTBOX_SINK ? "its actions" : `sink "${id}"`}, so a ledger never credits them. ` +
          'Put the gate on a second monitor that reaches no ledger. If nothing credits these matches, remove "payment" from include',
      }))

const digestFlaws = ({ entry }: RoutedMonitor, ledgers: ReadonlyArray<SinkDefinition>): ReadonlyArray<LedgerFlaw> =>
  ledgers
    .filter(({ module, aggregate }) => BROKERS.has(module) && aggregate !== null)
    .map(({ id }) => ({
      key: `digest ${id}`,
      path: "sinks",
      sink: id,
      text:
        `sink "${id}" would send the payments of monitor "${idOf(entry)}" to a broker in digests. ` +
        "A digest can arrive after the retraction of one of its payments, which then stays credited. Remove aggregate from the sink",
    }))

const recipientWaitFlaws = (
  { entry, network, actions }: RoutedMonitor,
  ledgers: ReadonlyArray<SinkDefinition>,
): ReadonlyArray<LedgerFlaw> => {
  const hasty = ledgers.flatMap(({ id, confirmations }) => {
    if (id !== OUTBOX_SINK) return confirmations === undefined ? [{ sink: id, name: `sink "${id}"` }] : []
    return actions
      .filter(({ omitsConfirmations }) => omitsConfirmations)
      .map(({ name }) => ({ sink: id, name: `action "${name}"` }))
  })
  return hasty.map(({ sink, name }) => ({
    key: `wait ${network.id} ${name}`,
    path: "sinks",
    sink,
    text:
      `${name} gets the payments of monitor "${idOf(entry)}" while a reorg can still drop them, because a few blocks can be only seconds. ` +
      `Set confirmations: "finalized" on network "${network.id}", or on ${name}. There you can also set a number of blocks that you accept, or 0 if it credits nothing. ` +
      `If it gets payments from several chains, give it a map such as { "${network.id}": "finalized" }, with a value for each network. If it expires invoices, set the wait on the network`,
  }))
}

const feedWaitFlaws = (plugins: Plugins["Service"], { entry, network }: RoutedMonitor): ReadonlyArray<LedgerFlaw> => {
  const hasStatedWait = network.config["confirmations"] !== undefined && networkWaitOf(plugins, network) !== 0
  if (hasStatedWait || entry.stored.definition.gate !== null) return []
  const text =
    `the payments of monitor "${idOf(entry)}" reach only the feed, whose readers may credit them while a reorg can still drop them. ` +
    `Set confirmations: "finalized" on network "${network.id}", or a number of blocks above 0 that you accept. If nothing credits them, remove "payment" from include`
  return [{ key: `wait ${network.id} feed`, path: "network", text }]
}

export const ledgerFlawsOf = (plugins: Plugins["Service"], monitor: RoutedMonitor): ReadonlyArray<LedgerFlaw> => {
  const { entry, network, sinks } = monitor
  if (!reportsPayments(entry)) return []
  const ledgers = sinks.filter(({ module }) => module !== "log" && plugins.sink(module)?.destination !== true)
  const flaws = [...gateFlaws(monitor, ledgers), ...digestFlaws(monitor, ledgers)]
  if (paymentScopeOf(plugins, network, entry)?.needsLedgerWait !== true) return flaws
  return [...flaws, ...(ledgers.length > 0 ? recipientWaitFlaws(monitor, ledgers) : feedWaitFlaws(plugins, monitor))]
}

/** A stored monitor with all that it reaches now. Undefined if its network is gone. */
export const routedNow = ({ catalog, sinks }: Definitions, entry: MonitorEntry): RoutedMonitor | undefined => {
  const { definition } = entry.stored
  const network = catalog.networks.get(definition.network)?.definition
  const reached = catalog.effectiveSinks(definition).flatMap((id) => sinks.get(id)?.definition ?? [])
  return network && { entry, network, sinks: reached, actions: actionsOf(catalog, definition.id) }
}

/** The flaws of a stored monitor, if it is enabled. */
export const storedLedgerFlaws = (around: Definitions, entry: MonitorEntry): ReadonlyArray<LedgerFlaw> => {
  const monitor = entry.stored.definition.enabled && reportsPayments(entry) && routedNow(around, entry)
  return monitor ? ledgerFlawsOf(around.plugins, monitor) : []
}
