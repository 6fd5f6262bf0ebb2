import { Clock, Effect } from "effect"
import type { Catalog } from "../../definitions/catalog.ts"
import type { Derivation } from "../../model/watch.ts"
import { isAdoptable, leftAlone } from "./adoption.ts"
import { hasOpenAlert } from "./draft.ts"
import { stateOf } from "./state.ts"
import type { Target } from "./targets.ts"
import { isOver } from "./wait.ts"

/* What is due for an address. These run every second for each, so they mostly look at memory. */

/** Only a server that follows the seed files knows that one is gone, and it need not own the network. */
export const isAdoptionDue = (catalog: Catalog, last: Derivation): boolean =>
  leftAlone(last).some((id) => isAdoptable(catalog, id))

/** Whether deriving it again from its stored inspections would change something. */
export const isDerivationDue = Effect.fnUntraced(function* (catalog: Catalog, target: Target, last: Derivation) {
  const { choices, labels, monitors } = stateOf(last)
  if (choices !== target.revision) return true
  if (Object.entries(labels).some(([address, name]) => (target.labels[address] ?? null) !== name)) return true
  const isFree = (id: string) => !catalog.monitors.has(id) || catalog.watches.isDerived(id)
  if (leftAlone(last).some(isFree) || isAdoptionDue(catalog, last)) return true
  // An earlier release in the same cluster can delete a derived monitor.
  if (last.monitors.some((id) => !catalog.monitors.has(id))) return true
  const now = yield* Clock.currentTimeMillis
  for (const id of last.monitors) {
    const { wait, isStale } = monitors[id] ?? {}
    if (wait ? yield* isOver(last.network, id, wait, now) : isStale && !(yield* hasOpenAlert(last.network, id)))
      return true
  }
  return false
})
