import { FUNCTION_SINK_PREFIX } from "../../model/resource.ts"
import { KEEP_LISTED } from "../secrets.ts"
import { maskMisplaced } from "../secrets/mask.ts"
import type { PluginReport } from "./register.ts"

/**
 * Explains a missing plugin by the files that did not load. If none has its name, the first few follow `unknown`, because
 * a file need not have the name of its plugin.
 */
export const withLoadErrors = (reports: ReadonlyArray<PluginReport>, name: string, unknown: string): string => {
  const broken = reports.filter(({ kind }) => kind === "unknown")
  const own = broken.find((report) => report.name === name)
  if (own !== undefined) return `the plugin "${name}" (${own.source}) did not load: ${own.error}`
  return [unknown, ...broken.slice(0, 3).map(({ source, error }) => `${source} did not load: ${error}`)].join("; ")
}

const HOW_TO_ADD_TO_COMMAND =
  "For a plugin of your own, put its file in the plugins directory (BLOCKWATCHER_PLUGINS_DIR)"

const HOW_TO_RUN_FUNCTION_SINK =
  "It is a function sink, so only a program that lists it in `resources.sinks` can run it"

const howToAddToProgram = (kind: "source" | "sink"): string => {
  const define = kind === "source" ? "defineNetwork" : "defineSink"
  const keepListed = KEEP_LISTED[kind === "source" ? "network" : "sink"]
  return (
    `Import the plugin and list it in the option \`plugins\`, even if it is built in. A definition from ${define} ` +
    "in `resources` brings its plugin along, unless you replace its config, as in `{ ...definition, config }`, or it comes from a " +
    `second copy of blockwatcher. Keep that definition ${keepListed}`
  )
}

const adviceFor = (kind: "source" | "sink", name: string, isEmbedded: boolean): string => {
  if (kind === "sink" && name.startsWith(FUNCTION_SINK_PREFIX)) return HOW_TO_RUN_FUNCTION_SINK
  return isEmbedded ? howToAddToProgram(kind) : HOW_TO_ADD_TO_COMMAND
}

/** What a runtime knows about its plugins. */
interface LoadedPlugins {
  readonly reports: ReadonlyArray<PluginReport>
  readonly isEmbedded: boolean
}

/** Says why there is no source or sink plugin of this name, and how to add it. */
export const whyMissing = ({ reports, isEmbedded }: LoadedPlugins, kind: "source" | "sink", name: string): string => {
  const loaded = new Set(reports.filter((report) => report.kind === kind).map((report) => report.name))
  const others = loaded.size === 0 ? "" : `; there are: ${[...loaded].join(", ")}`
  const unknown = `no ${kind} plugin is named "${maskMisplaced(name)}"${others}`
  return withLoadErrors(reports, name, `${unknown}. ${adviceFor(kind, name, isEmbedded)}`)
}
