/*
 * Parks payouts as `held` while the database is in doubt, and lets them wait again after the release. A payout is an emitted
 * event, or any delivery to an action that makes changing calls. Credits and reversals keep running.
 *
 * After a restore or failover, the earlier events still run as far as their calls, where repeats.ts parks them. So the
 * operator corrects books that no earlier delivery can change any more. A call waits for the release even if it is retried.
 */
import { Clock, Effect, Option } from "effect"
import { Signal } from "../../base/signal.ts"
import { Holds } from "../../flow/hold/holds.ts"
import { isNewDatabase, mayBeCopy } from "../../model/hold/record.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { StorageError } from "../../storage/error.ts"
import { generationsOf } from "../../storage/generation.ts"
import { SIGN_EVERY_MS } from "../../storage/operations/copies.ts"
import { Storage } from "../../storage/storage.ts"
import type { Action } from "../define/action.ts"
import { whenConnectionIsFree } from "../store/callers-transaction.ts"
import type { StoreFailed } from "../store/error.ts"
import { hasKeyedEvent } from "../store/event-keys.ts"
import { hasHeld, readTableId, readUndecided, requeueHeld } from "../store/held.ts"
import { readAllEventStores } from "../store/known-actions.ts"
import { RUNTIME } from "../store/name.ts"
import type { ProcessParts } from "../subscribers/parts.ts"
import { makesChangingCalls } from "../subscribers/registry.ts"
import { type Batch, type Job, shownId } from "./job.ts"

/** Which payouts wait: none, all, or all but the earlier events of actions that only write. */
export type HeldPayouts = "none" | "all" | "new"

export const HELD_REASON =
  "payouts are on hold, and it runs by itself after the release. `blockwatcher status` shows why, and what to do"

/** How long a run waits to read the hold. The runtime's database may be away while an event store works. */
const READ_WAIT = "1 second"

/** How often to look for held deliveries that a process has left behind when it ended. */
const REQUEUE_EVERY_MS = 60_000

/** How many deliveries a refused release names. */
const NAMED = 10

const mayPay = ({ claimed }: Job, action: Action): boolean => claimed.matchId === null || makesChangingCalls(action)

/** Whether a delivery must wait. It must have its doubts, which tell whether it is from before a restore. */
export const isHeld = (job: Job, action: Action, held: HeldPayouts): boolean => {
  if (held === "none" || !mayPay(job, action)) return false
  const isEarlier = job.doubts?.keyed !== undefined || job.claimed.doubt === "repaired"
  return held === "all" || makesChangingCalls(action) || !isEarlier
}

const asStorageError = (cause: StoreFailed) =>
  new StorageError({ operation: cause.operation, reason: cause.message, retryable: cause.failure !== "refused", cause })

/** Says which deliveries an operator must still decide on, or wait for, before payouts can be released. */
const findObstacles = Effect.fnUntraced(function* (
  { stores, written }: ProcessParts,
  generation: number,
  since: number,
) {
  if (written.name === RUNTIME) {
    const names = yield* written.read("read the event stores", (session) => readAllEventStores(session, since))
    const unseen = names.filter((name) => name !== RUNTIME)
    if (unseen.length > 0)
      return [
        `this process cannot see the deliveries in the event store ${unseen.join(", ")}, so release at one that has it`,
      ]
  }
  const found = yield* Effect.forEach(stores, (store) =>
    store
      .read("read undecided deliveries", (session) =>
        readUndecided(session, store.name === RUNTIME, generation, NAMED + 1),
      )
      .pipe(Effect.map((rows) => rows.map(({ pk, state }) => `${shownId(store.name, pk)} (${state})`))),
  )
  const deliveries = found.flat()
  if (deliveries.length === 0) return []
  const named = deliveries.slice(0, NAMED).join(", ") + (deliveries.length > NAMED ? " and more" : "")
  return [
    `these deliveries are from before the loss, so wait for those that run, and decide on the others in \`blockwatcher actions list\`: ${named}`,
  ]
})

/** Connects the actions to the hold. It must be made before any action runs. */
export const makeActionHold = Effect.fnUntraced(function* (parts: ProcessParts) {
  const { stores, written, registry } = parts
  const storage = yield* Storage
  const given = yield* Effect.serviceOption(Holds)
  const holds = Option.isSome(given) ? given.value : yield* Holds.make({ isTest: written.testId !== undefined })
  const parked = new Signal()

  const hasOwnStore = !holds.isTest && written.name !== RUNTIME && registry.declared.length > 0
  let comparedId: string | null | undefined
  /** Stores a hold if the event store's tables were replaced, which can also happen under a running process. */
  const compareEventStore = Effect.gen(function* () {
    const tableId = yield* Effect.mapError(written.read("identify its tables", readTableId), asStorageError)
    if (tableId === comparedId) return
    const tables = { store: written.name, actions: [...registry.actions.keys()], tableId }
    yield* storage.compareEventStore(tables, yield* Clock.currentTimeMillis)
    yield* holds.refresh
    comparedId = tableId
  })

  const hasKeys = Effect.forEach(stores, (store) => store.read("look for keyed events", hasKeyedEvent)).pipe(
    Effect.mapBoth({ onSuccess: (found) => found.includes(true), onFailure: asStorageError }),
  )
  const makesCalls = registry.declared.some(makesChangingCalls)
  yield* holds.usePayouts({
    makesCalls: makesCalls ? Effect.succeed(true) : Effect.suspend(storage.hasChangingCalls),
    hasKeys,
    obstacles: (since) =>
      Effect.mapError(findObstacles(parts, generationsOf(storage).generation, since), asStorageError),
  })
  yield* whenConnectionIsFree(written, hasOwnStore ? compareEventStore : holds.refresh)
  if (hasOwnStore)
    yield* Effect.forkScoped(backgroundJob("compare the event store", compareEventStore, { before: SIGN_EVERY_MS }))

  const heldNow = (): HeldPayouts => {
    const hold = holds.current()
    if (holds.isBeforeFailover()) return "all"
    if (hold?.payouts !== true) return "none"
    return mayBeCopy(hold) ? "all" : "new"
  }

  const waitsForKeys = () => holds.stored().records.some((record) => !record.holdsPayouts && !isNewDatabase(record))

  const situation = () => `${heldNow()} in generation ${generationsOf(storage).generation}`
  let requeuedIn: string | null = null
  /** Lets the held deliveries wait again if some of them may run now. The others are then parked again. */
  const requeue = Effect.gen(function* () {
    const held = heldNow()
    const current = situation()
    const isDue = held === "none" || (held === "new" && requeuedIn !== current)
    let count = 0
    for (const store of isDue ? stores : []) {
      if (yield* store.read("look for held deliveries", hasHeld))
        count += yield* store.write("release deliveries", requeueHeld)
    }
    requeuedIn = current
    return count > 0
  })

  const untilChanged: Effect.Effect<void> = Effect.suspend(() =>
    situation() === requeuedIn ? Effect.andThen(holds.changed.next, untilChanged) : Effect.void,
  )

  return {
    /** Tells which payouts wait, for a batch that was just claimed. */
    heldFor: Effect.fnUntraced(function* (batch: Batch, action: Action): Effect.fn.Return<HeldPayouts> {
      if (holds.isTest || !batch.some((job) => mayPay(job, action))) return "none"
      if (hasOwnStore && makesChangingCalls(action) && !(yield* Effect.isSuccess(compareEventStore))) return "all"
      // This batch may have the first keyed event, so the answer from a moment ago is not enough.
      if (waitsForKeys()) {
        const check = Effect.flatMap(hasKeys, (found) => (found ? holds.refresh : Effect.void))
        if (!(yield* Effect.isSuccess(check))) return "all"
      }
      yield* holds.refreshIfOutdated.pipe(Effect.timeout(READ_WAIT), Effect.ignore)
      return heldNow()
    }),
    /** Call it after deliveries were parked, because the hold may have ended meanwhile. */
    noteParked: parked.notify,
    /** Requeues the held deliveries after each release, and then calls `wake`. It never ends. */
    requeueAfterRelease: (wake: Effect.Effect<void>) =>
      holds.isTest
        ? Effect.never
        : backgroundJob(
            "requeue held deliveries",
            Effect.flatMap(requeue, (any) => (any ? wake : Effect.void)),
            { after: () => Effect.raceFirst(untilChanged, parked.wait(REQUEUE_EVERY_MS)) },
          ),
  }
})

export type ActionHold = Effect.Success<ReturnType<typeof makeActionHold>>
