/*
 * One process's knowledge of the hold, which model/hold/hold.ts explains.
 *
 * 1. Before anything runs, the process looks for the causes of a hold, and signs in (see storage/operations/copies.ts).
 * 2. Once its actions are known, it stores what waits for each record. Once its networks have started, and so all its
 *    definitions are applied, it deletes the records that hold nothing.
 * 3. During a hold, it reads the records every second, because any process or the command can release them.
 * 4. After everything else has stopped, it marks its sign of life as a clean stop.
 */
import { Clock, Context, Effect, Layer, Semaphore } from "effect"
import { Signal } from "../../base/signal.ts"
import { type AtStake, type Hold, holdOf } from "../../model/hold/hold.ts"
import { type HoldRecord, isNewDatabase, type StoredHolds } from "../../model/hold/record.ts"
import { asNumberedText } from "../../model/hold/steps.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { StorageError } from "../../storage/error.ts"
import { generationsOf } from "../../storage/generation.ts"
import { makeHolder } from "../../storage/holder.ts"
import { SIGN_EVERY_MS } from "../../storage/operations/copies.ts"
import { Storage } from "../../storage/storage.ts"

/** How old the records in memory may be while they matter. */
const POLL_MS = 1_000

/** How long a stop waits to be recorded. If it is not, it counts as a crash. */
const STOP_WAIT = "1 second"

/**
 * How long a record waits for the first keyed event, if some action makes changing calls. A backup from before the first
 * withdrawal looks like that of a program which only sends notifications.
 */
const WAIT_FOR_KEYS_MS = 7 * 86_400_000

/** What the actions of this process know about payouts. */
export interface Payouts {
  /** Whether an action of any process makes changing calls. */
  readonly makesCalls: Effect.Effect<boolean, StorageError>
  /** Whether an event with a key was ever stored. */
  readonly hasKeys: Effect.Effect<boolean, StorageError>
  /** Why the deliveries from before a hold that began at `since` keep payouts from being released, if they do. */
  readonly obstacles: (since: number) => Effect.Effect<ReadonlyArray<string>, StorageError>
}

const NO_HOLDS: StoredHolds = { records: [], heldNetworks: [], resumedHeads: new Map() }

const makeHolds = Effect.fnUntraced(function* ({ isTest }: { readonly isTest: boolean }) {
  const storage = yield* Storage
  const holder = makeHolder()
  const lock = Semaphore.makeUnsafe(1)
  const changed = new Signal()
  const now = Clock.currentTimeMillis
  let stored = NO_HOLDS
  let hold: Hold | null = null
  let read = { at: -Infinity, generation: generationsOf(storage).generation }
  let ledgerNetworks: Effect.Effect<ReadonlyArray<string>, StorageError> = Effect.suspend(storage.paymentNetworks)
  let payouts: Payouts | null = null
  let hasAllDefinitions = false
  let isStopping = false

  const renewSign = Effect.flatMap(now, (time) => storage.renewSign(holder, time))

  /** Stores what waits for a record, or deletes it. Returns whether it has changed anything. */
  const judge = Effect.fnUntraced(function* (
    record: HoldRecord,
    found: StoredHolds,
    atStake: AtStake,
    makesCalls: boolean,
  ) {
    const holdsPayouts = record.holdsPayouts || atStake.paysOut
    const mayHaveLedger = !hasAllDefinitions || found.heldNetworks.length + atStake.ledgerNetworks.length > 0
    const holdsNetworks = record.holdsNetworks && mayHaveLedger
    const mayStillHold = !hasAllDefinitions || (makesCalls && (yield* now) - record.beganAt < WAIT_FOR_KEYS_MS)
    if (!holdsPayouts && !holdsNetworks && !mayStillHold) return yield* Effect.as(storage.forgetHold(record), true)
    const unmarked = holdsNetworks ? atStake.ledgerNetworks.filter((id) => !found.heldNetworks.includes(id)) : []
    if (unmarked.length > 0) yield* storage.holdNetworks(unmarked)
    if (holdsPayouts === record.holdsPayouts && holdsNetworks === record.holdsNetworks) return unmarked.length > 0
    return yield* Effect.as(storage.updateHold({ ...record, holdsPayouts, holdsNetworks }), true)
  })

  const load = Effect.gen(function* () {
    const found = yield* storage.holds()
    const records = found.records.filter((record) => !isNewDatabase(record))
    if (payouts === null || records.length === 0) return { found, atStake: { ledgerNetworks: [], paysOut: false } }
    const ledgers = yield* ledgerNetworks
    const isDecided = records.every(({ holdsPayouts }) => holdsPayouts)
    const makesCalls = isDecided || (yield* payouts.makesCalls)
    const paysOut = isDecided || (makesCalls && (ledgers.length > 0 || (yield* payouts.hasKeys)))
    const atStake = { ledgerNetworks: ledgers, paysOut }
    const changes = yield* Effect.forEach(records, (record) => judge(record, found, atStake, makesCalls))
    return { found: changes.includes(true) ? yield* storage.holds() : found, atStake }
  })

  const logChange = (before: Hold | null): Effect.Effect<void> => {
    if (before?.text === hold?.text) return Effect.void
    return hold === null
      ? Effect.logInfo("the hold has ended")
      : Effect.logError(`${hold.text}. ${asNumberedText(hold.steps)}`)
  }

  const reload = Effect.gen(function* () {
    if (isTest || isStopping) return
    const reading = { at: yield* now, generation: generationsOf(storage).generation }
    // A dump that is restored under a running process looks like a failover, but must also stop the networks.
    if (reading.generation !== read.generation) yield* renewSign
    const { found, atStake } = yield* load
    const before = hold
    stored = found
    read = reading
    // Until the actions are known, the text could leave out payouts.
    hold = payouts === null ? null : holdOf(found, atStake)
    changed.notify()
    yield* logChange(before)
  })

  const isOutdated = (time: number) =>
    time - read.at >= POLL_MS || read.generation !== generationsOf(storage).generation

  const refresh = lock.withPermit(reload)

  /** A record that holds networks is polled even if none waits, because the next change of a monitor can add a ledger. */
  const mustPoll = () =>
    hold !== null || stored.records.some((record) => record.holdsNetworks && !isNewDatabase(record))

  const untilPollIsDue: Effect.Effect<void> = Effect.suspend(() =>
    mustPoll() ? Effect.sleep(POLL_MS) : Effect.andThen(changed.next, untilPollIsDue),
  )

  if (!isTest) {
    yield* Effect.acquireRelease(
      Effect.flatMap(now, (time) => storage.signIn(holder, time)),
      () =>
        Effect.flatMap(now, (time) => storage.signOut(holder, time)).pipe(
          Effect.interruptible,
          Effect.timeout(STOP_WAIT),
          Effect.ignore,
        ),
      { interruptible: true },
    )
    yield* refresh
    if (stored.records.length > 0) yield* storage.failover?.stamp ?? Effect.void
    const renew = Effect.andThen(renewSign, refresh)
    yield* Effect.forkScoped(backgroundJob("renew the sign of life", renew, { before: SIGN_EVERY_MS }))
    yield* Effect.forkScoped(backgroundJob("follow the hold", refresh, { before: () => untilPollIsDue }))
  }

  return {
    /** Set in the test kit, whose databases are always new, and whose clock jumps. It never has a hold. */
    isTest,
    /** The records as they were last read. */
    stored: () => stored,
    /** The hold as it was last read, or null. */
    current: () => hold,
    /** Notified whenever the records have been read. */
    changed,
    refresh,
    /** Reads the records, unless that was just done. */
    refreshIfOutdated: Effect.flatMap(now, (time) =>
      isOutdated(time) ? lock.withPermit(Effect.suspend(() => (isOutdated(time) ? reload : Effect.void))) : Effect.void,
    ),
    /** Whether a failover has happened since the records were read, so that they may lack its hold. */
    isBeforeFailover: () =>
      !isTest && (read.generation !== generationsOf(storage).generation || storage.failover?.isSuspected() === true),
    /** Tells which networks have a ledger. Without this, the stored definitions must tell. */
    useLedgers: (networks: () => ReadonlyArray<string>) => {
      ledgerNetworks = Effect.sync(networks)
    },
    /** Tells that the program's definitions and seed files are applied. They may add the ledger that a backup lacks. */
    noteAllDefinitions: Effect.suspend(() => {
      hasAllDefinitions = true
      // A later poll makes up for a failure.
      return stored.records.every(isNewDatabase) ? Effect.void : Effect.ignore(Effect.timeout(refresh, POLL_MS))
    }),
    /** Tells what the actions know. It takes effect at the next `refresh`. The records are not read after the scope has closed. */
    usePayouts: (known: Payouts) =>
      Effect.acquireRelease(
        Effect.sync(() => void (payouts = known)),
        () => Effect.sync(() => void (isStopping = true)),
      ),
    /** Why deliveries keep payouts from being released, if they do. */
    obstacles: (since: number) => payouts?.obstacles(since) ?? Effect.succeed(["the actions have not started yet"]),
  }
})

/** The hold, for the networks and actions that obey it. */
export class Holds extends Context.Service<Holds, Effect.Success<ReturnType<typeof makeHolds>>>()(
  "blockwatcher/Holds",
) {
  static readonly make = makeHolds

  static readonly layer = (options: { readonly isTest: boolean }): Layer.Layer<Holds, StorageError, Storage> =>
    Layer.effect(Holds, makeHolds(options))
}
