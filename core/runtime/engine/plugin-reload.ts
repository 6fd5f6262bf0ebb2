import { Effect, Latch } from "effect"
import type { MonitorEntry } from "../../definitions/catalog.ts"
import { monitorEntry } from "../../definitions/resource-sync.ts"
import { logWarnings } from "../../definitions/warnings.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Supervisor } from "../network/supervisor.ts"
import { skippedOfMonitor } from "../../flow/pipeline/skipped.ts"
import type { AnyPlugin, PluginUpdate } from "../../plugin/registry.ts"
import { apply, type EngineParts } from "./apply.ts"
import type { Writer } from "./writer.ts"

/** Moves networks, monitors and sinks to new and changed plugins, for as long as it runs. */
export const followPlugins = Effect.fnUntraced(function* (parts: EngineParts, writer: Writer) {
  const { catalog, sinks, plugins, supervisors } = parts

  /** The ids of the sinks of a sink plugin, or of the networks of a source plugin. */
  const usersOf = ({ kind, name }: AnyPlugin): ReadonlyArray<string> =>
    (kind === "sink" ? sinks.all() : [...catalog.networks.values()]).flatMap(({ definition: { id, module } }) =>
      module === name ? [id] : [],
    )

  const networksOf = (plugin: AnyPlugin): ReadonlyArray<string> =>
    plugin.kind === "sink" ? usersOf(plugin).flatMap((id) => catalog.networksOfSink(id)) : usersOf(plugin)

  const recompile = ({ stored, active, effectiveFrom }: MonitorEntry) => {
    const { skipped = [] } = active._tag === "Success" ? skippedOfMonitor(active.success.compiled) : stored
    return monitorEntry(catalog, plugins, { ...stored, effectiveFrom, skipped })
  }

  /** A network builds its source when it runs again, so only its monitors are rebuilt. */
  const rebuildUsers = Effect.fnUntraced(function* (plugin: AnyPlugin) {
    const ids = usersOf(plugin)
    const stored = plugin.kind === "sink" ? ids.map((id) => sinks.get(id)!) : []
    const monitors = () => (plugin.kind === "sink" ? [] : ids.flatMap((id) => catalog.monitorsOf(id)))
    // An iterator, so that each monitor's progress is copied at the moment when it is replaced.
    yield* apply(parts, { sinks: stored, monitors: monitors().values().map(recompile) })
    yield* logWarnings(parts, { sinks: stored, monitors: monitors() })
  })

  const reload = Effect.fnUntraced(function* ({ added, replacing, commit }: PluginUpdate) {
    const draining = [...new Set(replacing.flatMap(networksOf))].flatMap((id) => supervisors.get(id) ?? [])
    const rebuild = Effect.forEach([...added, ...replacing], rebuildUsers, { discard: true })
    yield* afterDraining(draining, Effect.andThen(commit, rebuild))
    yield* supervisors.refresh(added.flatMap(networksOf))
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
