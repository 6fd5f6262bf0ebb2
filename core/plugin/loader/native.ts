import { existsSync, readFileSync } from "node:fs"
import { findPackageJSON, registerHooks, type ResolveHookSync } from "node:module"
import { pathToFileURL } from "node:url"
import { builtInDirectories } from "./builtin.ts"
import { recordImport, recordRequire, versionOf } from "./graph.ts"

export * as graph from "./graph.ts"

/**
 * The process-wide resolve hook for plugin folders. The loader uses `require` for this file, so Node loads it once and
 * natively, even if a test runner or bundler rewrites `import()` and `import.meta.resolve` elsewhere.
 */

/** File URLs, ending in `/`, of the real folders that hold plugins. */
const folders = new Set<string>()

const ours = /^(effect|@effect\/[^/]+|viem|blockwatcher)(\/|$)/

/** The file extension of this package's modules: `.ts` in a checkout, `.js` in the published package. */
const extension = import.meta.url.slice(import.meta.url.lastIndexOf("."))

const isInPluginFolder = (url: string): boolean => {
  for (const folder of folders) if (url.startsWith(folder)) return true
  return false
}

/** Resolves this package's modules relative to this file, which also works in a checkout and without `exports`. */
const resolveOwn = (specifier: string): string => {
  if (specifier === "blockwatcher") return new URL(`../../index${extension}`, import.meta.url).href
  if (specifier === "blockwatcher/plugin") return new URL(`../index${extension}`, import.meta.url).href
  const kit = /^blockwatcher\/plugin\/(blocks|destination|events|json-rpc)$/.exec(specifier)?.[1]
  if (kit !== undefined) return new URL(`../../../plugins/shared/${kit}/api${extension}`, import.meta.url).href
  const name = /^blockwatcher\/plugins\/([\w-]+)$/.exec(specifier)?.[1]
  for (const directory of name === undefined ? [] : builtInDirectories)
    for (const file of [`${name}/index${extension}`, `${name}${extension}`]) {
      const url = new URL(file, directory)
      if (existsSync(url)) return url.href
    }
  throw new Error(
    `a plugin cannot import "${specifier}": use "blockwatcher/plugin", "blockwatcher/plugin/<blocks, destination, events or json-rpc>", "blockwatcher" or "blockwatcher/plugins/<name of a built-in plugin>"`,
  )
}

/** The host's copy of a package. If undefined, the plugin's own copy is used. */
const resolveHosted = (specifier: string): string | undefined => {
  try {
    return import.meta.resolve(specifier)
  } catch {
    return undefined
  }
}

/** Resolves a package to the installed copy, or to the host's if none is installed. */
const resolveOwnOrHosted: ResolveHookSync = (specifier, context, next) => {
  try {
    return next(specifier, context)
  } catch (error) {
    const url = resolveHosted(specifier)
    if (url === undefined) throw error
    return { url, shortCircuit: true }
  }
}

const runtimeFolders = [new URL("../../", import.meta.url), ...builtInDirectories].map(({ href }) => href)

/** Whether a file is in a plugin folder, but not in a package that is installed there. */
const isPluginFile = (url: string): boolean =>
  folders.values().some((folder) => url.startsWith(folder) && !url.includes("node_modules/", folder.length))

const namesBlockwatcher = (file: URL): boolean =>
  existsSync(file) && /["']blockwatcher["'/]/.test(readFileSync(file, "utf8"))

/** The folders of the installed packages that are known to be plugins. */
const installedPlugins = new Set<string>()

/**
 * Whether a module belongs to an installed library, which may need another version of Effect or viem than ours. A
 * package is a plugin instead if its package.json names blockwatcher, or once one of its modules has imported that.
 */
const isOfLibrary = (url: string): boolean => {
  const root = isPluginFile(url) ? undefined : /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+\//.exec(url)?.[0]
  if (root === undefined || installedPlugins.has(root)) return false
  if (![new URL("package.json", root), new URL(url)].some(namesBlockwatcher)) return true
  installedPlugins.add(root)
  return false
}

/** Gives a plugin's package the runtime's modules although it lies outside the plugin folders, as one does that is linked. */
const adoptIfPlugin = (url: string): void => {
  const manifest = url.startsWith("file:") ? findPackageJSON(url) : undefined
  if (manifest === undefined) return
  const file = pathToFileURL(manifest)
  if ([file, new URL(url)].some(namesBlockwatcher)) folders.add(new URL(".", file).href)
}

/** Whether an import is reloaded with its plugin. Installed packages and the runtime are loaded only once. */
const isOwnFile = (specifier: string, url: string): boolean =>
  /^([.#/]|file:)/.test(specifier) && !runtimeFolders.some((folder) => url.startsWith(folder)) && isPluginFile(url)

const resolve: ResolveHookSync = (specifier, context, next) => {
  const parent = context.parentURL
  // Resolving from this file re-enters the hook, and a plugin folder may contain this package.
  const fromPlugin = parent !== undefined && parent !== import.meta.url && isInPluginFolder(parent)
  const name = fromPlugin ? ours.exec(specifier)?.[1] : undefined
  if (fromPlugin && name !== undefined) {
    if (isOfLibrary(parent)) return resolveOwnOrHosted(specifier, context, next)
    const url = name === "blockwatcher" ? resolveOwn(specifier) : resolveHosted(specifier)
    if (url !== undefined) return { url, shortCircuit: true }
  }
  const track = (url: string): string => {
    if (!fromPlugin || !isOwnFile(specifier, url)) return url
    const isRequired = [...context.conditions].includes("require")
    if (isRequired) recordRequire(parent, specifier)
    const versioned = isRequired || url.includes("?") ? url : url + versionOf(parent)
    recordImport(parent, versioned)
    return versioned
  }
  // Before resolving, so that a file that is still missing is tracked too.
  if (fromPlugin && specifier.startsWith(".")) track(new URL(specifier, parent).href)
  const result =
    fromPlugin && specifier === "pg" ? resolveOwnOrHosted(specifier, context, next) : next(specifier, context)
  if (fromPlugin && /^[@\w][^:]*$/.test(specifier) && !isInPluginFolder(result.url)) adoptIfPlugin(result.url)
  if (!isInPluginFolder(result.url)) return result
  // Without a package.json, Node would guess the module type and print a warning.
  const format = /\.ts(\?|$)/.test(result.url) ? { format: "module-typescript" } : {}
  return { ...result, ...format, url: track(result.url) }
}

/** Makes imports from this folder (a file URL ending in `/`, of its real path) get the runtime's packages. */
export const addPluginFolder = (url: string): void => {
  // A program without plugin folders keeps its imports as they are. Jest refuses hooks.
  if (folders.size === 0) registerHooks({ resolve })
  folders.add(url)
}

/** Node's own `import()`. */
export const importNatively = (url: string): Promise<{ readonly default?: unknown }> => import(url)
