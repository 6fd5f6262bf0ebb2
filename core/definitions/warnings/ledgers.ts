/* Tells which networks have a ledger: an action, a sink or a reader of the feed that may credit their payments. */
import { Result } from "effect"
import type { MonitorDefinition } from "../../model/resource.ts"
import { FEED_LEDGER } from "../../model/set-aside.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"
import { ledgersOf } from "./warnings.ts"

interface Definitions {
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
}

/** The ledgers for which a monitor sets payments aside. One that has a gate, or reports no payments, has none. */
export const paymentLedgersOf = (around: Definitions, { stored, active }: MonitorEntry): ReadonlyArray<string> => {
  if (stored.definition.gate != null || Result.getOrUndefined(active)?.compiled.paymentId === undefined) return []
  const ledgers = ledgersOf(around, stored.definition)
  return ledgers.length === 0 ? [FEED_LEDGER] : ledgers
}

/** The ids of the lists that hold the recipients of a monitor's payments. */
export const recipientListsOf = ({ active }: MonitorEntry): ReadonlyArray<string> =>
  Result.getOrUndefined(active)?.compiled.lists?.recipientLists ?? []

/** Whether a payment monitor has a ledger. Without a gate, the feed is its ledger if no sink is. */
export const keepsLedger = (around: Definitions, monitor: MonitorDefinition): boolean =>
  monitor.gate == null || ledgersOf(around, monitor).length > 0

/** Whether a network has a payment monitor with a ledger. */
export const hasLedger = (around: Definitions, network: string): boolean =>
  around.catalog.totals
    .get(network)
    ?.payments.values()
    .some(({ stored: { definition } }) => keepsLedger(around, definition)) ?? false

/** Whether the feed is the ledger of one of a network's payment monitors. */
export const isFeedLedger = (around: Definitions, network: string): boolean =>
  around.catalog.totals
    .get(network)
    ?.payments.values()
    .some(({ stored: { definition } }) => definition.gate == null && ledgersOf(around, definition).length === 0) ??
  false

export const networksWithLedger = (around: Definitions): ReadonlyArray<string> =>
  [...around.catalog.networks.keys()].filter((network) => hasLedger(around, network))
