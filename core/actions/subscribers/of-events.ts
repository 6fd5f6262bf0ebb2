/* Finds the subscribers of the events that the program and its actions emit. */
import { Effect } from "effect"
import type { Routing } from "../../storage/events.ts"
import type { Registry } from "../registry.ts"
import { readThrough } from "../store/announcements.ts"
import type { FindSubscribers } from "../store/outbox.ts"
import { type Session, sessionsOf } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import type { Directory } from "./directory.ts"

/** How long a transaction of the program waits for a connection of the store, before it reads by itself. */
const POOL_WAIT_MS = 250

/** Waits for a read, or returns undefined after `POOL_WAIT_MS`. That is real time, so a test's clock cannot block the pool. */
const inTime = (read: Promise<Routing>): Promise<Routing | undefined> => {
  const { promise, resolve } = Promise.withResolvers<undefined>()
  const timer = setTimeout(resolve, POOL_WAIT_MS, undefined)
  return Promise.race([read, promise]).finally(() => clearTimeout(timer))
}

const MAY_READ = "select 1 as allowed where has_table_privilege('blockwatcher_known_actions', 'select')"

/**
 * Makes the read of announcements for a transaction of the program on PostgreSQL. It uses the store's own connection,
 * because the transaction may have an old snapshot, or a role without the right. But such transactions can hold the
 * store's whole pool, and would then wait for each other for ever. So while a read is overdue, those that may read do so.
 */
const makeReadBeside = (ofStore: Session, directory: Directory) => {
  let overdue = 0
  const read = (session: Session) => readThrough(session, directory.routing())
  return async (session: Session): Promise<Routing> => {
    const beside = overdue === 0 ? read(ofStore) : undefined
    if (beside !== undefined) {
      const routing = await inTime(beside)
      if (routing !== undefined) return routing
      overdue++
      void Promise.allSettled([beside]).then(() => overdue--)
    }
    return (await session.all(MAY_READ)).length > 0 ? read(session) : (beside ?? read(ofStore))
  }
}

/** Makes the search for subscribers. It warns once of each type that the program emits to nobody. */
export const makeFindSubscribers = Effect.fnUntraced(function* (
  { orm, database }: Store,
  registry: Registry,
  directory: Directory,
): Effect.fn.Return<FindSubscribers> {
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const readBeside = makeReadBeside(sessionsOf(orm, database).any, directory)
  const unheard = new Set<string>()
  return async (session, events) => {
    const isApart = session.isOfProgram && database === "postgres"
    const routing = await (isApart ? readBeside(session) : readThrough(session, directory.routing()))
    return Array.from(Map.groupBy(events, ({ type }) => type)).flatMap(([type, ofType]) => {
      const own = registry.subscribers(type).map((action) => ({ type, action, isParked: false }))
      const recipients = [...own, ...routing.recipientsOf(type)]
      if (recipients.length === 0 && !unheard.has(type) && ofType.some(({ depth }) => depth === 0)) {
        unheard.add(type)
        const warning =
          `no action of this process subscribes to "${type}", and no other process has announced one, so these events ` +
          "are never delivered; add one to the option actions, or start the worker first"
        run(Effect.logWarning(warning))
      }
      return recipients
    })
  }
})
