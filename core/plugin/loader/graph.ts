import { createRequire, registerHooks } from "node:module"
import { fileURLToPath } from "node:url"
import { stampOf } from "./stamp.ts"

/*
 * Which files each plugin imported. Node never unloads an ES module, so a changed plugin is imported under a new URL:
 * with a version as its query, which its own imports inherit. CommonJS modules are cached by path and have no version.
 */

const VERSION = /\?version=\d+$/

const imports = new Map<string, Set<string>>()
/** The stamp that each module's file had just before it was read. */
const stamps = new Map<string, string>()
/** The specifiers that each CommonJS module required. */
const required = new Map<string, Set<string>>()
let versions = 0

/** A query to append to module URLs. Plugins that are imported with the same one share their common modules. */
export const newVersion = (): string => `?version=${++versions}`

export const versionOf = (url: string): string => VERSION.exec(url)?.[0] ?? ""

export const recordModule = (url: string): void => {
  if (!stamps.has(url)) stamps.set(url, stampOf(fileURLToPath(url)))
}

export const recordImport = (parent: string, url: string): void => {
  recordModule(url)
  imports.getOrInsertComputed(parent, () => new Set()).add(url)
}

export const recordRequire = (parent: string, specifier: string): void => {
  required.getOrInsertComputed(parent, () => new Set()).add(specifier)
}

const reachableFrom = (entry: string): ReadonlySet<string> => {
  const urls = new Set([entry])
  for (const url of urls) {
    urls.add(url.replace(VERSION, ""))
    for (const child of imports.get(url) ?? []) urls.add(child)
  }
  return urls
}

/** The files of a module and of all that it has imported so far. */
export const filesOf = (entry: string): ReadonlyArray<{ readonly path: string; readonly stamp: string }> =>
  [...reachableFrom(entry)].flatMap((url) => {
    const stamp = stamps.get(url)
    return stamp === undefined ? [] : [{ path: fileURLToPath(url), stamp }]
  })

/** Removes the CommonJS modules that are reachable from `entry` from Node's cache, so that Node reads them again. */
export const forgetRequired = (entry: string): void => {
  const { cache } = createRequire(import.meta.url)
  const urls = [...reachableFrom(entry)].filter((url) => versionOf(url) === "")
  for (const url of urls) {
    delete cache[fileURLToPath(url)]
    if (stamps.delete(url)) recordModule(url)
  }
  for (const url of urls) for (const specifier of required.get(url) ?? []) forgetResolution(url, specifier)
}

/**
 * Makes Node forget how a module's `require` of a specifier resolved. With that entry left in its cache, Node takes a
 * re-exported module for a circular import and returns empty exports. Only a `require` removes the entry, so this
 * starts one and cancels it.
 */
const forgetResolution = (parent: string, specifier: string): void => {
  const cancel = registerHooks({
    resolve: () => {
      throw new Error("cancelled")
    },
  })
  try {
    createRequire(parent)(specifier)
  } catch {
    // Cancelled, as intended.
  }
  cancel.deregister()
}
