/*
 * Tells whether an address must be derived again although it has no new inspection.
 *
 * A derivation goes out of date without any news from the chain: the user edits the watch, a seed file goes, or an alert
 * ends. No queue records that, so that a crash or another server cannot lose it. Instead, each address is asked every
 * second whether its stored derivation still fits:
 *
 * 1. Were monitors held back, or has its watch got other choices or names?
 * 2. Has a watch begun or ceased to decide on the monitor of one of its controllers?
 * 3. Can it now have a monitor that belonged to a seed file or to the API?
 * 4. Is one of its monitors missing, or is a replacement that had to wait possible now?
 *
 * The first three look only at memory. The last reads the database, but only for a monitor that waits.
 *
 * For example, an inspection at 10:00 finds a new owner, but the monitor that must be replaced has an open alert. It is
 * marked as stale, and for 20 minutes each answer is no. The alert resolves at 10:20:00, and at 10:20:01 step 4 says yes.
 * The derivation replaces the monitor and removes the mark, so the answer is no again.
 */
import { Clock, Effect } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { Derivation } from "../../model/watch.ts"
import { isAdoptable, leftAlone } from "./adoption.ts"
import { makeAlertCheck } from "./draft.ts"
import { standInStatus } from "./stand-ins.ts"
import { stateOf } from "./state.ts"
import type { WatchTarget } from "./targets.ts"
import { isOver } from "./wait.ts"

/** Whether the address has other choices than it was derived with, or an edit of them is not derived yet. */
const hasNewChoices = (target: WatchTarget, derivation: Derivation): boolean =>
  stateOf(derivation).choices !== target.revision || derivation.editedAfter !== undefined

/** Whether the watches have another name for an address that the titles of its monitors may name. */
const hasNewNames = (target: WatchTarget, derivation: Derivation): boolean =>
  Object.entries(stateOf(derivation).labels).some(([address, name]) => (target.labels[address] ?? null) !== name)

/** Whether a monitor that the address derives for a controller must now be written, shared or withdrawn (stand-ins.ts). */
const hasOutdatedStandIn = ({ watches }: Catalog, derivation: Derivation): boolean =>
  Object.entries(stateOf(derivation).standIns).some(
    ([id, { controller, status }]) => status !== standInStatus(watches, derivation.network, id, controller),
  )

/** Whether a monitor of a seed file or of the API has made way: it was deleted, or another address has taken it over. */
const hasFreedMonitor = ({ monitors, watches }: Catalog, derivation: Derivation): boolean =>
  leftAlone(derivation).some((id) => !monitors.has(id) || watches.isDerived(id))

/**
 * Whether an address can adopt a monitor now. Only a server that follows the seed files knows that one is gone, and it
 * need not own the network.
 */
export const isAdoptionDue = (catalog: Catalog, derivation: Derivation): boolean =>
  leftAlone(derivation).some((id) => isAdoptable(catalog, id))

/** Whether one of the address's monitors must be written now, because it is missing or its replacement need wait no longer. */
const hasMonitorToWrite = Effect.fnUntraced(function* (catalog: Catalog, derivation: Derivation) {
  const entries = stateOf(derivation).monitors
  const now = yield* Clock.currentTimeMillis
  const hasOpenAlert = makeAlertCheck(derivation.network)
  for (const id of derivation.monitors) {
    const stored = catalog.monitors.get(id)?.stored.definition
    // A frozen server of 0.4.0 may have deleted it during that upgrade.
    if (stored === undefined) return true
    const { wait: waitOfNewValues, isStale } = entries[id] ?? {}
    if (waitOfNewValues !== undefined) {
      if (yield* isOver(hasOpenAlert, stored, waitOfNewValues, now)) return true
    } else if (isStale && !(yield* hasOpenAlert(id))) return true
  }
  return false
})

/** Whether deriving an address again from its stored inspections would change something. */
export const isDerivationDue = Effect.fnUntraced(function* (
  catalog: Catalog,
  target: WatchTarget,
  derivation: Derivation,
) {
  const hasHeldBackMonitors = stateOf(derivation).heldBack.isAny
  if (hasHeldBackMonitors || hasNewChoices(target, derivation) || hasNewNames(target, derivation)) return true
  if (hasOutdatedStandIn(catalog, derivation)) return true
  if (hasFreedMonitor(catalog, derivation) || isAdoptionDue(catalog, derivation)) return true
  return yield* hasMonitorToWrite(catalog, derivation)
})
