/**
 * Lets one change of definitions happen at a time, in this process and among all that share the database.
 *
 * Memory reflects one version of the stored resources, `known`. It is either current, or stale because another process
 * has committed since. A stale process reloads when it next polls, or when the database refuses its commit.
 *
 * Invariants:
 * - A change is checked, committed and applied under one lock, and is not interrupted once it has the lock.
 * - A commit succeeds only on top of `known`, so its check has seen every earlier change.
 * - A reload advances `known` only after all that can fail, so a failed reload is tried again.
 */
import { Clock, Effect, Result, Semaphore } from "effect"
import { currentRequester, type Requester, rowsOfChange } from "../../definitions/audit/changes.ts"
import { ACTORS } from "../../definitions/audit/request.ts"
import { StaleResources, type StorageError } from "../../storage/error.ts"
import { generationsOf } from "../../storage/generation.ts"
import { type Reread, Storage } from "../../storage/storage.ts"
import type { ResourceChanges, StampedVersion } from "../../storage/stored.ts"
import { logWarnings } from "../../definitions/warnings/warnings.ts"
import { Conflict } from "../../definitions/error.ts"
import { differenceOf } from "../../definitions/catalog/resource-sync.ts"
import { apply, type EngineParts, failedSinks, reopenedBy, retry } from "./apply.ts"
import { definitionsEndedBy, networksWithHandover } from "./handovers.ts"
import { keepWaits } from "./kept-waits.ts"
import { readSubscribers } from "./stand-in.ts"

/**
 * How often a change is retried after losing a race with another process: `least` times, and up to `most` within `ms`.
 * A process with a queue of 50 changes may win all 50 races, because the loser must reload first.
 */
const STALE_RETRIES = { least: 5, most: 500, ms: 30_000 }

const THE_SERVER: Requester = { actor: ACTORS.server, operation: null }

const versionOf = ({ network, monitor, run, state }: Reread): string => `${network} ${monitor} ${run} ${state}`

export type Writer = Effect.Success<ReturnType<typeof makeWriter>>

/** Loads the stored definitions, and returns the means to change them. */
export const makeWriter = Effect.fnUntraced(function* (parts: EngineParts) {
  const { storage, catalog, supervisors } = parts
  const { refresh, withoutPipeline } = supervisors
  const lock = yield* Semaphore.make(1)
  const syncLists = Effect.provideService(catalog.lists.sync, Storage, storage)

  /** The generation of the database that memory reflects. */
  let { generation } = generationsOf(storage)
  const hasFailedOver = () => generation !== generationsOf(storage).generation

  const stored = yield* storage.resourcesSince(null)
  yield* syncLists
  yield* readSubscribers(parts, stored.sinks)
  catalog.seeds.update(stored)
  yield* apply(parts, yield* differenceOf(parts, stored))
  yield* logWarnings(parts)

  /** The version of the resources that the catalog and the sinks reflect. */
  let known: StampedVersion = { version: stored.version, stamp: stored.stamp }
  /** Networks that another process deleted while this one was deleting them too, which may still fail. */
  let deletedElsewhere: ReadonlyArray<string> = []

  /** Who holds the writer lock. It is not taken from the context, because a supervisor's fiber may store the change. */
  let requester = THE_SERVER

  /** Stores a change with its audit rows. The caller then applies it. Call it within `exclusively`. */
  const commit = Effect.fnUntraced(function* (changes: ResourceChanges) {
    const audit = yield* rowsOfChange(parts, changes, requester)
    const endingDefinitions = yield* definitionsEndedBy(parts, changes)
    const stamps = { basedOn: known.stamp, next: crypto.randomUUID() }
    const version = yield* storage.change({ ...changes, endingDefinitions, audit, basedOn: known.version, stamps })
    if (requester.operation !== null && audit.length > 0) requester.operation.isCommitted = true
    if (changes.lists?.length || changes.deleteLists?.length || changes.inheritances?.length) yield* syncLists
    if (version !== known.version) known = { version, stamp: stamps.next }
    catalog.seeds.change(changes)
  })

  let seenRereads: ReadonlySet<string> = new Set()
  /** The networks with a reread that was started or cancelled since the last call. */
  const withChangedRereads = Effect.gen(function* () {
    const jobs = (yield* storage.rereads([...catalog.networks.keys()])).filter(({ state }) => state !== "done")
    const changed = jobs.filter((job) => !seenRereads.has(versionOf(job)))
    seenRereads = new Set(jobs.map(versionOf))
    return changed.map(({ network }) => network)
  })

  /** Applies the changes of other processes. */
  const reload = Effect.gen(function* () {
    const current = generationsOf(storage).generation
    const isAllNew = current !== generation || deletedElsewhere.some((id) => catalog.networks.has(id))
    const update = yield* storage.resourcesSince(isAllNew ? null : known)
    if (current !== generation) yield* Effect.provideService(catalog.lists.reload, Storage, storage)
    else if (update.version === known.version && update.stamp === known.stamp) return
    yield* syncLists
    yield* readSubscribers(parts, update.sinks)
    catalog.seeds.update(update)
    const failed = failedSinks(parts)
    const { deleted, ...changed } = yield* differenceOf(parts, update)
    const closed = networksWithHandover(catalog, changed.monitors, deleted.monitor)
    // A pipeline that is already closed for a handover cannot be closed again for a sink.
    const reopened = (yield* reopenedBy(parts, changed.sinks)).map((networks) =>
      networks.filter((id) => !closed.includes(id)),
    )
    yield* keepWaits(parts, changed.networks)
    const usedGoneSinks = [...deleted.sink].flatMap((id) => catalog.networksOfSink(id))
    // The deleted networks and sinks still run here, so they are removed only after their drains.
    const affected = yield* withoutPipeline(
      closed,
      apply(parts, { ...changed, reopened, deleted: { ...deleted, network: [], sink: [] } }),
      { drains: true },
    )
    deletedElsewhere = [...deleted.network.intersection(catalog.deleting)]
    for (const id of deleted.network.difference(catalog.deleting)) {
      yield* supervisors.stop(id, "leave")
      yield* apply(parts, { deleted: { network: [id] } })
    }
    yield* refresh(affected)
    // A sink that was deleted together with its last use may have got matches since.
    yield* withoutPipeline([...new Set(usedGoneSinks)], Effect.void, { drains: true })
    if (deleted.sink.size > 0) {
      // When the pipelines open again, what is still undelivered becomes dead letters.
      yield* withoutPipeline(supervisors.networks(), apply(parts, { deleted: { sink: deleted.sink } }))
    }
    // Last, because it can fail, and the next try no longer knows what the steps above have changed.
    yield* refresh(yield* withChangedRereads)
    known = { version: update.version, stamp: update.stamp }
    generation = current
    // The change may have been a resumeSink, which leaves no trace on a sink that was not paused.
    for (const id of failed) yield* retry(parts, "sink", id)
    yield* Effect.logInfo("applied another process's changes to the resources")
  })

  /** Reloads and retries a change if another process changed the resources first. */
  const retryIfStale = Effect.fnUntraced(function* <A, E, R>(
    change: Effect.Effect<A, E, R>,
  ): Effect.fn.Return<A, Exclude<E, StaleResources> | Conflict | StorageError, R> {
    const deadline = (yield* Clock.currentTimeMillis) + STALE_RETRIES.ms
    for (let retries = 0; ; retries++) {
      const result = yield* Effect.result(retries === 0 ? change : Effect.andThen(reload, change))
      if (Result.isSuccess(result)) return result.success
      const error = result.failure
      if (!(error instanceof StaleResources)) return yield* Effect.fail(error as Exclude<E, StaleResources>)
      if (retries >= ((yield* Clock.currentTimeMillis) < deadline ? STALE_RETRIES.most : STALE_RETRIES.least))
        return yield* new Conflict({ reason: error.message, cause: error })
    }
  })

  const exclusivelyFor = <A, E, R>(who: Requester, change: Effect.Effect<A, E, R>) =>
    // Only the wait for the lock is interruptible, so that a stored change is always applied too.
    Effect.uninterruptibleMask((restore) =>
      Effect.andThen(restore(lock.take(1)), () => {
        requester = who
        // A change that seems to change nothing is never committed, and so would not be refused as stale.
        return Effect.ensuring(retryIfStale(hasFailedOver() ? Effect.andThen(reload, change) : change), lock.release(1))
      }),
    )

  const exclusively = <A, E, R>(change: Effect.Effect<A, E, R>) =>
    Effect.flatMap(currentRequester, (who) => exclusivelyFor(who, change))

  /** Like `exclusively`, for a change that nobody requested. */
  const asServer = <A, E, R>(change: Effect.Effect<A, E, R>) => exclusivelyFor(THE_SERVER, change)

  /** Runs a change that stores nothing under the writer lock. */
  const withLock = <A, E, R>(change: Effect.Effect<A, E, R>) => lock.withPermit(Effect.uninterruptible(change))

  const sync = storage.resourcesVersion.pipe(
    Effect.flatMap((latest) => (latest === known.version && !hasFailedOver() ? Effect.void : exclusively(reload))),
    Effect.flatMap(() => (catalog.lists.all.size > 0 ? syncLists : Effect.void)),
  )

  /**
   * Reloads the definitions if the database was restored, which can change them and leave the number of their version.
   */
  const reloadIfRestored = Effect.gen(function* () {
    const { version, stamp } = known
    if ((yield* storage.resourcesStamp(version)) !== stamp) yield* exclusively(reload)
  })

  return { commit, exclusively, asServer, withLock, sync, poll: Effect.andThen(sync, reloadIfRestored) }
})
