/* Tells other processes which events this one subscribes to, from before it stores its monitors until it stops. */
import { Clock, Effect } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import { isGone, makeHolder } from "../../storage/holder.ts"
import { Storage } from "../../storage/storage.ts"
import type { Action } from "../define/action.ts"
import { type Declaration, type DeployOptions, renewalMs } from "../model/announcement.ts"
import { isObsolete, sparedBy, type Subscriptions, subscriptionsOf } from "../model/subscriptions.ts"
import { deleteAnnouncement, markStopped, readThrough, writeAnnouncement } from "../store/announcements.ts"
import type { StoreFailed } from "../store/error.ts"
import { startFailed } from "../store/failure.ts"
import { markKnown } from "../store/known-actions.ts"
import { RUNTIME } from "../store/name.ts"
import { NO_ENTITIES } from "../store/no-entities.ts"
import { joinedLateNotes } from "../store/second-deliveries.ts"
import { sessionsOf } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import { makeTransactions, type Transactions } from "../store/transactions.ts"
import { checkNames, checkRenames, namesJoinedLateBy } from "./check-names.ts"
import { Directory } from "./directory.ts"
import { type Registry, typeOf } from "./registry.ts"
import { noteResumedMonitors } from "./resumed.ts"

const OPERATION = "announce actions"

/** How long deliveries wait for a stopped process by default, in ms. */
export const UNKNOWN_TIMEOUT_MS = 600_000

/** How long a stop waits to be recorded. If it is not, the others notice the missing renewals. */
const STOP_WAIT = "1 second"

const nextExpiry = (own: Declaration) =>
  Effect.map(Clock.currentTimeMillis, (now) => Math.ceil(now + renewalMs(own) + own.timeoutMs))

const directoryOf = (declared: Omit<Declaration, "holder" | "startedAt">) =>
  Clock.clockWith((clock) => {
    const now = () => clock.currentTimeMillisUnsafe()
    return Effect.succeed(new Directory({ holder: makeHolder(), startedAt: now(), ...declared }, now))
  })

/** Makes a directory that only reads. */
export const makeReader: Effect.Effect<Directory> = directoryOf({ timeoutMs: 0, actions: [] })

/** Makes the directory of a starting program, whose names it checks. */
export const makeDirectory = Effect.fnUntraced(function* (
  declared: ReadonlyArray<Action>,
  timeoutMs: number,
  { service, retired = [] }: DeployOptions,
) {
  yield* checkNames(declared, { service, retired })
  const actions = declared
    .map(({ name, on, confirmations, omitsConfirmations, formerly, standing }) => ({
      name,
      types: on.map(typeOf).toSorted(),
      confirmations,
      omitsConfirmations,
      formerly,
      standing,
    }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
  return yield* directoryOf({ timeoutMs, actions, service, retired })
})

/** Whether a process has something to announce. */
export const hasNames = ({ actions, retired = [] }: Declaration): boolean => actions.length + retired.length > 0

/** Reads the subscriptions in a store. It first marks the processes that have exited on this machine as stopped. */
export const readSubscriptions = Effect.fnUntraced(function* (store: Transactions, directory: Directory) {
  const read = store.read(OPERATION, (session) => readThrough(session, directory.subscriptions()))
  const found = yield* read
  const exited = found.announcements.filter(({ state, holder }) => state === "running" && isGone(holder))
  for (const { holder } of exited) yield* store.write(OPERATION, (session) => markStopped(session, holder))
  return exited.length === 0 ? found : yield* read
})

/** Checks the renames of a starting process, and completes its declaration. Returns the subscriptions of the others. */
const prepareStart = Effect.fnUntraced(function* (store: Transactions, directory: Directory) {
  const { own } = directory
  const { announcements } = yield* Effect.mapError(readSubscriptions(store, directory), startFailed)
  const before = subscriptionsOf(announcements.filter(({ holder }) => holder !== own.holder))
  yield* checkRenames(own, before)
  // The announcement links the names, after which no start could tell that they were joined late.
  const joinedLate = namesJoinedLateBy(own, before).map((name) => ({ name }))
  if (joinedLate.length > 0) {
    const note = store.write(OPERATION, (session) => joinedLateNotes.add(session, joinedLate))
    yield* Effect.mapError(note, startFailed)
  }
  const spared = new Set(sparedBy(own, before).map(({ process }) => process.holder))
  if (spared.size > 0) directory.declareSpared([...spared])
  return before
})

const announce = Effect.fnUntraced(function* (store: Transactions, { own }: Directory) {
  const until = yield* nextExpiry(own)
  yield* Effect.mapError(
    store.write(OPERATION, (session) => writeAnnouncement(session, own, until)),
    startFailed,
  )
})

/** Announces a starting process, unless its renames are refused. */
export const announceStart = Effect.fnUntraced(function* (store: Transactions, directory: Directory) {
  yield* prepareStart(store, directory)
  yield* announce(store, directory)
})

/** Marks this process as stopped. It bypasses the store's writer, for which a stop would wait without a limit. */
const announceStop = ({ orm, database }: Pick<Store, "orm" | "database">, { holder }: Declaration) =>
  Clock.currentTimeMillis.pipe(
    Effect.flatMap((now) => Effect.tryPromise(() => markStopped(sessionsOf(orm, database).any, holder, now))),
    Effect.interruptible,
    Effect.timeout(STOP_WAIT),
    Effect.ignore,
  )

/**
 * Deletes the announcement of a start that was refused. It would supersede the earlier release, so a network's owner would
 * release waiting payments by the confirmations that were refused.
 */
const withdraw = ({ orm, database }: Pick<Store, "orm" | "database">, { holder }: Declaration) =>
  Effect.tryPromise(() => deleteAnnouncement(sessionsOf(orm, database).any, holder, Number.MAX_SAFE_INTEGER)).pipe(
    Effect.interruptible,
    Effect.timeout(STOP_WAIT),
    Effect.catch((cause) =>
      Effect.logError(
        "the actions of this refused start stay announced, so payments may be released by their confirmations; start the earlier or a corrected release now",
        cause,
      ),
    ),
  )

/** Opens the runtime's database until the scope closes, for a start whose event store is not open yet. */
export const openEarly = Effect.gen(function* () {
  const { orm: open, database } = yield* Storage
  const sessions = sessionsOf(yield* open(NO_ENTITIES), database, { hasDurableSessions: true })
  return yield* makeTransactions(RUNTIME, database, sessions)
})

/**
 * Announces the process in the runtime's database before it stores its monitors, because a network's owner may match them
 * at once.
 */
export const announceEarly = Effect.fnUntraced(function* (directory: Directory) {
  if (!hasNames(directory.own)) return
  yield* Effect.gen(function* () {
    const store = yield* openEarly
    const before = yield* prepareStart(store, directory)
    // The announcement hides that an action has lacked a monitor, so that is noted first.
    directory.earlier = yield* Effect.mapError(noteResumedMonitors(store, directory.own, before), startFailed)
    yield* announce(store, directory)
  }).pipe(Effect.scoped)
  const { orm: open, database } = yield* Storage
  const endFailedStart = Effect.flatMap(open(NO_ENTITIES), (orm) =>
    (directory.isRefused ? withdraw : announceStop)({ orm, database }, directory.own),
  )
  yield* Effect.addFinalizer(() =>
    directory.haveActionsStarted ? Effect.void : Effect.ignore(Effect.scoped(endFailedStart)),
  )
})

/**
 * Renews the process's announcement and its known actions until the scope closes, and deletes obsolete announcements.
 * After each renewal, it passes the subscriptions of all processes to `follow`.
 */
export const keepAnnounced = Effect.fnUntraced(function* (
  store: Store,
  directory: Directory,
  registry: Registry,
  follow: (subscriptions: Subscriptions) => Effect.Effect<void, StoreFailed>,
) {
  const renew = Effect.gen(function* () {
    const { own } = directory
    const until = yield* nextExpiry(own)
    yield* store.write(OPERATION, async (session) => {
      await markKnown(session, [...registry.known, ...registry.storeMarks], until)
      await writeAnnouncement(session, own, until)
    })
    const subscriptions = yield* readSubscriptions(store, directory)
    const now = yield* Clock.currentTimeMillis
    for (const { holder, until: renewed } of subscriptions.announcements.filter((one) =>
      isObsolete(one, subscriptions, now),
    ))
      yield* store.write(OPERATION, (session) => deleteAnnouncement(session, holder, renewed))
    yield* follow(subscriptions)
  })
  directory.haveActionsStarted = true
  yield* Effect.addFinalizer(() => announceStop(store, directory.own))
  yield* Effect.forkScoped(backgroundJob("announce the actions", renew, { after: renewalMs(directory.own) }))
})
