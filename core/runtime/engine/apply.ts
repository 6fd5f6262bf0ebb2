/**
 * The one way in which stored definitions reach memory. The start, this process's puts and deletions, the changes of
 * other processes and the reload of plugins each build an `Update`, and pass it to `apply`. Its steps are:
 *
 * 1. Sinks are built and swapped in, one by one. This can be slow, and batches still see the old catalog.
 * 2. The pauses and confirmations of sinks, and the networks, routes, silences, watches and monitors change.
 * 3. Deleted sinks are closed.
 *
 * Invariants:
 * - The update is already stored, and no other one is being applied (see writer.ts, which also loads the lists).
 * - `apply` cannot fail. Whatever can fail comes before it, because a second try would not recognise the applied part
 *   as a change, and would not refresh its networks.
 * - Step 2 never yields, so no batch sees a part of a change.
 * - A monitor that keeps its compiled form keeps its `effectiveFrom`.
 * - The caller has stopped a deleted network, and no pipeline can still add deliveries for a deleted sink.
 * - The cost depends on the number of monitors only if routes or silences change, or the process is a stand-in.
 */
import { Effect } from "effect"
import type { Catalog, MonitorEntry } from "../../definitions/catalog/catalog.ts"
import type { CheckedSet } from "../../definitions/check/definitions.ts"
import type { SinkPauses } from "../../definitions/sinks/sink-pauses.ts"
import type { SinkRegistry } from "../../definitions/sinks/sink-registry.ts"
import type { WatchUpdate } from "../../definitions/watches/watch-table.ts"
import type { Holds } from "../../flow/hold/holds.ts"
import type { ResourceKind } from "../../model/resource.ts"
import type { SecondarySources } from "../network/secondary-sources.ts"
import type { Supervisors } from "../network/supervisors.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { StaleResources, StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import type { StoredSink } from "../../storage/stored.ts"
import type { PaymentRiskLog } from "./risk-log.ts"
import { endStandIn } from "./stand-in.ts"

/** What a change of definitions acts on. */
export interface EngineParts {
  readonly storage: Storage["Service"]
  readonly plugins: Plugins["Service"]
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
  readonly pauses: SinkPauses<StaleResources | StorageError>
  readonly supervisors: Supervisors
  readonly secondarySources: SecondarySources
  readonly riskLog: PaymentRiskLog
  readonly holds: Holds["Service"]
}

/** The resources that are new, changed or deleted. */
interface Update
  extends Partial<Pick<CheckedSet, "networks" | "sinks" | "routes" | "silences">>, Omit<WatchUpdate, "deleteWatches"> {
  readonly monitors?: Iterable<MonitorEntry>
  /** For each of `sinks`, the networks whose pipelines are closed while it is swapped in. */
  readonly reopened?: ReadonlyArray<ReadonlyArray<string>>
  /** Sinks whose pause state was read from the database. */
  readonly pauses?: ReadonlyArray<StoredSink>
  readonly deleted?: { readonly [Kind in ResourceKind]?: Iterable<string> }
}

/**
 * For each sink, the networks whose pipelines must reopen for its new definition, because a worker handles only one
 * buffer type. Any network may have deliveries for the sink, or be about to commit some.
 */
export const reopenedBy = ({ storage, catalog, sinks, supervisors }: EngineParts, changed: CheckedSet["sinks"]) =>
  Effect.forEach(
    changed,
    ({ definition: { id, buffer, aggregate } }): Effect.Effect<ReadonlyArray<string>, StorageError> => {
      const before = sinks.get(id)?.definition
      // A destination's queue is sorted by severity, but digests must be made in the stored order.
      const startsDigests = before?.aggregate === null && aggregate !== null && catalog.isDestination(id)
      if (before !== undefined)
        return Effect.succeed(before.buffer !== buffer || startsDigests ? supervisors.networks() : [])
      // A sink that is being recreated may still have a backlog.
      return Effect.filter(supervisors.networks(), (network) =>
        Effect.map(storage.oldestUndelivered(network, id), (since) => since !== null),
      )
    },
  )

/** Returns the affected networks. The caller refreshes them, because it may run this inside one's supervisor. */
export const apply = Effect.fnUntraced(function* (parts: EngineParts, update: Update) {
  const { catalog, sinks, pauses, supervisors } = parts
  const { deleted = {} } = update
  const changedSinks = new Set<string>()
  for (const [i, sink] of (update.sinks ?? []).entries()) {
    // Build first: that can be slow, and nothing is sent while the pipelines are closed.
    const swapIn = yield* sinks.build(sink)
    yield* supervisors.withoutPipeline(update.reopened?.[i] ?? [], swapIn)
    changedSinks.add(sink.definition.id)
  }

  for (const { definition, paused } of update.pauses ?? []) {
    // Networks wait for a FAILED sink unless it is paused.
    if (sinks.handle(definition.id).paused !== paused) changedSinks.add(definition.id)
    pauses.sync(definition.id, paused)
  }
  for (const { definition } of update.sinks ?? []) catalog.sinkWaits.set(definition.id, definition.confirmations ?? 0)
  const affected = new Set(update.networks?.map(({ definition }) => definition.id))
  for (const network of update.networks ?? []) catalog.networks.set(network.definition.id, network)
  if (affected.size + changedSinks.size > 0) catalog.noticeChanges++
  const routes = catalog.routes.change(update.routes ?? [], [...(deleted.route ?? [])])
  const silences = catalog.silences.change(update.silences ?? [], [...(deleted.silence ?? [])])
  catalog.watches.change({ ...update, deleteWatches: deleted.watch })
  catalog.silences.forgetMonitors()
  for (const id of deleted.monitor ?? []) {
    const before = catalog.monitors.get(id)
    if (before !== undefined) affected.add(before.stored.definition.network)
    catalog.monitors.delete(id)
  }
  for (const entry of update.monitors ?? []) {
    const { id, network } = entry.stored.definition
    const before = catalog.monitors.get(id)
    affected.add(before?.stored.definition.network ?? network).add(network)
    // The compiled monitor may have taken effect since the update was built.
    catalog.monitors.set(
      id,
      before?.active === entry.active ? { ...entry, effectiveFrom: before.effectiveFrom } : entry,
    )
  }
  for (const id of deleted.network ?? []) {
    catalog.networks.delete(id)
    catalog.keptWaits.delete(id)
    catalog.unfinalNetworks.delete(id)
  }
  const paused = catalog.seeds.moves.pausedNetworks(catalog.monitors)
  for (const id of new Set(paused.keys()).symmetricDifference(catalog.pausedByMoves)) affected.add(id)
  catalog.pausedByMoves = paused
  for (const id of yield* endStandIn(parts)) affected.add(id)

  for (const id of deleted.sink ?? []) {
    catalog.sinkWaits.delete(id)
    yield* sinks.remove(id)
  }
  const ofSinks = [...changedSinks].flatMap((id) => catalog.networksOfSink(id))
  return [...affected, ...ofSinks, ...catalog.networksOfRules([...routes, ...silences])]
})

/** Restarts a FAILED resource, in case an external cause such as a secret or a node was fixed. */
export const retry = Effect.fnUntraced(function* (parts: EngineParts, kind: ResourceKind, id: string) {
  const { sinks, supervisors } = parts
  if (kind === "network") return yield* supervisors.refresh([id])
  const sink = kind === "sink" ? sinks.get(id) : undefined
  if (sink === undefined) return
  // What is still wrong shows again at the next attempt.
  if (sinks.handle(id).error === null) return sinks.handle(id).clearTrouble()
  const affected = yield* apply(parts, { sinks: [sink] })
  if (sinks.handle(id).error === null) yield* Effect.logInfo(`sink ${id} was FAILED and has started`)
  yield* supervisors.refresh(affected)
})

export const failedSinks = ({ sinks }: EngineParts) =>
  sinks.all().flatMap(({ definition: { id } }) => (sinks.handle(id).error === null ? [] : id))
