import { existsSync } from "node:fs"
import { registerHooks } from "node:module"
import { builtInDirectories } from "./loader-builtin.ts"

/**
 * The process-wide resolve hook for plugin folders. The loader uses `require` for this file, so Node loads it once and
 * natively, even if a test runner or bundler rewrites `import()` and `import.meta.resolve` elsewhere.
 */

/** File URLs, ending in `/`, of the real folders that hold plugins. */
const folders = new Set<string>()

/** The files resolved inside plugin folders: the candidates when locating a syntax error. */
const resolved = new Set<string>()

const ours = /^(effect|@effect\/[^/]+|viem|blockwatcher)(\/|$)/

/** `.ts` in a checkout, `.js` in the published package. */
const extension = import.meta.url.slice(import.meta.url.lastIndexOf("."))

const isInPluginFolder = (url: string): boolean => {
  for (const folder of folders) if (url.startsWith(folder)) return true
  return false
}

/** Resolves this package's modules relative to this file, which also works in a checkout and without `exports`. */
const resolveOwn = (specifier: string): string => {
  if (specifier === "blockwatcher") return new URL(`../index${extension}`, import.meta.url).href
  if (specifier === "blockwatcher/plugin") return new URL(`./index${extension}`, import.meta.url).href
  const name = /^blockwatcher\/plugins\/([\w-]+)$/.exec(specifier)?.[1]
  for (const directory of name === undefined ? [] : builtInDirectories)
    for (const file of [`${name}/index${extension}`, `${name}${extension}`]) {
      const url = new URL(file, directory)
      if (existsSync(url)) return url.href
    }
  throw new Error(
    `a plugin cannot import "${specifier}": use "blockwatcher/plugin", "blockwatcher" or "blockwatcher/plugins/<name of a built-in plugin>"`,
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

registerHooks({
  resolve: (specifier, context, next) => {
    const parent = context.parentURL
    // Resolving from this file re-enters the hook, and a plugin folder may contain this package.
    const fromPlugin = parent !== undefined && parent !== import.meta.url && isInPluginFolder(parent)
    const name = fromPlugin ? ours.exec(specifier)?.[1] : undefined
    if (name !== undefined) {
      const url = name === "blockwatcher" ? resolveOwn(specifier) : resolveHosted(specifier)
      if (url !== undefined) return { url, shortCircuit: true }
    }
    const result = next(specifier, context)
    if (!isInPluginFolder(result.url)) return result
    resolved.add(result.url)
    // Without a package.json, Node would guess the module type and print a warning.
    return result.url.endsWith(".ts") ? { ...result, format: "module-typescript" } : result
  },
})

/** Makes imports from this folder (a file URL ending in `/`, of its real path) get the runtime's packages. */
export const addPluginFolder = (url: string): void => {
  folders.add(url)
}

/** Files below a folder that plugins imported. */
export const resolvedBelow = (folder: string): ReadonlyArray<string> =>
  [...resolved].filter((url) => url.startsWith(folder))

/** Node's own `import()`. */
export const importNatively = (url: string): Promise<{ readonly default?: unknown }> => import(url)
