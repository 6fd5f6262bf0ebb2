import { Predicate, Record } from "effect"
import type { ExtensionPlugin, FindExtension } from "../../../../core/plugin/index.ts"

/** Replaces the functions in a typed monitor's options by their names, which is what a definition holds. */
export const withNamedPlugins = (options: object): { readonly named: object; readonly find: FindExtension } => {
  const given = new Map<string, ExtensionPlugin>()
  const byName = (read: unknown): unknown => {
    if (!Predicate.hasProperty(read, "plugin") || !Predicate.hasProperty(read.plugin, "signature")) return read
    const plugin = read.plugin as ExtensionPlugin
    given.set(plugin.name, plugin)
    return { ...read, plugin: plugin.name }
  }
  const named = Record.map({ ...options } as Record<string, unknown>, (value, key) =>
    key === "reads" && Predicate.isObject(value) ? Record.map(value, byName) : key === "each" ? byName(value) : value,
  )
  const find: FindExtension = (name) =>
    given.get(name) ?? { reason: `the name "${name}" has no types; import the plugin, and write plugin: ${name}` }
  return { named, find }
}
