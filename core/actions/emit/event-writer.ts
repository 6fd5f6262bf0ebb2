/* Stores the events that the program and its actions emit: each key once, and for the subscribers of all processes. */
import { Effect, Predicate } from "effect"
import type { Routing } from "../../storage/events.ts"
import { EmitRefused } from "../error.ts"
import { readThrough } from "../store/announcements.ts"
import { findChanged, takeKeys } from "../store/event-keys.ts"
import { type NewEvent, writeEvents } from "../store/outbox.ts"
import { type Session, sessionsOf } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import type { Directory } from "../subscribers/directory.ts"
import type { Registry } from "../subscribers/registry.ts"
import { asUnheard } from "./event-identity.ts"
import { inTime } from "./in-time.ts"
import type { KeysElsewhere } from "./keys-elsewhere.ts"

/** How long a transaction of the program waits for a connection of the store, before it reads by itself. */
const POOL_WAIT_MS = 250

const MAY_READ = "select 1 as allowed where has_table_privilege('blockwatcher_known_actions', 'select')"

/**
 * Makes the read of announcements. For a transaction of the program on PostgreSQL, it uses the store's own connection,
 * because that transaction may have an old snapshot, or a role without the right. But transactions of the store's ORM can
 * hold its whole pool, and would then wait for each other for ever. So while a read is overdue, those that may read do so.
 */
const makeReadRouting = ({ orm, database }: Store, directory: Directory) => {
  const ofStore = sessionsOf(orm, database).any
  let overdue = 0
  const read = (session: Session) => readThrough(session, directory.routing())
  return async (session: Session): Promise<Routing> => {
    const { ofProgram } = session
    if (ofProgram === undefined || database === "sqlite") return read(session)
    const sharesPool = Predicate.hasProperty(ofProgram, "config") && ofProgram.config === orm.config
    if (!sharesPool) return read(ofStore)
    const beside = overdue === 0 ? read(ofStore) : undefined
    if (beside !== undefined) {
      const routing = await inTime(beside, POOL_WAIT_MS)
      if (routing !== undefined) return routing
      overdue++
      void Promise.allSettled([beside]).then(() => overdue--)
    }
    return (await session.all(MAY_READ)).length > 0 ? read(session) : (beside ?? read(ofStore))
  }
}

const unheardWarning = ({ id, type, isKeyed }: NewEvent): string =>
  `no action of this process subscribes to "${type}", and no other process has announced one, so these events are never ` +
  "delivered; add one to the option actions, or start the worker first" +
  (isKeyed ? `, and then emit event ${id} again, whose key is still free` : "")

const unheardRefusal = ({ type }: NewEvent): EmitRefused =>
  new EmitRefused({
    type,
    reason:
      "no action subscribes to it, so it would never be handled; add one to the option actions, or start the worker first " +
      "and give this process the same eventStore, and then emit it again with the same key",
  })

/** Keys and payloads may be private, so this names only the event. */
const changedWarning = ({ id, type }: NewEvent): string =>
  `an event "${type}" repeats the key of event ${id} with another payload, and was dropped; ` +
  "if it is a different request, emit it with a key of its own"

const changedRefusal = ({ id, type }: NewEvent): EmitRefused =>
  new EmitRefused({
    type,
    earlier: id,
    reason:
      "it repeats that event's key with another payload; if it is a different request, emit it with a key of its own",
  })

const warn = (event: NewEvent, text: (event: NewEvent) => string): void =>
  void Effect.runForkWith(event.emitter)(Effect.logWarning(text(event)))

/**
 * Writes the events that repeat no key in the transaction of a session, each with its deliveries. It throws `EmitRefused` if
 * an event with `needsSamePayload` is a changed repeat, or if no action would get one with `needsRecipient`. That event has
 * written nothing, but the caller must roll back any others.
 */
export type EventWriter = (session: Session, events: ReadonlyArray<NewEvent>, now: number) => Promise<void>

export const makeEventWriter = (
  store: Store,
  registry: Registry,
  directory: Directory,
  keysElsewhere: KeysElsewhere,
): EventWriter => {
  const readRouting = makeReadRouting(store, directory)
  const unheardTypes = new Set<string>()

  return async (session, events, now) => {
    if (events.length === 0) return
    const routing = store.testId === undefined ? await readRouting(session) : undefined
    const recipients = [...new Set(events.map(({ type }) => type))].flatMap((type) => [
      ...registry.subscribers(type).map((action) => ({ type, action, isParked: false })),
      ...(routing?.recipientsOf(type) ?? []),
    ])
    const isHeard = ({ type }: NewEvent) => recipients.some((one) => one.type === type)
    const lost = events.find((event) => event.needsRecipient && !isHeard(event))
    if (lost !== undefined) throw unheardRefusal(lost)
    for (const event of events.filter(({ isKeyed }) => isKeyed)) {
      const actions = recipients.filter(({ type }) => type === event.type).map(({ action }) => action)
      keysElsewhere.check(event, actions, now)
    }
    const identified = events.map((event) => (isHeard(event) ? event : asUnheard(event)))
    const { firsts, repeats } = await takeKeys(session, identified, now)
    await writeEvents(session, firsts, recipients, now)
    const changed = await findChanged(session, repeats)
    const refused = changed.find(({ needsSamePayload }) => needsSamePayload)
    if (refused !== undefined) throw changedRefusal(refused)
    for (const event of changed) warn(event, changedWarning)
    for (const event of events.filter((one) => !isHeard(one))) {
      if (event.isKeyed || !unheardTypes.has(event.type)) warn(event, unheardWarning)
      unheardTypes.add(event.type)
    }
  }
}
