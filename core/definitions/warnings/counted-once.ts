/* Tells whether monitors may report the same payments without harm, because their actions count each payment once. */
import { Result, Struct } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import { isAlertGate } from "../../model/gate.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { resolveGate } from "../../rules/gates/resolve-gate.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import { idOf, type MonitorEntry } from "../catalog/monitor-table.ts"
import type { MonitorSubscribers } from "../check/subscribers.ts"

/** The part of the catalog that says where matches go. */
interface Recipients {
  readonly subscribers: MonitorSubscribers
  readonly effectiveSinks: (monitor: MonitorDefinition) => ReadonlyArray<string>
  readonly isDestination: (sink: string) => boolean
}

/** What a warning about two matches of one payment tells the owner of a ledger whose code we cannot see. */
export const COUNTING_ONCE =
  "A ledger counts a payment once if both monitors include `payment`, and it uses `receive` or one `Action.whileStanding`"

/** Whether a monitor's matches have the ids of their payments. Alerts and sums never do. */
export const reportsPayments = ({ active, stored: { definition } }: MonitorEntry): boolean =>
  Result.getOrUndefined(active)?.compiled.paymentId !== undefined &&
  definition.gate?.type !== "sum" &&
  (definition.gate === null || !isAlertGate(resolveGate(definition.gate)))

/** A hash that is equal for monitors which select the same events, whichever fields they include. */
export const selectionOf = ({ selector }: MonitorDefinition): string => revisionOf(Struct.omit(selector, ["include"]))

/** The actions of this program that subscribe to a monitor. */
export const actionsOf = ({ subscribers }: Recipients, monitor: string) =>
  (subscribers.get(monitor) ?? []).flatMap(({ action }) => action ?? [])

/**
 * Whether a payment that all these monitors report is credited once. Besides destinations, they must reach only
 * `Action.whileStanding`. Those must be the same for each monitor that has any, because each action keeps its own records.
 */
export const isCountedOnce = (catalog: Recipients, monitors: ReadonlyArray<MonitorEntry>): boolean => {
  const reachesOnlyActions = ({ stored }: MonitorEntry) => {
    const sinks = catalog.effectiveSinks(stored.definition).filter((sink) => !catalog.isDestination(sink))
    return sinks.length === 1 && sinks[0] === OUTBOX_SINK
  }
  if (!monitors.every((entry) => reportsPayments(entry) && reachesOnlyActions(entry))) return false
  const actions = monitors.map((entry) => actionsOf(catalog, idOf(entry)))
  const all = new Set(actions.flat())
  return (
    all.size > 0 &&
    all.values().every(({ standing }) => standing) &&
    actions.every(({ length }) => length === 0 || length === all.size)
  )
}
