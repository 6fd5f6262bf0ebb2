import { execFile } from "node:child_process"
import { existsSync, realpathSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, extname, join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { type Duration, Effect, Semaphore } from "effect"
import { placesIn } from "./guard/place.ts"
import { checkPlugin, remedy } from "./loader/check.ts"
import { listEntries, type PluginEntry } from "./loader/entry.ts"
import { stampOf } from "./loader/stamp.ts"
import type { AnyPlugin } from "./contract/sink.ts"

/** The result of loading one file or folder of a plugin directory. */
export interface LoadedEntry {
  /** The file or folder. */
  readonly source: string
  /** The plugin's name, or the file's name if loading failed. */
  readonly name: string
  /** The plugin, or why there is none. */
  readonly plugin: AnyPlugin | { readonly reason: string }
  /** Set for a built-in plugin that gives way to a user's with the same name. */
  readonly yields?: boolean
}

let nativeModule: typeof import("./loader/native.ts") | undefined

/** Loads the resolve hook at its first use, because not every test runner can `require` an ES module. */
const native = (): NonNullable<typeof nativeModule> =>
  (nativeModule ??= createRequire(import.meta.url)(`./loader/native${extname(import.meta.url)}`))

const list = (directory: string | URL): ReadonlyArray<PluginEntry> => {
  const path = directory instanceof URL ? fileURLToPath(directory) : directory
  try {
    const entries = listEntries(path)
    native().addPluginFolder(pathToFileURL(`${realpathSync(path)}/`).href)
    return entries
  } catch (error) {
    return [
      { path, name: path, module: { reason: `the plugin directory cannot be read: ${(error as Error).message}` } },
    ]
  }
}

/**
 * Imports every plugin in a directory (a path or file URL), with `timeLimit` for each. Never fails: a plugin that does
 * not load yields an entry with a reason. Modules are cached, so a second call does not see changed files.
 */
export const loadDirectory = Effect.fn("loadDirectory")(function* (directory: string | URL, timeLimit: Duration.Input) {
  return yield* Effect.forEach(list(directory), (entry) => oneAtATime.withPermit(loadEntry(entry, timeLimit, "")))
})

export interface PluginDirectory {
  readonly load: Effect.Effect<ReadonlyArray<LoadedEntry>>
  /** Text that changes whenever the result of `load` may have. */
  readonly snapshot: () => string
}

/**
 * A plugin directory that can be loaded repeatedly. Each `load` imports a plugin again if any of its files has changed.
 */
export const reloadableDirectory = (directory: string | URL, timeLimit: Duration.Input): PluginDirectory => {
  /** The imported plugins by the JSON of their entry, which changes when a symbolic link gets another target. */
  const imported = new Map<string, { readonly url: string; readonly loaded: LoadedEntry }>()
  return {
    load: Effect.gen(function* () {
      const entries = new Map(list(directory).map((entry) => [JSON.stringify(entry), entry]))
      const stale = [...imported].filter(
        ([key, { url }]) =>
          !entries.has(key) ||
          native()
            .graph.filesOf(url)
            .some(({ path, stamp }) => stampOf(path) !== stamp),
      )
      for (const [key, { url }] of stale) {
        native().graph.forgetRequired(url)
        imported.delete(key)
      }
      const version = native().graph.newVersion()
      const all: Array<LoadedEntry> = []
      for (const [key, entry] of entries) {
        const known = imported.get(key)
        const loaded = known?.loaded ?? (yield* oneAtATime.withPermit(loadEntry(entry, timeLimit, version)))
        all.push(loaded)
        if (known !== undefined || "reason" in entry.module) continue
        const url = pathToFileURL(entry.module.file).href + version
        imported.set(key, { url, loaded })
        // Installing a package may fix it.
        for (const folder of "reason" in loaded.plugin ? [entry.module.folder, dirname(entry.path)] : []) {
          native().graph.recordImport(url, pathToFileURL(join(folder, "node_modules")).href + version)
        }
      }
      return all
    }),
    snapshot: () =>
      JSON.stringify([
        list(directory),
        Array.from(imported.values(), ({ url }) =>
          native()
            .graph.filesOf(url)
            .map(({ path }) => stampOf(path)),
        ),
      ]),
  }
}

/** The lock that serialises imports, because `require` fails for a module that another import is still loading. */
const oneAtATime = Semaphore.makeUnsafe(1)

/** Describes what an `import()` threw, with the plugin's file and line if they are known. */
const describeImportError = Effect.fnUntraced(function* (error: unknown, folder: string, files: ReadonlyArray<string>) {
  if (!(error instanceof Error))
    return `the import threw ${typeof error === "string" ? JSON.stringify(error) : `a ${typeof error}`}, not an Error`
  const place = placeIn(error, folder) ?? (error instanceof SyntaxError ? yield* placeOfSyntaxError(files) : undefined)
  return `${error.name}: ${withoutVersion(error.message)}${place === undefined ? "" : ` (${place})`}`
})

const withoutVersion = (text: string): string => text.replaceAll(/\?version=\d+/g, "")

/**
 * The plugin's file and line in an error. A syntax error has them in the first line of its stack, and others in their
 * frames.
 */
const placeIn = (error: Error, folder: string): string | undefined => {
  const lines = withoutVersion(error.stack ?? "").split("\n")
  const heading = /^(?:file:\/\/)?(\/.*|[A-Za-z]:\\.*):(\d+)$/.exec(lines[0] ?? "")
  if (heading !== null) return `${decodeURI(heading[1]!)}:${heading[2]}`
  return placesIn(error).find((place) => place.startsWith(join(folder, "/")))
}

/** Finds the file and line of a JavaScript syntax error with `node --check`, since Node reports them only on stderr. */
const placeOfSyntaxError = (files: ReadonlyArray<string>): Effect.Effect<string | undefined> =>
  Effect.gen(function* () {
    for (const file of files) {
      const line = yield* Effect.callback<string | undefined>((resume) => {
        const child = execFile(
          process.execPath,
          ["--check", file],
          { env: {}, timeout: 10_000 },
          (failure, _, stderr) => resume(Effect.succeed(failure === null ? undefined : /:(\d+)\n/.exec(stderr)?.[1])),
        )
        return Effect.sync(() => child.kill())
      })
      if (line !== undefined) return `${file}:${line}`
    }
    return undefined
  })

/**
 * The paths of the plugins that have not loaded since they lacked a package. Node remembers that the package had no
 * package.json, so after its installation the import can fail with any error.
 */
const lackedPackage = new Set<string>()

const RESTART = "; restart after installing a missing package, because Node remembers that it was missing"

const isMissingPackage = (error: unknown): boolean => {
  const { code, url }: { code?: unknown; url?: unknown } = Object(error)
  const isOwnFile = typeof url === "string" && !url.includes("/node_modules/")
  return (code === "ERR_MODULE_NOT_FOUND" || code === "MODULE_NOT_FOUND") && !isOwnFile
}

const loadEntry = Effect.fnUntraced(function* (entry: PluginEntry, timeLimit: Duration.Input, version: string) {
  const { module, path } = entry
  if ("reason" in module) return { source: path, name: entry.name, plugin: module } satisfies LoadedEntry
  const folder = pathToFileURL(`${module.folder}/`).href
  native().addPluginFolder(folder)
  native().addPluginFolder(pathToFileURL(`${dirname(module.file)}/`).href)
  const url = pathToFileURL(module.file).href + version
  native().graph.recordModule(url)
  const plugin = yield* Effect.tryPromise({
    try: () => native().importNatively(url),
    catch: (error) => error,
  }).pipe(
    Effect.tap(() => Effect.sync(() => lackedPackage.delete(path))),
    Effect.tapError((error) => Effect.sync(() => isMissingPackage(error) && lackedPackage.add(path))),
    Effect.map((imported) =>
      "default" in imported
        ? checkPlugin(imported.default, "the default export")
        : { reason: `the file has no default export; ${remedy}` },
    ),
    Effect.timeoutOrElse({
      duration: timeLimit,
      orElse: () =>
        Effect.succeed({ reason: "the import did not end in time; a plugin's file must not wait for anything" }),
    }),
    Effect.catch((error) =>
      describeImportError(
        error,
        module.folder,
        native()
          .graph.filesOf(url)
          .map(({ path }) => path)
          .filter((file) => existsSync(file)),
      ).pipe(Effect.map((reason) => ({ reason: lackedPackage.has(path) ? reason + RESTART : reason }))),
    ),
  )
  return { source: path, name: "reason" in plugin ? entry.name : plugin.name, plugin } satisfies LoadedEntry
})
