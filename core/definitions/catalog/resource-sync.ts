import { Effect, Result } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { MonitorLists } from "../../flow/lists/monitor-lists.ts"
import { type NetworkDefinition, pluralOf } from "../../model/resource.ts"
import { addressKey } from "../../model/watch.ts"
import { Findings } from "../../flow/pipeline/findings.ts"
import { loadSkipped, SkippedStatus } from "../../flow/pipeline/skipped.ts"
import { isOpen } from "../../flow/pipeline/while-disabled.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { deletedBy } from "../seeds/prune.ts"
import type { Storage } from "../../storage/storage.ts"
import type { MonitorProgress, ResourceUpdate, StoredMonitor } from "../../storage/stored.ts"
import type { Catalog, MonitorEntry } from "./catalog.ts"
import { compileMonitor, withSharedSelector } from "../compile/monitor.ts"
import { extensionsAskedFor } from "../compile/extensions.ts"
import { trackedOf } from "./monitor-table.ts"
import { pluginOfNetwork } from "./network-plugin.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"
import { whyMissing } from "../../plugin/loader/missing.ts"

/*
 * Catches up with the changes of other processes. It reads only the resources that the log of changes names, unless the
 * process is too far behind, or a restore undid the version that it knows. Each version has a random stamp for that,
 * because its number can come again.
 */

interface Local {
  readonly storage: Storage["Service"]
  readonly plugins: Plugins["Service"]
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
}

/** A stored monitor with its compiled form, or why it does not compile here. */
export const monitorEntry = (
  catalog: Catalog,
  plugins: Plugins["Service"],
  stored: StoredMonitor,
  network = catalog.networks.get(stored.definition.network)?.definition,
): MonitorEntry => {
  const { definition, matchRevision, effectiveFrom } = stored
  const plugin = network && pluginOfNetwork(plugins, network)
  const active =
    plugin === undefined
      ? Result.fail([{ path: "network", message: whyMissing(plugins, "source", network?.module ?? "") }])
      : compileMonitor(plugin, definition, new MonitorLists(catalog.lists, definition.network), matchRevision)
  const extensions = plugin && active._tag === "Failure" ? extensionsAskedFor(plugin, definition.selector) : []
  const entry: MonitorEntry = {
    stored: { ...stored, definition: withSharedSelector(definition) },
    active,
    effectiveFrom,
    waitsFor: null,
    error: null,
    ...(extensions.length > 0 && {
      suspended: {
        id: definition.id,
        matchRevision,
        extensions,
        skipped: new SkippedStatus(),
        findings: new Findings(),
      },
    }),
  }
  const tracked = trackedOf(entry)
  if (tracked !== undefined) loadSkipped(tracked, stored.skipped ?? [])
  return entry
}

/**
 * The monitors that must take effect again although they match the same events as before: between two reads of this
 * process they were disabled and enabled, deleted and created, or edited and edited back.
 */
const restartedBy = Effect.fnUntraced(function* ({ catalog, storage }: Local, update: ResourceUpdate) {
  const suspects = update.monitors.flatMap(({ definition, matchRevision, effectiveFrom }) => {
    const before = catalog.monitors.get(definition.id)
    const isRunning = before?.stored.matchRevision === matchRevision && before.effectiveFrom !== null
    return isRunning && definition.enabled && effectiveFrom === null ? [definition] : []
  })
  if (suspects.length === 0) return new Set<string>()
  // Read again, because they may have taken effect just after the update was read.
  const progress = yield* storage.monitorProgress([...new Set(suspects.map(({ network }) => network))])
  const waiting = new Set(progress.flatMap(({ id, effectiveFrom }) => (effectiveFrom === null ? [id] : [])))
  return waiting.intersection(new Set(suspects.map(({ id }) => id)))
})

/** Compiles the monitors that an update changes, without blocking other work. */
const prepareMonitors = Effect.fnUntraced(function* (local: Local, update: ResourceUpdate) {
  const { catalog, plugins } = local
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
  const restarted = yield* restartedBy(local, update)
  const read = new Set(update.ids?.monitor)
  const unread = (update.ids === null ? [] : [...recompiled])
    .flatMap((id) => catalog.monitorsOf(id))
    .flatMap(({ stored, effectiveFrom }) => (read.has(stored.definition.id) ? [] : [{ ...stored, effectiveFrom }]))
  const entries: Array<MonitorEntry> = []
  yield* forEachYielding([...update.monitors, ...unread], (stored) => {
    const { id, network } = stored.definition
    const before = recompiled.has(network) || restarted.has(id) ? undefined : catalog.monitors.get(id)
    if (before?.stored.revision === stored.revision) return
    // Keep the compiled monitor if it matches the same events, because batches in flight use it.
    // One that was just disabled needs none, and must load the range of the blocks that it now misses.
    const continues =
      before?.active._tag === "Success" &&
      (stored.definition.enabled || !stored.skipped?.some(isOpen)) &&
      before.stored.matchRevision === stored.matchRevision &&
      before.stored.definition.enabled &&
      before.stored.definition.network === network
    if (continues) {
      const edited = { ...stored, definition: withSharedSelector(stored.definition) }
      entries.push({ ...before, stored: edited, waitsFor: null, error: null })
    } else entries.push(monitorEntry(catalog, plugins, stored, networks.get(network)))
  })
  return entries
})

/** Compares what was read from the database with what this process has. It changes nothing. */
export const differenceOf = Effect.fnUntraced(function* (local: Local, update: ResourceUpdate) {
  const { catalog } = local
  const known = {
    network: catalog.networks,
    sink: new Map(local.sinks.all().map((sink) => [sink.definition.id, sink])),
    monitor: catalog.monitors,
    route: catalog.routes.all,
    silence: catalog.silences.all,
    watch: catalog.watches.all,
  }
  const deleted = deletedBy((kind) => {
    if (kind === "list") return new Set()
    const kept = new Set(update[pluralOf(kind)].map(({ definition }) => definition.id))
    return new Set([...(update.ids?.[kind] ?? known[kind].keys())].filter((id) => known[kind].has(id) && !kept.has(id)))
  })
  const networks = update.networks.filter((one) => known.network.get(one.definition.id)?.revision !== one.revision)
  const sinks = update.sinks.filter((one) => known.sink.get(one.definition.id)?.revision !== one.revision)
  const monitors = yield* prepareMonitors(local, update)
  const { routes, silences, watches, derivations } = update
  const derived = new Set(derivations.map(addressKey))
  const read = update.ids?.derivation ?? [...catalog.watches.derivations.keys()]
  const deleteDerivations = read.filter((key) => !derived.has(key))
  return {
    networks,
    sinks,
    monitors,
    routes,
    silences,
    watches,
    derivations,
    deleteDerivations,
    pauses: update.sinks,
    deleted,
  }
})

/**
 * Copies into the catalog where monitors took effect and what was skipped for them, as the owners of their networks
 * recorded it. Only the networks that pass `isOf` are updated.
 */
export const applyProgress = (
  catalog: Catalog,
  progress: ReadonlyArray<MonitorProgress>,
  isOf: (network: string) => boolean,
) => {
  for (const { id, matchRevision, effectiveFrom, skipped = [] } of progress) {
    const entry = catalog.monitors.get(id)
    // This process may have claimed the network during the read.
    if (entry?.stored.matchRevision !== matchRevision || !isOf(entry.stored.definition.network)) continue
    entry.effectiveFrom = effectiveFrom
    if (effectiveFrom !== null && entry.waitsFor !== null) {
      entry.waitsFor = null
      catalog.monitors.touch(id)
    }
    const tracked = trackedOf(entry)
    if (tracked !== undefined) loadSkipped(tracked, skipped)
  }
}
