/*
 * A network without confirmations reads blocks that a reorg can still replace. If it has read block 100, and its monitors
 * move to a network that starts at 101, nobody reports the payments of another block 100.
 */
import { Effect } from "effect"
import { type Cursor, endOf, isAfter, maxCursor } from "../../model/cursor.ts"
import { idOf } from "../catalog/monitor-table.ts"
import { networkWaitOrNull } from "../catalog/network-plugin.ts"
import type { Arrival } from "./arrivals.ts"
import type { MoveParts } from "./parts.ts"
import type { Past } from "./past.ts"

/** How many blocks are assumed not to be final. Ethereum finalises a block within about 96. */
const UNFINAL_BLOCKS = 128

/**
 * Finds the cursor after which a moving monitor's blocks should be read again, or null if none should. It leaves out the
 * blocks before the monitor's last edit, and those whose matches have no payments.
 */
export const findUnfinal = Effect.fnUntraced(function* (
  { catalog, plugins, storage }: MoveParts,
  { entry, formerIds, leaves }: Arrival,
  past: Past,
) {
  const unconfirmed = leaves.filter((id) => {
    const network = catalog.networks.get(id)!.definition
    return plugins.source(network.module)?.networkWait !== undefined && networkWaitOrNull(plugins, network) === 0
  })
  if (unconfirmed.length === 0) return null
  const ids = new Set([idOf(entry), ...formerIds])
  const edits = (yield* storage.monitorProgress(unconfirmed)).flatMap(({ id, effectiveFrom }): Array<Cursor> =>
    ids.has(id) ? [effectiveFrom ?? past.readTo] : [],
  )
  const after = [past.paymentsAfter, ...edits].reduce(maxCursor, endOf(past.readTo.primary - UNFINAL_BLOCKS))
  return isAfter(past.readTo, after) ? after : null
})
