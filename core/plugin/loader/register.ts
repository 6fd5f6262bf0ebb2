import type { LoadedEntry } from "../loader.ts"
import type { AnyPlugin } from "../contract/sink.ts"

/** A plugin that was found, whether or not it loaded. */
export interface PluginReport {
  readonly name: string
  readonly kind: "source" | "sink" | "extension" | "unknown"
  /** The file or folder that it came from, `embedded` for one that the host program passed. */
  readonly source: string
  readonly error: string | null
  /** For a source: whether its events have a time, which gates require. Otherwise null. */
  readonly eventTime: boolean | null
  /** For a source: whether it can resume where it stopped and be rewound. Otherwise null. */
  readonly resumable: boolean | null
}

export interface ActivePlugin {
  readonly plugin: AnyPlugin
  readonly source: string
}

export interface Registered {
  /** The plugins that are in effect, by their kind and name as `keyOf` joins them. */
  readonly active: ReadonlyMap<string, ActivePlugin>
  readonly reports: ReadonlyArray<PluginReport>
  /** The warnings about built-in plugins that gave way to a user's plugin of the same name. Those have no report. */
  readonly warnings: ReadonlyArray<string>
}

type Running = ActivePlugin & { readonly isUsed: boolean }

export const keyOf = ({ kind, name }: Pick<AnyPlugin, "kind" | "name">): string => `${kind} ${name}`

const reportOf = ({ plugin, source }: ActivePlugin, error: string | null): PluginReport => {
  const { eventTime, resumable } = plugin.kind === "source" ? plugin : { eventTime: null, resumable: null }
  return { name: plugin.name, kind: plugin.kind, source, error, eventTime, resumable }
}

const REMOVED =
  "it was removed or renamed, but is still in use; it keeps running until the next restart, so restore it or change the resources that use it"

/**
 * The source of the user's plugin that a built-in one gives way to. One that is broken or removed counts too, so that the
 * built-in plugin does not get its resources.
 */
const rivalOf = (
  { source, plugin, yields }: LoadedEntry,
  entries: ReadonlyArray<LoadedEntry>,
  running: ReadonlyArray<Running>,
): string | undefined => {
  if (yields !== true || "reason" in plugin) return undefined
  const inUse = running.find((old) => old.isUsed && keyOf(old.plugin) === keyOf(plugin))
  if (inUse !== undefined && inUse.source !== source) return inUse.source
  const hasName = (other: LoadedEntry) =>
    "reason" in other.plugin ? inUse === undefined && other.name === plugin.name : keyOf(other.plugin) === keyOf(plugin)
  return entries.find((other) => other.yields !== true && hasName(other))?.source
}

/**
 * Decides which plugin gets each name, and reports on the entries in their order.
 *
 * @param running each keeps its name against other files, and stays active if its file fails to load, or is gone while
 *   the plugin `isUsed`
 */
export const register = (entries: ReadonlyArray<LoadedEntry>, running: ReadonlyArray<Running>): Registered => {
  const displaced = new Map<string, string>()
  for (const entry of entries) {
    const rival = rivalOf(entry, entries, running)
    if (rival === undefined) continue
    const warning = `your plugin ${entry.name} (${rival}) hides the built-in one of that name; rename yours to use both`
    displaced.set(entry.source, warning)
  }
  const remains = ({ source }: { readonly source: string }) => !displaced.has(source)
  return { ...assignNames(entries.filter(remains), running.filter(remains)), warnings: [...displaced.values()] }
}

const assignNames = (
  entries: ReadonlyArray<LoadedEntry>,
  running: ReadonlyArray<Running>,
): Omit<Registered, "warnings"> => {
  const active = new Map<string, ActivePlugin>()
  const winners = new Map<LoadedEntry, ActivePlugin>()
  const activate = (entry: LoadedEntry, plugin: AnyPlugin) => {
    if (active.has(keyOf(plugin))) return
    const winner = { plugin, source: entry.source }
    active.set(keyOf(plugin), winner)
    winners.set(entry, winner)
  }
  for (const old of running) {
    const own = entries.filter(({ source }) => source === old.source)
    const entry =
      own.find(({ plugin }) => !("reason" in plugin) && keyOf(plugin) === keyOf(old.plugin)) ??
      own.find(({ plugin }) => "reason" in plugin)
    if (entry !== undefined) activate(entry, "reason" in entry.plugin ? old.plugin : entry.plugin)
  }
  for (const entry of entries) if (!("reason" in entry.plugin)) activate(entry, entry.plugin)
  const removed = running.filter(({ plugin, isUsed }) => isUsed && !active.has(keyOf(plugin)))
  for (const old of removed) active.set(keyOf(old.plugin), old)

  const reports = entries.map((entry): PluginReport => {
    const { name, source, plugin } = entry
    const winner = winners.get(entry)
    if (winner !== undefined) {
      return reportOf(winner, "reason" in plugin ? `${plugin.reason}; the previous version keeps running` : null)
    }
    if ("reason" in plugin)
      return { name, kind: "unknown", source, error: plugin.reason, eventTime: null, resumable: null }
    const other = active.get(keyOf(plugin))!.source
    return reportOf(
      { plugin, source },
      `${plugin.kind === "extension" ? "an" : "a"} ${plugin.kind} plugin named ${name} already exists (${other}); choose another name`,
    )
  })
  return { active, reports: [...reports, ...removed.map((old) => reportOf(old, REMOVED))] }
}
