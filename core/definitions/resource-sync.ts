import { Effect, Result } from "effect"
import { inTurns } from "../base/in-turns.ts"
import { MonitorLists } from "../lists/monitor-lists.ts"
import type { NetworkDefinition, ResourceKind } from "../model/resource.ts"
import { loadSkipped } from "../pipeline/skipped.ts"
import { Plugins } from "../plugin/registry.ts"
import type { StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"
import type { ResourceUpdate, StoredMonitor, StoredSink } from "../storage/stored.ts"
import type { Catalog, MonitorEntry } from "./catalog.ts"
import { compileMonitor, withSharedSelector } from "./compile-monitor.ts"
import type { SinkPauses } from "./sink-pauses.ts"
import { pluginOfNetwork } from "./network-plugin.ts"
import type { SinkRegistry } from "./sink-registry.ts"

/** A stored monitor with its compiled form, or why it does not compile here. */
export const monitorEntry = (
  catalog: Catalog,
  plugins: Plugins["Service"],
  stored: StoredMonitor,
  network = catalog.networks.get(stored.definition.network)?.definition,
): MonitorEntry => {
  const { definition, effectiveFrom } = stored
  const plugin = network && pluginOfNetwork(plugins, network)
  const active =
    plugin === undefined
      ? Result.fail([{ path: "network", message: `no source plugin is named "${network?.module}"` }])
      : compileMonitor(plugin, definition, new MonitorLists(catalog.lists, definition.network))
  if (active._tag === "Success") loadSkipped(active.success.compiled, stored.skipped ?? [])
  return {
    stored: { ...stored, definition: withSharedSelector(definition) },
    active,
    effectiveFrom,
    waitsFor: null,
    error: null,
  }
}

/** The resources that this process has and that an update deletes. */
export const deletedBy = (
  update: ResourceUpdate,
  kind: Exclude<ResourceKind, "list">,
  known: Pick<ReadonlySet<string>, "has"> & { readonly keys: () => Iterable<string> },
): ReadonlyArray<string> => {
  const kept = new Set(update[`${kind}s`].map(({ definition }) => definition.id))
  return [...(update.ids?.[kind] ?? known.keys())].filter((id) => known.has(id) && !kept.has(id))
}

/**
 * The monitors that must take effect again although they match the same events as before: between two reads of this
 * process they were disabled and enabled, deleted and created, or edited and edited back.
 */
const restartedBy = Effect.fnUntraced(function* (update: ResourceUpdate, catalog: Catalog) {
  const suspects = update.monitors.flatMap(({ definition, matchRevision, effectiveFrom }) => {
    const before = catalog.monitors.get(definition.id)
    const isRunning = before?.stored.matchRevision === matchRevision && before.effectiveFrom !== null
    return isRunning && definition.enabled && effectiveFrom === null ? [definition] : []
  })
  if (suspects.length === 0) return new Set<string>()
  // Read again, because they may have taken effect just after the update was read.
  const progress = yield* (yield* Storage).monitorProgress([...new Set(suspects.map(({ network }) => network))])
  const waiting = new Set(progress.flatMap(({ id, effectiveFrom }) => (effectiveFrom === null ? [id] : [])))
  return waiting.intersection(new Set(suspects.map(({ id }) => id)))
})

/** Compiles the monitors that an update changes, without blocking other work. Each function returns a new entry. */
const prepareMonitors = Effect.fnUntraced(function* (update: ResourceUpdate, catalog: Catalog) {
  const plugins = yield* Plugins
  const networks = new Map(update.networks.map(({ definition }) => [definition.id, definition]))
  const compilesAlike = (a: NetworkDefinition, b: NetworkDefinition) =>
    a.module === b.module && pluginOfNetwork(plugins, a)?.address === pluginOfNetwork(plugins, b)?.address
  const recompiled = new Set(
    update.networks.flatMap(({ definition, revision }) => {
      const before = catalog.networks.get(definition.id)
      const isAlike = before && (before.revision === revision || compilesAlike(before.definition, definition))
      return isAlike ? [] : [definition.id]
    }),
  )
  const restarted = yield* restartedBy(update, catalog)
  const read = new Set(update.ids?.monitor)
  const unread = (update.ids === null ? [] : [...recompiled])
    .flatMap((id) => catalog.monitorsOf(id))
    .flatMap(({ stored, effectiveFrom }) => (read.has(stored.definition.id) ? [] : [{ ...stored, effectiveFrom }]))
  const entries: Array<() => MonitorEntry> = []
  yield* inTurns([...update.monitors, ...unread], (stored) => {
    const { id, network } = stored.definition
    const before = recompiled.has(network) || restarted.has(id) ? undefined : catalog.monitors.get(id)
    if (before?.stored.revision === stored.revision) return
    // Keep the compiled monitor if it matches the same events, because batches in flight use it.
    const continues =
      before?.active._tag === "Success" &&
      before.stored.matchRevision === stored.matchRevision &&
      before.stored.definition.enabled &&
      before.stored.definition.network === network
    if (continues) {
      const edited = { ...stored, definition: withSharedSelector(stored.definition) }
      // It may take effect before the update is applied.
      entries.push(() => ({ ...before, stored: edited, waitsFor: null, error: null }))
    } else {
      const entry = monitorEntry(catalog, plugins, stored, networks.get(network))
      entries.push(() => entry)
    }
  })
  return entries
})

/**
 * Updates the catalog and the sinks with what other processes stored. Returns the affected networks. The caller must
 * remove the deleted networks and sinks.
 */
export const syncResources = Effect.fnUntraced(function* (
  update: ResourceUpdate,
  {
    catalog,
    sinks,
    prepareSink,
    pauses,
  }: {
    readonly catalog: Catalog
    readonly sinks: SinkRegistry
    /** Returns the effect that puts the sink. */
    readonly prepareSink: (sink: StoredSink) => Effect.Effect<Effect.Effect<void>, StorageError>
    readonly pauses: Pick<SinkPauses<never>, "sync">
  },
) {
  // All that can fail comes first: the next try would not see what this one has applied as a change.
  const monitors = yield* prepareMonitors(update, catalog)
  const changedSinks = update.sinks.filter(
    ({ definition, revision }) => sinks.get(definition.id)?.revision !== revision,
  )
  const puts = yield* Effect.forEach(changedSinks, prepareSink)
  yield* Effect.all(puts, { discard: true })
  const otherSinks = new Set(changedSinks.map(({ definition }) => definition.id))
  for (const sink of update.sinks) {
    const { id } = sink.definition
    // Networks wait for a FAILED sink unless it is paused.
    if (sinks.handle(id).paused !== sink.paused) otherSinks.add(id)
    pauses.sync(id, sink.paused)
  }
  // In one step, so that no batch sees a part of a change.
  const concerned = new Set<string>()
  for (const network of update.networks) {
    const { id } = network.definition
    if (catalog.networks.get(id)?.revision === network.revision) continue
    catalog.networks.set(id, network)
    concerned.add(id)
  }
  const rules = [
    ...catalog.routes.change(update.routes, deletedBy(update, "route", catalog.routes.all)),
    ...catalog.silences.change(update.silences, deletedBy(update, "silence", catalog.silences.all)),
  ]
  for (const entry of monitors.map((make) => make())) {
    const { id, network } = entry.stored.definition
    concerned.add(network).add(catalog.monitors.get(id)?.stored.definition.network ?? network)
    catalog.monitors.set(id, entry)
  }
  for (const id of deletedBy(update, "monitor", catalog.monitors)) {
    concerned.add(catalog.monitors.get(id)!.stored.definition.network)
    catalog.monitors.delete(id)
  }
  for (const sink of otherSinks) for (const network of catalog.networksOfSink(sink)) concerned.add(network)
  for (const network of catalog.networksOfRules(rules)) concerned.add(network)
  return concerned
})
