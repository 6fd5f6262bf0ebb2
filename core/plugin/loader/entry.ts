import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs"
import { basename, dirname, extname, join } from "node:path"
import { isDevelopmentFile, isDevelopmentFolderName, mayExportDefault } from "./development-files.ts"

/** A file or folder of a plugin directory that should hold a plugin. */
export interface PluginEntry {
  /** The path as the user sees it, with symbolic links unresolved. */
  readonly path: string
  /** Its name without the extension. */
  readonly name: string
  /** The real path of the module to import, or why there is none. */
  readonly module: { readonly file: string; readonly folder: string } | { readonly reason: string }
}

const modules = new Set([".ts", ".js", ".mjs"])
const otherModules = new Set([".mts", ".cts", ".cjs", ".tsx", ".jsx"])

/**
 * Lists a directory's plugins, sorted by name. Skips names that start with `.` or `_`, `node_modules`, declaration
 * files, files that are not modules, and tests with their tools' files. Throws if the directory cannot be read.
 */
export const listEntries = (directory: string): ReadonlyArray<PluginEntry> =>
  readdirSync(directory)
    .filter((file) => !/^[._]/.test(file) && file !== "node_modules" && !/\.d\.[cm]?ts$/.test(file))
    .toSorted()
    .flatMap((file) => entryOf(join(directory, file)))

const entryOf = (path: string): ReadonlyArray<PluginEntry> => {
  const extension = extname(path)
  try {
    const real = realpathSync(path)
    if (statSync(real).isDirectory()) {
      const module = folderModule(real)
      const isSkipped =
        isDevelopmentFolderName(basename(path)) &&
        (module === NO_ENTRY || ("file" in module && !mayExportDefault(module.file)))
      return isSkipped ? [] : [{ path, name: basename(path), module }]
    }
    if ((modules.has(extension) || otherModules.has(extension)) && isDevelopmentFile(path)) return []
  } catch (error) {
    return [
      { path, name: basename(path, extension), module: { reason: `cannot be read: ${(error as Error).message}` } },
    ]
  }
  const name = basename(path, extension)
  if (modules.has(extension)) {
    const file = realpathSync(path)
    return [{ path, name, module: { file, folder: dirname(file) } }]
  }
  return otherModules.has(extension)
    ? [{ path, name, module: { reason: `a plugin file ends in .ts, .js or .mjs, not in ${extension}` } }]
    : []
}

const indexes = ["index.ts", "index.js", "index.mjs"]

const NO_ENTRY = {
  reason:
    `the folder has no ${indexes.join(", ")} and no package.json with "exports" or "main"; ` +
    "if it is not a plugin, begin its name with '_'",
}

const folderModule = (folder: string): PluginEntry["module"] => {
  const named = packageEntry(folder)
  if (typeof named === "object") return named
  if (named !== undefined) {
    const file = join(folder, named)
    return existsSync(file) && statSync(file).isFile()
      ? { file: realpathSync(file), folder }
      : { reason: `package.json names ${JSON.stringify(named)} as its entry, but there is no such file` }
  }
  const index = indexes.map((file) => join(folder, file)).find((file) => existsSync(file))
  return index === undefined ? NO_ENTRY : { file: realpathSync(index), folder }
}

/** The entry file that a package.json declares, if any. */
const packageEntry = (folder: string): string | undefined | { readonly reason: string } => {
  const file = join(folder, "package.json")
  if (!existsSync(file)) return undefined
  try {
    const json: unknown = JSON.parse(readFileSync(file, "utf8"))
    if (typeof json !== "object" || json === null) return undefined
    const { exports, main } = json as { readonly exports?: unknown; readonly main?: unknown }
    return exportTarget(exports) ?? (typeof main === "string" ? main : undefined)
  } catch (error) {
    return { reason: `package.json is not readable: ${(error as Error).message}` }
  }
}

const conditions = new Set(["node", "import", "module-sync", "default"])

/** The target of `exports` for an `import` of the package itself. */
const exportTarget = (target: unknown): string | undefined => {
  if (typeof target === "string") return target
  if (Array.isArray(target)) return target.map(exportTarget).find((file) => file !== undefined)
  if (typeof target !== "object" || target === null) return undefined
  for (const [key, value] of Object.entries(target))
    if (key === "." || conditions.has(key)) {
      const file = exportTarget(value)
      if (file !== undefined) return file
    }
  return undefined
}
