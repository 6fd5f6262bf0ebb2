import { fileURLToPath } from "node:url"

export const builtInSources = new URL("../../../plugins/sources/", import.meta.url)

/**
 * The folders of the plugins that ship with the package, as file URLs ending in `/`: `.ts` files in a checkout, compiled
 * ones in the published package.
 */
export const builtInDirectories: ReadonlyArray<URL> = [
  builtInSources,
  new URL("../../../plugins/sinks/", import.meta.url),
]

/** Whether the file or folder that a plugin came from ships with the package. */
export const isBuiltInPath = (path: string): boolean =>
  builtInDirectories.some((directory) => path.startsWith(fileURLToPath(directory)))

/**
 * The names of the built-in plugins that never give way to a user's plugin. Users may have given any other name to a
 * plugin of their own before it became that of a built-in one.
 */
export const RESERVED_NAMES: ReadonlyArray<string> = ["evm-rpc", "evm-mempool", "http-json", "webhook", "script", "log"]
