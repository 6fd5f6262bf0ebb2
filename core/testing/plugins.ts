/* Replaces the parts of a program's plugins that reach a node or a receiver. */
import { Effect } from "effect"
import type { AnyPlugin, Sink } from "../plugin/contract/sink.ts"
import { loadDirectory } from "../plugin/loader.ts"
import { checkPlugin } from "../plugin/loader/check.ts"
import { testFailed } from "./failure.ts"
import { makeTestSource } from "./source.ts"

const SENDING = "sending:"

/** The module under which a sink plugin stays as it is, for the sinks that a test names. */
export const sendingModule = (module: string): string => SENDING + module

export const isSendingModule = (module: string): boolean => module.startsWith(SENDING)

const silentSink: Sink = { deliver: () => Effect.void, reset: () => Effect.void, timeoutMs: 1000 }

/** Copies a plugin with some changes. A class instance has members that a spread leaves out. */
const changed = (plugin: AnyPlugin<unknown>, changes: object): AnyPlugin<unknown> =>
  Object.setPrototypeOf({ ...plugin, ...changes }, plugin)

const standInsOf = (plugin: AnyPlugin<unknown>): ReadonlyArray<AnyPlugin<unknown>> => {
  if (plugin.kind === "extension") return [plugin]
  if (plugin.kind === "source") return [changed(plugin, { make: makeTestSource, recognise: undefined })]
  return [
    changed(plugin, { make: () => Effect.succeed(silentSink) }),
    changed(plugin, { name: sendingModule(plugin.name), make: (config: unknown) => plugin.make(config) }),
  ]
}

/** Loads a program's plugins, and returns their stand-ins. */
export const testPlugins = Effect.fnUntraced(function* (
  plugins: ReadonlyArray<AnyPlugin<unknown>> = [],
  directories: ReadonlyArray<string | URL> = [],
) {
  const given = plugins.map((plugin, i) => ({ source: `plugins.${i}`, plugin: checkPlugin(plugin, "it") }))
  const loaded = yield* Effect.forEach(directories, (directory) => loadDirectory(directory, "30 seconds"))
  const standIns: Array<AnyPlugin<unknown>> = []
  for (const { source, plugin } of [...given, ...loaded.flat()]) {
    if ("reason" in plugin) return yield* testFailed(`${source} was not loaded: ${plugin.reason}`)
    standIns.push(...standInsOf(plugin))
  }
  return standIns
})
