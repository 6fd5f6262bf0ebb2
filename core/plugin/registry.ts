import { Context, Effect, Layer, Scope } from "effect"
import { oncePerObject } from "../base/shared-values.ts"
import { type AddServices, withServices } from "./guard/services.ts"
import { type LoadedEntry, loadDirectory, type PluginDirectory, reloadableDirectory } from "./loader.ts"
import { builtInDirectories, RESERVED_NAMES } from "./loader/builtin.ts"
import { changesOf } from "./loader/changes.ts"
import { checkPlugin } from "./loader/check.ts"
import type { ExtensionPlugin, FindExtension } from "./contract/extension.ts"
import { extensionFinder } from "./loader/extensions.ts"
import { keyOf, type PluginReport, register, type Registered } from "./loader/register.ts"
import type { AnyPlugin, Plugin, SinkPlugin } from "./contract/sink.ts"
import type { SourcePlugin } from "./contract/source.ts"
import { makeTrouble, type SetTrouble } from "./trouble.ts"

/** Where plugins come from: values of the host program, then directories (paths or file URLs), in this order. */
export interface PluginOrigins {
  readonly plugins: ReadonlyArray<AnyPlugin<unknown>>
  readonly directories: ReadonlyArray<string | URL>
  /** Whether to follow changes in the directories. */
  readonly reload?: boolean
  /**
   * Whether the plugins are those of a program, which decides the advice about a missing one. By default they are, unless
   * there is a built-in directory, which the commands of `blockwatcher` load and a program cannot name.
   */
  readonly isEmbedded?: boolean
  /** Adds the services that their hooks may use. */
  readonly services?: AddServices
}

/** Plugins that are imported, but not in effect yet. */
export interface PluginUpdate {
  readonly added: ReadonlyArray<AnyPlugin>
  /** New versions of active plugins. */
  readonly replacing: ReadonlyArray<AnyPlugin>
  readonly commit: Effect.Effect<void>
}

/** The plugins that resources can name. */
export class Plugins extends Context.Service<
  Plugins,
  {
    readonly source: (name: string) => SourcePlugin | undefined
    readonly sink: (name: string) => SinkPlugin | undefined
    readonly extension: (name: string) => ExtensionPlugin | undefined
    /** For the selectors of a source: its extensions as they are now. */
    readonly extensionsFor: (source: string) => FindExtension | undefined
    /** What became of each plugin. It is the same array until an update changes something. */
    readonly reports: ReadonlyArray<PluginReport>
    /** Whether the plugins are those of a program, and not of a command of `blockwatcher`. */
    readonly isEmbedded: boolean
    /** How many updates have changed something. */
    readonly version: number
    /**
     * Each run of the returned effect waits for a change and imports the changed plugins. Call its result while no
     * resource can change, to get the update.
     */
    readonly updates: (isUsed: (plugin: AnyPlugin) => boolean) => Effect.Effect<() => PluginUpdate>
  }
>()("blockwatcher/Plugins") {
  /**
   * Loads all plugins. If two have the same kind and name, the first is used, unless it is built in and its name is not
   * reserved. Never fails: a plugin that does not load is logged once, listed in `reports`, and a trouble.
   */
  static readonly layer = (origins: PluginOrigins): Layer.Layer<Plugins> => Layer.effect(Plugins, make(origins))
}

const IMPORT_LIMIT = "10 seconds"

const isBuiltIn = (directory: string | URL) => builtInDirectories.some((builtIn) => builtIn === directory)

const loadFixed = (directory: string | URL) =>
  Effect.map(loadDirectory(directory, IMPORT_LIMIT), (entries) =>
    entries.map((entry) => ({ ...entry, yields: isBuiltIn(directory) && !RESERVED_NAMES.includes(entry.name) })),
  )

const make = Effect.fnUntraced(function* (origins: PluginOrigins) {
  const isFollowed = (directory: string | URL) => origins.reload === true && !isBuiltIn(directory)
  const directories = yield* Effect.forEach(origins.directories, (directory): Effect.Effect<PluginDirectory> =>
    isFollowed(directory)
      ? Effect.succeed(reloadableDirectory(directory, IMPORT_LIMIT))
      : Effect.map(Effect.cached(loadFixed(directory)), (load) => ({ load, snapshot: () => "" })),
  )
  const loadAll = Effect.map(
    Effect.forEach(directories, ({ load }) => load),
    (loaded) => [...origins.plugins.map(embedded), ...loaded.flat()],
  )
  let current = register(yield* loadAll, [])
  let version = 0
  yield* logNewProblems(current, { reports: [], warnings: [] })
  const showTroubles = yield* makeTroubles
  yield* showTroubles(current)

  const updateOf = (entries: ReadonlyArray<LoadedEntry>, isUsed: (plugin: AnyPlugin) => boolean): PluginUpdate => {
    const before = current
    const next = register(
      entries,
      Array.from(before.active.values(), ({ plugin, source }) => ({ plugin, source, isUsed: isUsed(plugin) })),
    )
    const changed = [...next.active].flatMap(([key, { plugin }]) =>
      before.active.get(key)?.plugin === plugin ? [] : [plugin],
    )
    const added = changed.filter((plugin) => !before.active.has(keyOf(plugin)))
    const replacing = changed.filter((plugin) => !added.includes(plugin))
    const commit = Effect.gen(function* () {
      if (changed.length === 0 && JSON.stringify(next.reports) === JSON.stringify(before.reports)) return
      current = next
      version++
      for (const plugin of added) yield* logChange(plugin, "loaded")
      for (const plugin of replacing) yield* logChange(plugin, "replaced")
      for (const [key, { plugin }] of before.active) if (!next.active.has(key)) yield* logChange(plugin, "removed")
      yield* logNewProblems(next, before)
      yield* showTroubles(next)
    })
    return { added, replacing, commit }
  }

  const served = oncePerObject((plugin: Plugin) => (origins.services ? withServices(plugin, origins.services) : plugin))
  const find = (kind: Plugin["kind"], name: string) => {
    const active = current.active.get(keyOf({ kind, name }))
    return active && served(active.plugin as Plugin)
  }

  return Plugins.of({
    source: (name) => find("source", name) as SourcePlugin | undefined,
    sink: (name) => find("sink", name) as SinkPlugin | undefined,
    extension: (name) => current.active.get(keyOf({ kind: "extension", name }))?.plugin as ExtensionPlugin | undefined,
    extensionsFor: (source) => extensionFinder(current, source),
    get reports() {
      return current.reports
    },
    isEmbedded: origins.isEmbedded ?? !origins.directories.some(isBuiltIn),
    get version() {
      return version
    },
    updates: (isUsed) => {
      if (!origins.directories.some(isFollowed)) return Effect.never
      // It includes which plugins are used, so that a removed one is unloaded with its last resource.
      const snapshot = Effect.sync(() =>
        JSON.stringify([
          directories.map(({ snapshot }) => snapshot()),
          Array.from(current.active.values(), ({ plugin }) => isUsed(plugin)),
        ]),
      )
      return changesOf(snapshot, "").pipe(
        Effect.andThen(loadAll),
        Effect.map((entries) => () => updateOf(entries, isUsed)),
      )
    },
  })
})

/** Makes a function that shows one trouble for each file whose plugin did not load, and ends those of the others. */
const makeTroubles = Effect.map(Effect.scope, (scope) => {
  const troubles = new Map<string, SetTrouble>()
  return Effect.fnUntraced(function* ({ reports }: Registered) {
    const failed = new Map(reports.filter(({ error }) => error !== null).map((report) => [report.source, report]))
    for (const [source, setTrouble] of troubles) if (!failed.has(source)) setTrouble(null)
    for (const [source, { name, error }] of failed) {
      if (!troubles.has(source)) troubles.set(source, yield* Scope.provide(makeTrouble({ plugin: source }), scope))
      troubles.get(source)!("plugin_not_loaded", `${name} (${source}): ${error}`)
    }
  })
})

const logChange = ({ kind, name }: AnyPlugin, change: string) => Effect.logInfo(`${kind} plugin ${name} was ${change}`)

const logNewProblems = Effect.fnUntraced(function* (
  { reports, warnings }: Registered,
  known: Omit<Registered, "active">,
) {
  for (const { name, source, error } of reports) {
    if (error === null || known.reports.some((old) => old.source === source && old.error === error)) continue
    yield* Effect.annotateLogs(Effect.logWarning(`plugin ${name} was not loaded: ${error}`), { plugin: name, source })
  }
  for (const warning of warnings) if (!known.warnings.includes(warning)) yield* Effect.logWarning(warning)
})

const embedded = (plugin: AnyPlugin<unknown>): LoadedEntry => {
  const checked = checkPlugin(plugin, "a value that was passed in plugins")
  const name: unknown = plugin?.name
  return { source: "embedded", name: typeof name === "string" ? name : "embedded", plugin: checked }
}

export type { AnyPlugin, Plugin, PluginReport }
