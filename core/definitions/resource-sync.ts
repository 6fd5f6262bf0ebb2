import { Effect, Result } from "effect"
import { MonitorLists } from "../lists/monitor-lists.ts"
import { loadSkipped } from "../pipeline/skipped.ts"
import { Plugins } from "../plugin/registry.ts"
import type { StorageError } from "../storage/error.ts"
import type { StoredMonitor, StoredResources, StoredSink } from "../storage/stored.ts"
import type { Catalog, MonitorEntry } from "./catalog.ts"
import { compileMonitor } from "./compile-monitor.ts"
import type { SinkPauses } from "./sink-pauses.ts"
import { pluginOfNetwork } from "./network-plugin.ts"
import type { SinkRegistry } from "./sink-registry.ts"

/** A stored monitor with its compiled form, or why it does not compile here. */
export const monitorEntry = (catalog: Catalog, plugins: Plugins["Service"], stored: StoredMonitor): MonitorEntry => {
  const { definition, effectiveFrom } = stored
  const network = catalog.networks.get(definition.network)?.definition
  const plugin = network && pluginOfNetwork(plugins, network)
  const active =
    plugin === undefined
      ? Result.fail([{ path: "network", message: `no source plugin is named "${network?.module}"` }])
      : compileMonitor(plugin, definition, new MonitorLists(catalog.lists, definition.network))
  if (active._tag === "Success") loadSkipped(active.success.compiled, stored.skipped ?? [])
  return { stored, active, effectiveFrom, waitsFor: null, error: null }
}

/**
 * Updates the catalog and the sinks with what other processes stored. Returns the affected networks, and the deleted
 * networks and sinks, which the caller must remove.
 */
export const syncResources = Effect.fnUntraced(function* (
  stored: StoredResources,
  {
    catalog,
    sinks,
    putSink,
    pauses,
  }: {
    readonly catalog: Catalog
    readonly sinks: SinkRegistry
    readonly putSink: (sink: StoredSink) => Effect.Effect<void, StorageError>
    readonly pauses: Pick<SinkPauses<never>, "sync">
  },
) {
  const plugins = yield* Plugins
  const concerned = new Set<string>()
  const otherModule = new Set<string>()
  for (const network of stored.networks) {
    const { id, module } = network.definition
    const before = catalog.networks.get(id)
    if (before?.revision === network.revision) continue
    if (before?.definition.module !== module) otherModule.add(id)
    catalog.networks.set(id, network)
    concerned.add(id)
  }
  const otherSinks = new Set<string>()
  for (const sink of stored.sinks) {
    const { id } = sink.definition
    if (sinks.get(id)?.revision !== sink.revision) {
      yield* putSink(sink)
      otherSinks.add(id)
    }
    // Networks wait for a FAILED sink unless it is paused.
    if (sinks.handle(id).paused !== sink.paused) otherSinks.add(id)
    pauses.sync(id, sink.paused)
  }
  const rules = [...catalog.routes.replace(stored.routes), ...catalog.silences.replace(stored.silences)]
  const left = new Map(catalog.monitors)
  for (const monitor of stored.monitors) {
    const { id, network } = monitor.definition
    const before = left.get(id)
    left.delete(id)
    if (before?.stored.revision === monitor.revision && !otherModule.has(network)) continue
    const entry = monitorEntry(catalog, plugins, monitor)
    // Keep the compiled monitor if it matches the same events, because batches in flight use it.
    const continues =
      before?.active._tag === "Success" &&
      before.stored.matchRevision === monitor.matchRevision &&
      before.stored.definition.enabled &&
      before.stored.definition.network === network &&
      !otherModule.has(network)
    catalog.monitors.set(
      id,
      continues ? { ...entry, active: before.active, effectiveFrom: before.effectiveFrom } : entry,
    )
    concerned.add(network)
    if (before !== undefined) concerned.add(before.stored.definition.network)
  }
  for (const [id, { stored: monitor }] of left) {
    catalog.monitors.delete(id)
    concerned.add(monitor.definition.network)
  }
  for (const { stored: monitor } of otherSinks.size === 0 ? [] : catalog.monitors.values()) {
    const { definition } = monitor
    if (catalog.effectiveSinks(definition).some((sink) => otherSinks.has(sink))) concerned.add(definition.network)
  }
  for (const network of catalog.networksOfRules(rules)) concerned.add(network)
  const kept = {
    sinks: new Set(stored.sinks.map(({ definition }) => definition.id)),
    networks: new Set(stored.networks.map(({ definition }) => definition.id)),
  }
  const gone = {
    networks: [...catalog.networks.keys()].filter((id) => !kept.networks.has(id) && !catalog.deleting.has(id)),
    sinks: sinks.all().flatMap(({ definition: { id } }) => (kept.sinks.has(id) ? [] : [id])),
  }
  return { concerned, gone }
})
