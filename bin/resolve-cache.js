/*
 * Node resolves each import anew: it checks the file, follows links and parses the package's `exports`. A server has
 * over 10,000 imports, and that would take a third of its start. Their answers depend only on the folder, so this hook asks once.
 */
import { registerHooks } from "node:module"

/** Our code and the packages installed with it. A user's plugins are left to Node: their files change, or are links. */
const INSTALLED = [
  ...["core", "plugins", "server", "dist"].map((name) => new URL(`../${name}/`, import.meta.url).href),
  import.meta.resolve("effect").replace(/(?<=\/node_modules\/).*/, ""),
]

const folderOf = (url) => url.slice(0, url.lastIndexOf("/") + 1)

/** The format of the files with one extension in one folder. */
const formats = new Map()

const resolveFile = (specifier, context, next) => {
  const url = new URL(specifier, context.parentURL).href
  const key = folderOf(url) + url.slice(-3)
  if (formats.has(key)) return { url, format: formats.get(key), shortCircuit: true }
  const found = next(specifier, context)
  // Otherwise a link or another hook redirects these files, or their content decides the format.
  if (found.url === url && found.format) formats.set(key, found.format)
  return found
}

/** What a package's name means in one folder. */
const packages = new Map()

const resolvePackage = (specifier, context, next) => {
  const key = `${folderOf(context.parentURL)} ${specifier}`
  if (!packages.has(key)) packages.set(key, next(specifier, context))
  const { url, format } = packages.get(key)
  return { url, format, shortCircuit: true }
}

registerHooks({
  resolve: (specifier, context, next) => {
    // `require` has caches of its own.
    const isImport = [...context.conditions].includes("import")
    if (!isImport || !INSTALLED.some((folder) => context.parentURL?.startsWith(folder))) return next(specifier, context)
    if (/^\.\.?\/.*\.[jt]s$/.test(specifier)) return resolveFile(specifier, context, next)
    return /^[@\w][^:]*$/.test(specifier) ? resolvePackage(specifier, context, next) : next(specifier, context)
  },
})
