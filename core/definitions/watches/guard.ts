import { Effect } from "effect"
import type { Catalog } from "../catalog/catalog.ts"
import { Conflict } from "../error.ts"

/** Fails for a derived monitor, because its next derivation would undo any change. */
export const requireUnderived = ({ watches }: Catalog, monitor: string): Effect.Effect<void, Conflict> => {
  const [owner] = watches.ownersOf(monitor)
  if (owner === undefined) return Effect.void
  const { watch, network, address } = owner
  const reason = `monitor "${monitor}" is derived by the watch "${watch}" for ${address} on ${network}, and changes only with it; change that address's presets in the watch, or remove the address`
  return Effect.fail(new Conflict({ reason }))
}
