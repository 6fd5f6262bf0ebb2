import { Effect, References } from "effect"
import { Cluster } from "../cluster/cluster.ts"
import { NotOwner, type StaleResources, type StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"
import type { ResourceChanges } from "../storage/stored.ts"
import type { Catalog } from "../definitions/catalog.ts"
import { Conflict, type NotFound } from "../definitions/error.ts"
import { logLostSinks } from "../definitions/rule-warnings.ts"
import type { SinkRegistry } from "../definitions/sink-registry.ts"
import type { Stopped, Supervisors } from "../network/supervisors.ts"

type Fault = Conflict | NotOwner | StaleResources | StorageError

export type RuleIds = Pick<ResourceChanges, "deleteRoutes" | "deleteSilences">

/** The preconditions for deleting a network. */
export interface NetworkCheck {
  readonly exists: Effect.Effect<unknown, NotFound>
  /** Fails while a monitor uses it. */
  readonly unused: Effect.Effect<void, Conflict>
}

/** Deletes resources and their backlogs, making sure that no running pipeline still uses the deleted rows. */
export interface Deletions {
  /** Call it within `exclusively`. */
  readonly deleteMonitor: (id: string, discard: boolean) => Effect.Effect<void, Fault>
  /** Call it within `exclusively`. */
  readonly deleteSink: (id: string, discard: boolean) => Effect.Effect<void, Fault>
  /** Deletes routes or silences. Call it within `exclusively`. */
  readonly deleteRules: (ids: RuleIds) => Effect.Effect<void, StaleResources | StorageError>
  /** Drains the network and deletes it with all its rows. Do not call it within `exclusively`. */
  readonly deleteNetwork: (
    id: string,
    check: NetworkCheck,
    discard: boolean,
  ) => Effect.Effect<void, Exclude<Fault, StaleResources> | NotFound>
}

/** How many alerts are checked for their sinks. With this many or more, every sink is assumed to have some. */
const ALERTS_CHECKED = 1000

const unfinished = (id: string) =>
  Effect.fail(
    new Conflict({
      reason: `network "${id}" is not deleted: it still has retractions to send; delete it again`,
    }),
  )

/** The log has the only copy of the checkpoint, so a quieter level must not hide it. */
const logCheckpoint = (id: string, checkpoint: string) =>
  Effect.logInfo(`network ${id} is deleted; its last checkpoint was ${checkpoint}`).pipe(
    Effect.updateService(References.MinimumLogLevel, (level) => (level === "None" ? level : "Info")),
  )

export const makeDeletions = Effect.fnUntraced(function* (options: {
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
  readonly supervisors: Supervisors
  /** Stores a change, based on the version that this process knows. */
  readonly change: (changes: ResourceChanges) => Effect.Effect<unknown, StaleResources | StorageError>
  /** Runs a check and its change without another one in between. */
  readonly exclusively: <A, E>(
    change: Effect.Effect<A, E>,
  ) => Effect.Effect<A, Exclude<E, StaleResources> | Conflict | StorageError>
  /** Runs an effect under the same lock as `exclusively`, without its retries. */
  readonly withLock: <A, E>(effect: Effect.Effect<A, E>) => Effect.Effect<A, E>
}): Effect.fn.Return<Deletions, never, Storage> {
  const storage = yield* Storage
  const cluster = yield* Cluster
  const { catalog, sinks, supervisors, change, exclusively, withLock } = options
  const { refresh, withoutPipeline, ownedHere } = supervisors

  /** Whether alerts of changed monitors still wait for the owner to write their resolving matches. */
  const hasAlertsToResolve = Effect.fnUntraced(function* (by: { readonly network?: string; readonly sink?: string }) {
    for (const network of by.network === undefined ? catalog.networks.keys() : [by.network]) {
      for (const { id, endReason } of yield* storage.alertSeries(network)) {
        const states = endReason === null ? [] : yield* storage.firingKeys(network, id, ALERTS_CHECKED)
        if (states.length === ALERTS_CHECKED) return true
        if (states.some(({ firing }) => firing!.sinks.some((sink) => sink === (by.sink ?? sink)))) return true
      }
    }
    return false
  })

  /** Fails if there are undelivered deliveries or dead letters, unless `discard` is set. */
  const requireNoBacklog = Effect.fnUntraced(function* (
    label: string,
    by: Parameters<Storage["Service"]["debts"]>[0],
    discard: boolean,
  ) {
    // Read first, because these alerts turn into a backlog.
    const hasAlerts = by.monitor === undefined && (yield* hasAlertsToResolve(by))
    const { owed, dead, actions } = yield* storage.debts(by)
    if (discard || (owed + dead + actions === 0 && !hasAlerts)) return
    const remaining = [
      ...(hasAlerts ? ["has alerts to resolve"] : []),
      ...(owed > 0 ? [`has a backlog of ${owed} deliveries`] : []),
      ...(dead > 0 ? [`keeps ${dead} dead letters`] : []),
      ...(actions > 0 ? [`has ${actions} unfinished action deliveries`] : []),
    ]
    const still = by.monitor === undefined ? "" : " (its undelivered retractions are still sent)"
    const reason = `${label} still ${remaining.join(" and ")}; delete it with discard: true to drop them${still}`
    return yield* new Conflict({ reason })
  })

  /** Fails while a rollback or retraction is pending, because receivers would be left with orphaned matches. */
  const requireNoRetractions = Effect.fnUntraced(function* (id: string) {
    if ((yield* storage.invalidation(id)) !== null) return yield* unfinished(id)
    for (const sink of yield* storage.owedSinks(id)) {
      const owed = yield* storage.owed(id, sink, { kind: "retracted", afterSeq: 0, limit: 1 })
      if (owed.length > 0) return yield* unfinished(id)
    }
  })

  const deleteMonitor = Effect.fnUntraced(function* (id: string, discard: boolean) {
    const network = catalog.monitors.get(id)?.stored.definition.network
    const label = `monitor "${id}"`
    if (network === undefined || !discard) {
      yield* requireNoBacklog(label, { monitor: id }, discard)
      yield* change({ deleteMonitors: [id] })
    } else {
      yield* ownedHere(network)
      // Checked again: a network that was starting may have found another owner meanwhile.
      const remove = Effect.suspend(() => change({ deleteMonitors: [id], discard: [{ monitor: id }] }))
      yield* withoutPipeline([network], Effect.andThen(ownedHere(network), remove))
    }
    catalog.monitors.delete(id)
    if (network !== undefined) yield* refresh([network])
  })

  const deleteSink = Effect.fnUntraced(function* (id: string, discard: boolean) {
    // Until the pipelines pause, they can still mint a batch that was matched while a monitor used the sink.
    const remove = Effect.gen(function* () {
      yield* requireNoBacklog(`sink "${id}"`, { sink: id }, discard)
      // In a cluster, the other owners reopen their pipelines and discard the rest before the deletion returns.
      for (const network of cluster.address === null ? supervisors.networks() : []) {
        const { owed, dead } = yield* storage.debts({ network, sink: id })
        if (owed + dead > 0) yield* ownedHere(network)
      }
      yield* change({ deleteSinks: [id], ...(discard ? { discard: [{ sink: id }] } : {}) })
    })
    yield* withoutPipeline(supervisors.networks(), remove)
    yield* sinks.remove(id)
  })

  const deleteRules = Effect.fnUntraced(function* (ids: RuleIds) {
    yield* change(ids)
    const routes = catalog.routes.change([], ids.deleteRoutes)
    const silences = catalog.silences.change([], ids.deleteSilences)
    yield* logLostSinks(catalog, routes)
    yield* refresh(catalog.networksOfRules([...routes, ...silences]))
  })

  /** The checkpoint with its hash, if one is stored, in the form that a source's `start` takes. */
  const lastCheckpoint = Effect.fnUntraced(function* (network: string) {
    const cursor = (yield* storage.pipeline(network))?.checkpoint ?? null
    if (cursor === null) return null
    const [anchor] = yield* storage.anchors(network, cursor.primary, 1)
    return JSON.stringify(anchor?.primary === cursor.primary ? { ...cursor, hash: anchor.hash } : cursor)
  })

  const deleteNetwork = (id: string, { exists, unused }: NetworkCheck, discard: boolean) => {
    const noBacklog = requireNoBacklog(`network "${id}"`, { network: id }, discard)
    const begin = exclusively(
      Effect.andThen(
        Effect.all([exists, unused, ownedHere(id), noBacklog], { discard: true }),
        Effect.sync(() => catalog.deleting.add(id)),
      ),
    )
    const remove = Effect.fnUntraced(function* ({ finished, heldBy }: Stopped) {
      // A network that was starting may have found another owner meanwhile.
      if (heldBy !== null) return yield* new NotOwner({ network: id, holder: heldBy })
      if (!finished) return yield* unfinished(id)
      const checkpoint = yield* lastCheckpoint(id)
      yield* exclusively(
        // Another process may have added a monitor meanwhile.
        Effect.all([unused, noBacklog, requireNoRetractions(id)], { discard: true }).pipe(
          Effect.andThen(Effect.suspend(() => change({ deleteNetworks: [id] }))),
          Effect.andThen(Effect.sync(() => catalog.networks.delete(id))),
        ),
      )
      if (checkpoint !== null) yield* logCheckpoint(id, checkpoint)
    })
    const end = Effect.suspend(() => {
      catalog.deleting.delete(id)
      // If the deletion failed, this restarts the network.
      return refresh([id])
    })
    // The drain runs outside the lock, so other changes can proceed. Pending retractions are still sent.
    return Effect.uninterruptible(
      begin.pipe(
        Effect.andThen(supervisors.stop(id, "finish")),
        Effect.flatMap((stopped) => Effect.ensuring(remove(stopped), withLock(end))),
        Effect.asVoid,
      ),
    )
  }

  return { deleteMonitor, deleteSink, deleteRules, deleteNetwork }
})
