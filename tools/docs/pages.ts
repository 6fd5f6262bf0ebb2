/** Fills what stands between `<!-- npm run docs: NAME -->` and `<!-- end -->`. NAME is `commands`, `variables`, `metrics`, a plugin's name, or a table of keys, faults or presets. */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { commandSections } from "./commands.ts"
import { configTables } from "./config-keys.ts"
import { faultTables } from "./faults.ts"
import { metricsTable } from "./metrics.ts"
import { presetSections } from "./presets.ts"
import { PUT_INPUTS, putInputs } from "./put-inputs.ts"
import { resourceTables } from "./resource-keys.ts"
import { variablesTable } from "./variables.ts"

const MARKED = /<!-- npm run docs: (\S+) -->.*?<!-- end -->/gs
const marked = (name: string, body = "\n") => `<!-- npm run docs: ${name} -->${body}<!-- end -->`

const root = join(import.meta.dirname, "../..")
const files = (pattern: string) => globSync(pattern, { cwd: root }).map((file) => join(root, file))

/** The pages and generated types that differ from the definitions, each with the text that it should have. */
export const stalePages = async (): Promise<Map<string, string>> => {
  const modules = await Promise.all(
    files("plugins/{sources,sinks}/*/index.ts").map((file) => import(pathToFileURL(file).href)),
  )
  const parts = new Map([
    ["commands", await commandSections()],
    ["variables", variablesTable()],
    ["metrics", metricsTable(files("{core,plugins,server}/**/*.ts"))],
    ...resourceTables(),
    ...faultTables(),
    ...presetSections(),
    ...configTables(modules.map((module) => module.default)),
  ])
  const unused = new Set(parts.keys())
  const stale = new Map<string, string>()
  for (const page of files("docs/**/*.md")) {
    const old = readFileSync(page, "utf8")
    const text = old.replaceAll(MARKED, (_, name: string) => {
      if (!parts.has(name)) throw new Error(`${page}: there is no built-in plugin or table named ${name}`)
      unused.delete(name)
      return marked(name, `\n\n${parts.get(name)}\n\n`)
    })
    if (text !== old) stale.set(page, text)
  }
  const inputs = join(root, PUT_INPUTS)
  const types = putInputs()
  if (readFileSync(inputs, "utf8") !== types) stale.set(inputs, types)
  const [missing] = unused
  if (missing)
    throw new Error(`Add these lines to the page about ${missing}, and run npm run docs:\n${marked(missing)}`)
  return stale
}
