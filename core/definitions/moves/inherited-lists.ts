/*
 * A list's change counts from a block, which each network stores as a mark. A network that takes over a ledger needs the
 * marks of the others of its chain. Otherwise, if a wallet left the list `own` at block 100, a new network that starts
 * at block 90 would take the wallet's gas payment of block 95 for a deposit.
 */
import { Effect } from "effect"
import { nextOf } from "../../model/cursor.ts"
import type { ListInheritance } from "../../storage/operations/lists.ts"
import { listsInUseBy } from "../check/lists.ts"
import { reportsPayments } from "../warnings/counted-once.ts"
import type { Arrival } from "./arrivals.ts"
import { areSiblings, findChain } from "./chains.ts"
import type { MoveParts } from "./parts.ts"

/** Finds the marks to copy for monitors that move or report payments. The networks that they leave come first. */
export const findInheritances = Effect.fnUntraced(function* (parts: MoveParts, arrivals: ReadonlyArray<Arrival>) {
  const { catalog, plugins, storage } = parts
  const heirs = arrivals.filter(
    ({ entry, leaves }) => listsInUseBy(entry).size > 0 && (leaves.length > 0 || reportsPayments(entry)),
  )
  const found: Array<ListInheritance> = []
  for (const [network, own] of Map.groupBy(heirs, (arrival) => arrival.network)) {
    const chain = yield* findChain(parts, network)
    if (chain == null) continue
    const lists = new Set(own.flatMap(({ entry }) => [...listsInUseBy(entry)]))
    for (const from of new Set([...own.flatMap(({ leaves }) => leaves), ...catalog.networks.keys()])) {
      const other = catalog.networks.get(from)!.definition
      if (!areSiblings(plugins, network, other) || (yield* findChain(parts, other)) !== chain) continue
      const committed = (yield* storage.pipeline(from))?.committed
      for (const list of lists) found.push({ list, from, to: network.id, next: committed ? nextOf(committed) : 0 })
    }
  }
  return found
})
