/*
 * Deletes monitors, sinks, networks, routes and silences without silently dropping what receivers are still owed. A
 * monitor, sink or network with a backlog, such as undelivered matches or dead letters, is refused unless the caller
 * passes `discard`. A monitor with a ledger is never refused, and its network keeps the backlog. A running pipeline can add
 * to a backlog after it was counted, so:
 *
 * - A sink is checked and deleted while this process's pipelines are closed.
 * - A monitor's backlog is discarded while its network's pipeline is closed.
 * - A network is checked, stopped once it has sent its retractions, and checked again. If that fails, it restarts.
 *
 * For example, deleting a sink with 3 undelivered matches and 1 dead letter fails with "still has a backlog of 3
 * deliveries and keeps 1 dead letter". With `discard`, all 4 are dropped. Pruning seeds has no such option.
 */
import { Effect, References } from "effect"
import { counted } from "../../base/format.ts"
import { Cluster } from "../cluster/cluster.ts"
import { NotOwner, type StaleResources, type StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import type { ResourceChanges } from "../../storage/stored.ts"
import type { CheckedSet } from "../../definitions/check/definitions.ts"
import type { Deleted } from "../../definitions/seeds/prune.ts"
import { mayUseList } from "../../definitions/check/lists.ts"
import { paymentLedgersOf } from "../../definitions/warnings/ledgers.ts"
import { hasUnreadBlocks } from "../../storage/operations/set-aside/ended-definitions.ts"
import { Conflict, type NotFound } from "../../definitions/error.ts"
import { lostSinks } from "../../definitions/consequences/lost-sinks.ts"
import { notesOfDeleted } from "../../definitions/moves/chains.ts"
import { requireNoPausedPayments } from "../../definitions/moves/paused-payments.ts"
import { paymentRisks } from "../../definitions/warnings/payment-risks.ts"
import { waitingEventsOf, waitingText } from "../../definitions/consequences/waiting-events.ts"
import { deadRetractionsAtRisk, queuedRetractionsAtRisk, warnOfDiscarded } from "../../history/replays/risks.ts"
import type { Stopped } from "../network/supervisors.ts"
import { apply, type EngineParts } from "./apply.ts"
import type { Writer } from "./writer.ts"

type DeletionError = Conflict | NotOwner | StaleResources | StorageError

export type RuleIds = Pick<ResourceChanges, "deleteRoutes" | "deleteSilences">

type BacklogFilter = Parameters<Storage["Service"]["countBacklog"]>[0]

/** The preconditions for deleting a network. */
export interface NetworkCheck {
  readonly exists: Effect.Effect<unknown, NotFound>
  /** Fails while a monitor uses it. */
  readonly unused: Effect.Effect<void, Conflict>
}

/** Deletes resources and their backlogs, making sure that no running pipeline still uses the deleted rows. */
export interface Deletions {
  /** Deletes a monitor. It fails if there is a backlog, unless `discard` drops that. Call it within `exclusively`. */
  readonly deleteMonitor: (id: string, discard: boolean) => Effect.Effect<void, DeletionError>
  /** Deletes a sink. It fails if there is a backlog, unless `discard` drops that. Call it within `exclusively`. */
  readonly deleteSink: (id: string, discard: boolean) => Effect.Effect<void, DeletionError>
  /** Deletes routes or silences. Call it within `exclusively`. */
  readonly deleteRules: (ids: RuleIds) => Effect.Effect<void, StaleResources | StorageError>
  /** Drains the network and deletes it with all its rows. Do not call it within `exclusively`. */
  readonly deleteNetwork: (
    id: string,
    check: NetworkCheck,
    discard: boolean,
  ) => Effect.Effect<void, Exclude<DeletionError, StaleResources> | NotFound>
  /** Fails if the former definition of a payment monitor would lose a list before it has read its last blocks. */
  readonly requireListUnneeded: (list: string) => Effect.Effect<void, Conflict | StorageError>
  /** Fails if deleting these, while a set is put, would drop a delivery, a dead letter or the end of an alert. */
  readonly requireDeletable: (
    set: CheckedSet,
    deleted: Deleted,
  ) => Effect.Effect<void, Exclude<DeletionError, StaleResources>>
  /**
   * Runs a change that deletes these, while no pipeline of this process can add to their backlogs. `closed` has the
   * networks whose pipelines are closed. Call it within `exclusively`.
   */
  readonly whileDeletable: <A>(
    set: CheckedSet,
    deleted: Deleted,
    change: (closed: ReadonlyArray<string>) => Effect.Effect<A, DeletionError>,
  ) => Effect.Effect<A, DeletionError>
}

/** How many alerts are checked for their sinks. With this many or more, every sink is assumed to have some. */
const ALERTS_CHECKED = 1000

/** How many resources with a backlog one refusal names. */
const MAX_BACKLOGS_SHOWN = 10

const unfinished = (id: string) =>
  Effect.fail(
    new Conflict({
      reason: `network "${id}" is not deleted: it still has retractions to send; delete it again`,
    }),
  )

/** Logs the last checkpoint of a deleted network. The log has the only copy, so a quieter level must not hide it. */
const logCheckpoint = (id: string, checkpoint: string) =>
  Effect.logInfo(`network ${id} is deleted; its last checkpoint was ${checkpoint}`).pipe(
    Effect.updateService(References.MinimumLogLevel, (level) => (level === "None" ? level : "Info")),
  )

export const makeDeletions = Effect.fnUntraced(function* (
  parts: EngineParts,
  writer: Writer,
): Effect.fn.Return<Deletions> {
  const cluster = yield* Cluster
  const { storage, catalog, supervisors } = parts
  const { commit, exclusively, withLock } = writer
  const { refresh, withoutPipeline, ownedHere } = supervisors

  /**
   * Whether alerts of changed monitors still wait for the owner to write their resolving matches.
   * @param isEnding whether a monitor is about to change too
   */
  const hasAlertsToResolve = Effect.fnUntraced(function* (by: BacklogFilter, isEnding = (_monitor: string) => false) {
    for (const network of by.network === undefined ? catalog.networks.keys() : [by.network]) {
      for (const { id, monitor, endReason } of yield* storage.alertSeries(network)) {
        const isEnded = endReason !== null || isEnding(monitor)
        const states = isEnded ? yield* storage.firingKeys(network, id, ALERTS_CHECKED) : []
        if (states.length === ALERTS_CHECKED) return true
        if (states.some(({ firing }) => firing!.sinks.some((sink) => sink === (by.sink ?? sink)))) return true
      }
    }
    return false
  })

  const waitingOf = (monitors: Iterable<string>) =>
    waitingEventsOf(parts, monitors, (network) => supervisors.get(network)?.waitingEvents())

  /** Whether a monitor has a ledger. Its deletion may be an emergency, and its backlog outlives it. */
  const setsAside = (monitor: string): boolean => {
    const entry = catalog.monitors.get(monitor)
    return entry !== undefined && paymentLedgersOf(parts, entry).length > 0
  }

  /** What a deletion would drop, in words; null if nothing. */
  const backlogOf = Effect.fnUntraced(function* (by: BacklogFilter, isEnding?: (monitor: string) => boolean) {
    // Read first, because these alerts and events turn into a backlog.
    const hasAlerts = by.monitor === undefined && (yield* hasAlertsToResolve(by, isEnding))
    const waiting = by.monitor === undefined ? undefined : (yield* waitingOf([by.monitor])).get(by.monitor)
    const { undelivered, unconfirmed, dead, actions } = yield* storage.countBacklog(by)
    const ended = by.network === undefined || by.sink !== undefined ? [] : yield* storage.endedDefinitions(by.network)
    const remaining = [
      ...(ended.some(hasUnreadBlocks) ? ["has blocks to read for an edited or deleted payment monitor"] : []),
      ...(waiting ? [`has ${waitingText(waiting)}`] : []),
      ...(hasAlerts ? ["has alerts to resolve"] : []),
      ...(undelivered > 0 ? [`has a backlog of ${counted(undelivered, "delivery", "deliveries")}`] : []),
      ...(unconfirmed > 0
        ? [`has ${counted(unconfirmed, "delivery that waits", "deliveries that wait")} for confirmations`]
        : []),
      ...(dead > 0 ? [`keeps ${counted(dead, "dead letter")}`] : []),
      ...(actions > 0 ? [`has ${actions} unfinished action deliveries`] : []),
    ]
    return remaining.length === 0 ? null : remaining.join(" and ")
  })

  /** Fails if there are undelivered deliveries or dead letters, unless `discard` is set. */
  const requireNoBacklog = Effect.fnUntraced(function* (label: string, by: BacklogFilter, discard: boolean) {
    const backlog = yield* backlogOf(by)
    if (discard || backlog === null) return
    const still = by.monitor === undefined ? "" : " (its undelivered retractions are still sent)"
    return yield* new Conflict({
      reason: `${label} still ${backlog}; delete it with discard: true to drop them${still}`,
      conflict: "BACKLOG",
      backlog,
    })
  })

  /** Fails while a rollback or retraction is pending, because receivers would be left with orphaned matches. */
  const requireNoRetractions = Effect.fnUntraced(function* (id: string) {
    if ((yield* storage.invalidation(id)) !== null) return yield* unfinished(id)
    for (const sink of yield* storage.sinksWithBacklog(id)) {
      const undelivered = yield* storage.undelivered(id, sink, { kind: "retracted", afterSeq: 0, limit: 1 })
      if (undelivered.length > 0) return yield* unfinished(id)
    }
  })

  const deleteMonitor = Effect.fnUntraced(function* (id: string, discard: boolean) {
    const network = catalog.monitors.get(id)?.stored.definition.network
    const label = `monitor "${id}"`
    if (network === undefined || !discard) {
      if (!setsAside(id)) yield* requireNoBacklog(label, { monitor: id }, discard)
      yield* commit({ deleteMonitors: [id] })
    } else {
      yield* ownedHere(network)
      // Checked again: a network that was starting may have found another owner meanwhile.
      const remove = Effect.gen(function* () {
        const retractions = yield* deadRetractionsAtRisk(storage, { monitor: id })
        yield* commit({ deleteMonitors: [id], discard: [{ monitor: id }] })
        yield* warnOfDiscarded(retractions)
      })
      yield* withoutPipeline([network], Effect.andThen(ownedHere(network), remove))
    }
    yield* refresh(yield* apply(parts, { deleted: { monitor: [id] } }))
  })

  const deleteSink = Effect.fnUntraced(function* (id: string, discard: boolean) {
    // Until the pipelines pause, they can still commit a batch that was matched while a monitor used the sink.
    const remove = Effect.gen(function* () {
      yield* requireNoBacklog(`sink "${id}"`, { sink: id }, discard)
      // In a cluster, the other owners reopen their pipelines before the deletion returns.
      for (const network of cluster.address === null ? supervisors.networks() : []) {
        const { undelivered, unconfirmed, dead } = yield* storage.countBacklog({ network, sink: id })
        if (undelivered + unconfirmed + dead > 0) yield* ownedHere(network)
      }
      const dead = yield* deadRetractionsAtRisk(storage, { sink: id })
      const queued = yield* queuedRetractionsAtRisk(storage, catalog.networks.keys(), id)
      yield* commit({ deleteSinks: [id], ...(discard ? { discard: [{ sink: id }] } : {}) })
      yield* warnOfDiscarded([...dead, ...queued])
    })
    yield* withoutPipeline(supervisors.networks(), remove)
    yield* apply(parts, { deleted: { sink: [id] } })
  })

  const deleteRules = Effect.fnUntraced(function* (ids: RuleIds) {
    yield* commit(ids)
    const deleted = { route: new Set(ids.deleteRoutes), silence: new Set(ids.deleteSilences) }
    const lost = lostSinks(catalog, {}, deleted)
    yield* parts.riskLog.logChange(paymentRisks(parts, {}, deleted))
    const affected = yield* apply(parts, { deleted })
    for (const text of lost) yield* Effect.logWarning(`after a change of routes, ${text}`)
    yield* refresh(affected)
  })

  /** The checkpoint with its hash, if one is stored, in the form that a source's `start` takes. */
  const lastCheckpoint = Effect.fnUntraced(function* (network: string) {
    const cursor = (yield* storage.pipeline(network))?.checkpoint ?? null
    if (cursor === null) return null
    const [anchor] = yield* storage.anchors(network, cursor.primary, 1)
    return JSON.stringify(anchor?.primary === cursor.primary ? { ...cursor, hash: anchor.hash } : cursor)
  })

  const deleteNetwork = (id: string, { exists, unused }: NetworkCheck, discard: boolean) => {
    const noBacklog = Effect.andThen(
      requireNoBacklog(`network "${id}"`, { network: id }, discard),
      discard ? Effect.void : requireNoPausedPayments(parts, [id]),
    )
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
      const seeds = yield* notesOfDeleted(parts, [id])
      const retractions = yield* deadRetractionsAtRisk(storage, { network: id })
      yield* exclusively(
        // Another process may have added a monitor meanwhile.
        Effect.all([unused, noBacklog, requireNoRetractions(id)], { discard: true }).pipe(
          Effect.andThen(Effect.suspend(() => commit({ deleteNetworks: [id], seeds }))),
          Effect.andThen(apply(parts, { deleted: { network: [id] } })),
        ),
      )
      yield* warnOfDiscarded(retractions)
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

  const requireListUnneeded = Effect.fnUntraced(function* (list: string) {
    for (const network of catalog.networks.keys()) {
      const ended = (yield* storage.endedDefinitions(network)).filter(hasUnreadBlocks)
      const monitor = ended.find(({ definition }) => mayUseList(definition, list))?.definition.id
      if (monitor === undefined) continue
      return yield* new Conflict({
        reason: `list "${list}" is still needed to set aside the payments that were mined before monitor "${monitor}" changed; delete it once network "${network}" has read those blocks`,
      })
    }
  })

  const requireDeletable = Effect.fnUntraced(function* (set: CheckedSet, deleted: Deleted) {
    yield* Effect.forEach(deleted.list, requireListUnneeded)
    const ending = new Set(deleted.monitor)
    for (const { stored } of set.monitors) {
      const { id, enabled } = stored.definition
      if (!enabled || catalog.monitors.get(id)?.stored.matchRevision !== stored.matchRevision) ending.add(id)
    }
    // Counting for each of thousands of monitors is slow, and usually there is nothing to count.
    const hasAnyBacklog =
      deleted.monitor.size > 0 && Object.values(yield* storage.countBacklog({})).some((count) => count > 0)
    const waiting = yield* waitingOf(deleted.monitor)
    const reasons: Array<string> = []
    for (const kind of ["network", "sink", "monitor"] as const) {
      for (const id of kind !== "monitor" || hasAnyBacklog ? deleted[kind] : waiting.keys()) {
        // A derived monitor goes with its address. Its backlog is still delivered, like that of a ledger's monitor.
        if (kind === "monitor" && (catalog.watches.isDerived(id) || setsAside(id))) continue
        const backlog = yield* backlogOf({ [kind]: id }, (monitor) => ending.has(monitor))
        if (backlog !== null && reasons.push(`${kind} "${id}" still ${backlog}`) === MAX_BACKLOGS_SHOWN) break
      }
      if (reasons.length === MAX_BACKLOGS_SHOWN) break
    }
    if (reasons.length > 0) {
      const advice =
        "nothing was applied, because pruning drops no match. Let backlogs finish, replay or discard dead letters, " +
        "and remove a sink or network only after its monitors; or delete these through the API with discard: true"
      return yield* new Conflict({ reason: [...reasons, advice].join("; ") })
    }
    for (const id of deleted.network) {
      if (catalog.deleting.has(id))
        return yield* new Conflict({ reason: `network "${id}" is being deleted; try again` })
      // The deletion fences another owner, but only one in a cluster learns of it before it claims the network again.
      if (cluster.address === null) yield* ownedHere(id)
      yield* requireNoRetractions(id)
    }
  })

  const whileDeletable: Deletions["whileDeletable"] = Effect.fnUntraced(
    function* (set, deleted, store) {
      const networks = [...deleted.network]
      yield* Effect.forEach(networks, (id) => supervisors.stop(id, "leave"), { concurrency: "unbounded" })
      const checkpoints = yield* Effect.forEach(networks, lastCheckpoint)
      const closed = deleted.sink.size > 0 ? supervisors.networks() : []
      const checked = networks.length + closed.length === 0 ? Effect.void : requireDeletable(set, deleted)
      const result = yield* withoutPipeline(closed, Effect.andThen(checked, store(closed)))
      for (const [i, checkpoint] of checkpoints.entries()) {
        if (checkpoint !== null) yield* logCheckpoint(networks[i]!, checkpoint)
      }
      return result
    },
    // If the deletion failed, this restarts the networks.
    (deletion, _, deleted) => Effect.ensuring(deletion, refresh(deleted.network)),
  )

  return {
    deleteMonitor,
    deleteSink,
    deleteRules,
    deleteNetwork,
    requireListUnneeded,
    requireDeletable,
    whileDeletable,
  }
})
