import { Clock, Effect } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { Derivation } from "../../model/watch.ts"
import { isAdoptable, leftAlone } from "./adoption.ts"
import { makeAlertCheck } from "./draft.ts"
import { standInStatus } from "./stand-ins.ts"
import { stateOf } from "./state.ts"
import type { WatchTarget } from "./targets.ts"
import { isOver } from "./wait.ts"

/* Tells what is due for an address. These checks run every second for each address, so they mostly look at memory. */

/**
 * Whether an address can adopt a monitor now. Only a server that follows the seed files knows that one is gone, and it
 * need not own the network.
 */
export const isAdoptionDue = (catalog: Catalog, derivation: Derivation): boolean =>
  leftAlone(derivation).some((id) => isAdoptable(catalog, id))

/** Whether deriving an address again from its stored inspections would change something. */
export const isDerivationDue = Effect.fnUntraced(function* (
  catalog: Catalog,
  target: WatchTarget,
  derivation: Derivation,
) {
  const { choices, labels, monitors, heldBack, standIns } = stateOf(derivation)
  if (heldBack.isAny) return true
  if (choices !== target.revision || derivation.editedAfter !== undefined) return true
  if (Object.entries(labels).some(([address, name]) => (target.labels[address] ?? null) !== name)) return true
  for (const [id, { controller, status }] of Object.entries(standIns))
    if (status !== standInStatus(catalog.watches, derivation.network, id, controller)) return true
  const isFree = (id: string) => !catalog.monitors.has(id) || catalog.watches.isDerived(id)
  if (leftAlone(derivation).some(isFree) || isAdoptionDue(catalog, derivation)) return true
  const now = yield* Clock.currentTimeMillis
  const hasOpenAlert = makeAlertCheck(derivation.network)
  for (const id of derivation.monitors) {
    const definition = catalog.monitors.get(id)?.stored.definition
    // A database may lack a derived monitor, if a frozen server of 0.4.0 deleted it during that upgrade.
    if (definition === undefined) return true
    const { wait, isStale } = monitors[id] ?? {}
    if (wait ? yield* isOver(hasOpenAlert, definition, wait, now) : isStale && !(yield* hasOpenAlert(id))) return true
  }
  return false
})
