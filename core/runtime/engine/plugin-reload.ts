import { Effect, Latch } from "effect"
import type { MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { extensionsOfMonitor } from "../../definitions/compile/extensions.ts"
import { trackedOf } from "../../definitions/catalog/monitor-table.ts"
import { monitorEntry } from "../../definitions/catalog/resource-sync.ts"
import { logWarnings } from "../../definitions/warnings/warnings.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Supervisor } from "../network/supervisor.ts"
import { skippedOfMonitor } from "../../flow/pipeline/skipped.ts"
import type { AnyPlugin, PluginUpdate } from "../../plugin/registry.ts"
import { apply, type EngineParts } from "./apply.ts"
import type { Writer } from "./writer.ts"

/** Moves networks, monitors and sinks to new and changed plugins, for as long as it runs. */
export const followPlugins = Effect.fnUntraced(function* (parts: EngineParts, writer: Writer) {
  const { catalog, sinks, plugins, supervisors } = parts

  const monitorsUsing = (extension: string) =>
    catalog.extendedMonitors().filter((entry) => extensionsOfMonitor(entry).includes(extension))

  /** The ids of the sinks of a sink plugin, or else of the networks that use the plugin. */
  const usersOf = ({ kind, name }: AnyPlugin): ReadonlyArray<string> =>
    kind === "extension"
      ? monitorsUsing(name).map(({ stored }) => stored.definition.network)
      : (kind === "sink" ? sinks.all() : [...catalog.networks.values()]).flatMap(({ definition: { id, module } }) =>
          module === name ? [id] : [],
        )

  const networksOf = (plugin: AnyPlugin): ReadonlyArray<string> =>
    plugin.kind === "sink" ? usersOf(plugin).flatMap((id) => catalog.networksOfSink(id)) : usersOf(plugin)

  const monitorsOf = (plugin: AnyPlugin): ReadonlyArray<MonitorEntry> => {
    if (plugin.kind === "extension") return monitorsUsing(plugin.name)
    return plugin.kind === "sink" ? [] : usersOf(plugin).flatMap((id) => catalog.monitorsOf(id))
  }

  const recompile = (entry: MonitorEntry) => {
    const { stored, effectiveFrom } = entry
    const tracked = trackedOf(entry)
    const { skipped = [] } = tracked === undefined ? stored : skippedOfMonitor(tracked)
    return monitorEntry(catalog, plugins, { ...stored, effectiveFrom, skipped })
  }

  /** Rebuilds the sinks and monitors that use a changed plugin. A network builds its source when it runs again. */
  const rebuildUsers = Effect.fnUntraced(function* (plugin: AnyPlugin) {
    const stored = plugin.kind === "sink" ? usersOf(plugin).map((id) => sinks.get(id)!) : []
    // An iterator, so that each monitor's progress is copied at the moment when it is replaced.
    yield* apply(parts, { sinks: stored, monitors: monitorsOf(plugin).values().map(recompile) })
    yield* logWarnings(parts, { sinks: stored, monitors: monitorsOf(plugin) })
  })

  const reload = Effect.fnUntraced(function* ({ added, replacing, commit }: PluginUpdate) {
    // A batch that was read without a suspended monitor must be matched while that is still suspended.
    const inUse = [...replacing, ...added.filter(({ kind }) => kind === "extension")]
    const draining = [...new Set(inUse.flatMap(networksOf))].flatMap((id) => supervisors.get(id) ?? [])
    const rebuild = Effect.forEach([...added, ...replacing], rebuildUsers, { discard: true })
    yield* afterDraining(draining, Effect.andThen(commit, rebuild))
    yield* supervisors.refresh([...added, ...replacing.filter(({ kind }) => kind === "extension")].flatMap(networksOf))
  })

  const reloadNext = plugins
    .updates((plugin) => usersOf(plugin).length > 0)
    .pipe(Effect.flatMap((update) => writer.withLock(Effect.suspend(() => reload(update())))))
  return yield* backgroundJob("reload the plugins", reloadNext)
})

/** Drains networks concurrently, and runs the change before any of them continues. */
const afterDraining = Effect.fnUntraced(function* (networks: ReadonlyArray<Supervisor>, change: Effect.Effect<void>) {
  const changed = yield* Latch.make(false)
  const drain = Effect.fnUntraced(function* (network: Supervisor) {
    const drained = yield* Latch.make(false)
    yield* Effect.forkScoped(network.withoutPipeline(Effect.andThen(drained.open, changed.await), { drains: true }))
    yield* drained.await
  })
  yield* Effect.forEach(networks, drain, { concurrency: "unbounded" }).pipe(
    Effect.andThen(change),
    Effect.ensuring(changed.open),
  )
}, Effect.scoped)
