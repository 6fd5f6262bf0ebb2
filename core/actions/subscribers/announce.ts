/* Tells other processes which events this one subscribes to, from before it stores its monitors until it stops. */
import { Clock, Effect } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import { isGone, makeHolder } from "../../storage/holder.ts"
import { Storage } from "../../storage/storage.ts"
import type { Action } from "../define/action.ts"
import { type Announcement, type Declaration, isObsolete, replacedBy } from "../model/announcement.ts"
import { deleteAnnouncement, markProcess, readThrough, writeAnnouncement } from "../store/announcements.ts"
import { startFailed } from "../store/failure.ts"
import { markKnown } from "../store/known-actions.ts"
import { RUNTIME } from "../store/name.ts"
import { NO_ENTITIES } from "../store/no-entities.ts"
import { sessionsOf } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import { makeTransactions, type Transactions } from "../store/transactions.ts"
import { Directory } from "./directory.ts"
import { recordMissed } from "./missed.ts"
import { type Registry, typeOf } from "./registry.ts"
import { returningSubscribers } from "./routing.ts"

const OPERATION = "announce actions"

/** How long an announcement outlives its process by default, in ms. */
export const UNKNOWN_TIMEOUT_MS = 600_000

/** How long a stop waits to be recorded. If it is not, the others notice the missing renewals. */
const STOP_WAIT = "1 second"

const renewalMs = ({ timeoutMs }: Declaration): number => Math.min(Math.max(timeoutMs / 4, 250), 30_000)

const nextExpiry = (own: Declaration) =>
  Effect.map(Clock.currentTimeMillis, (now) => Math.ceil(now + renewalMs(own) + own.timeoutMs))

export const makeDirectory = Effect.fnUntraced(function* (declared: ReadonlyArray<Action>, timeoutMs: number) {
  const clock = yield* Clock.Clock
  const now = () => clock.currentTimeMillisUnsafe()
  const actions = declared
    .map(({ name, on, confirmations }) => ({ name, types: on.map(typeOf).toSorted(), confirmations }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
  return new Directory({ holder: makeHolder(), startedAt: now(), timeoutMs, actions }, now)
})

/** Reads the announcements of other processes, and marks those that have exited on this machine as stopped. */
const readOthers = Effect.fnUntraced(function* (store: Transactions, directory: Directory) {
  const others: Array<Announcement> = []
  for (const one of yield* store.read(OPERATION, (session) => readThrough(session, directory.announcements()))) {
    const hasExited = one.state === "running" && isGone(one.holder)
    if (hasExited) yield* store.write(OPERATION, (session) => markProcess(session, one.holder, "stopped"))
    if (one.holder !== directory.own.holder) others.push(hasExited ? { ...one, state: "stopped" } : one)
  }
  return others
})

/** Announces a starting process, in place of those that it replaces. */
export const announceStart = Effect.fnUntraced(function* (
  store: Transactions & Pick<Store, "name">,
  directory: Directory,
) {
  const { own } = directory
  const others = yield* readOthers(store, directory)
  const replaced = replacedBy(own, others, own.startedAt)
  const noteMissed = Effect.forEach(returningSubscribers(own, others), (one) =>
    store.write(OPERATION, (session) => recordMissed(session, store.name, one, one.since)),
  )
  // After the announcement, a restart would not look again. Before it, events are still being missed. So this runs twice.
  yield* noteMissed
  const until = yield* nextExpiry(own)
  yield* store.write(OPERATION, async (session) => {
    await writeAnnouncement(session, own, until)
    // A fixed order avoids deadlocks.
    for (const holder of replaced.map((one) => one.holder).toSorted()) await markProcess(session, holder, "replaced")
  })
  yield* noteMissed
}, Effect.mapError(startFailed))

/** Marks this process as stopped. It bypasses the store's writer, for which a stop would wait without a limit. */
const announceStop = ({ orm, database }: Pick<Store, "orm" | "database">, { holder }: Declaration) =>
  Effect.tryPromise(() => markProcess(sessionsOf(orm, database).any, holder, "stopped")).pipe(
    Effect.interruptible,
    Effect.timeout(STOP_WAIT),
    Effect.ignore,
  )

/**
 * Announces the process in the runtime's database before it stores its monitors, because a network's owner may match them
 * at once. The event store is not open yet, so this takes a connection for a moment.
 */
export const announceEarly = Effect.fnUntraced(function* (directory: Directory) {
  const { orm: open, database } = yield* Storage
  yield* Effect.scoped(
    Effect.gen(function* () {
      const sessions = sessionsOf(yield* open(NO_ENTITIES), database, { hasDurableSessions: true })
      yield* announceStart({ name: RUNTIME, ...(yield* makeTransactions(RUNTIME, database, sessions)) }, directory)
    }),
  )
  const endFailedStart = Effect.flatMap(open(NO_ENTITIES), (orm) => announceStop({ orm, database }, directory.own))
  yield* Effect.addFinalizer(() =>
    directory.haveActionsStarted ? Effect.void : Effect.ignore(Effect.scoped(endFailedStart)),
  )
})

/** Renews the process's announcement and its known actions until the scope closes, and deletes obsolete announcements. */
export const keepAnnounced = Effect.fnUntraced(function* (store: Store, directory: Directory, { known }: Registry) {
  const { own } = directory
  const renew = Effect.gen(function* () {
    const until = yield* nextExpiry(own)
    yield* store.write(OPERATION, async (session) => {
      await markKnown(session, known, until)
      await writeAnnouncement(session, own, until)
    })
    const now = yield* Clock.currentTimeMillis
    for (const one of yield* readOthers(store, directory)) {
      if (isObsolete(one, own, now))
        yield* store.write(OPERATION, (session) => deleteAnnouncement(session, one.holder, one.until))
    }
    yield* store.read(OPERATION, (session) => readThrough(session, directory.refresh()))
  })
  directory.haveActionsStarted = true
  yield* Effect.addFinalizer(() => announceStop(store, own))
  yield* Effect.forkScoped(backgroundJob("announce the actions", renew, { after: renewalMs(own) }))
})
