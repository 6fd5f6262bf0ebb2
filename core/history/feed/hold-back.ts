/*
 * Holds back pruning for a Stream that reads the feed alone. It cannot get pruned items from the node, so a handler that is
 * slower than its network would otherwise stop for good. Subscribers of the API hold nothing back, because anyone with a
 * public token could then fill the disk.
 */
import { Context, Effect, Scope } from "effect"
import { formatCount } from "../../base/format.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { Storage } from "../../storage/storage.ts"
import { keepPresence, type Presence } from "./presence.ts"
import type { Announcements } from "./hub.ts"
import type { Positions } from "./position.ts"
import type { Subscription } from "./subscription.ts"

/** A Stream that holds back this many times the retention is a fault. */
const FAULTY_BACKLOG = 2

/** Returns a function that makes a subscription hold back pruning until the scope closes, and returns its `pull`. */
export const makeHoldBack = Effect.fnUntraced(function* (
  catalog: Catalog,
  announcements: Announcements,
  retention: number,
) {
  // The fault belongs to the runtime, wherever the Stream runs.
  const context = Context.omit(Scope.Scope)(yield* Effect.context<Storage>())

  return Effect.fnUntraced(function* (subscription: Subscription, monitors: ReadonlyArray<string>) {
    /** The positions before the items that the reader is handling. Null while it waits for more. */
    let handled: Positions | null = null

    const look = Effect.sync((): Presence => {
      const positions = handled ?? subscription.positions
      const ids = new Set(monitors.flatMap((id) => catalog.monitors.get(id)?.stored.definition.network ?? []))
      const networks = Array.from(ids, (network) => ({ network, heldPosition: positions.get(network) ?? 0 }))
      for (const { network } of networks) {
        // Until it has read an item, it is at the oldest one that is kept.
        const unread = (announcements.newest.get(network) ?? 0) - (subscription.positions.get(network) ?? Infinity)
        if (unread <= FAULTY_BACKLOG * retention) continue
        const detail = `is ${formatCount(unread)} items behind in network ${network}`
        return { networks, trouble: { cause: "stream_behind", detail } }
      }
      return { networks, trouble: null }
    })
    yield* Effect.provideContext(keepPresence(monitors, { lineage: null, definitions: null, since: 0 }, look), context)

    return Effect.suspend(() => {
      const before = new Map(subscription.positions)
      handled = null
      return Effect.tap(subscription.pull, () => Effect.sync(() => (handled = before)))
    })
  })
})
