import { Effect } from "effect"
import type { Registry } from "../registry.ts"
import { readThrough } from "../store/announcements.ts"
import type { FindSubscribers } from "../store/outbox.ts"
import { sessionsOf } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import type { Directory } from "./directory.ts"

/** Makes the search for the subscribers of emitted events. It warns once of each type that the program emits to nobody. */
export const makeFindSubscribers = Effect.fnUntraced(function* (
  { orm, database }: Store,
  registry: Registry,
  directory: Directory,
): Effect.fn.Return<FindSubscribers> {
  const log = Effect.runForkWith(yield* Effect.context<never>())
  const ofStore = sessionsOf(orm, database).any
  const unheard = new Set<string>()
  return async (session, events) => {
    // A client's role may not read announcements. But a transaction of the store's own pool must not wait for a second
    // connection, because such transactions can hold all of them.
    const routing = await readThrough(session.on === undefined ? ofStore : session, directory.routing())
    return Array.from(Map.groupBy(events, ({ type }) => type)).flatMap(([type, ofType]) => {
      const own = registry.subscribers(type).map((action) => ({ type, action, isParked: false }))
      const recipients = [...own, ...routing.recipientsOf(type)]
      if (recipients.length === 0 && !unheard.has(type) && ofType.some(({ depth }) => depth === 0)) {
        unheard.add(type)
        const warning =
          `no action of this process subscribes to "${type}", and no other process has announced one, so these events ` +
          "are never delivered; add one to the option actions, or start the worker first"
        log(Effect.logWarning(warning))
      }
      return recipients
    })
  }
})
