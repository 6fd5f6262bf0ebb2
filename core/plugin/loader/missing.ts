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

/** Says why there is no source or sink plugin of this name. */
export const whyMissing = (reports: ReadonlyArray<PluginReport>, kind: "source" | "sink", name: string): string => {
  const loaded = new Set(reports.filter((report) => report.kind === kind).map((report) => report.name))
  const others = loaded.size === 0 ? "" : `; there are: ${[...loaded].join(", ")}`
  return withLoadErrors(reports, name, `no ${kind} plugin is named "${maskMisplaced(name)}"${others}`)
}
