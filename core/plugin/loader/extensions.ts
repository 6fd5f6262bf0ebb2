import { type FindExtension, unknownExtension } from "../contract/extension.ts"
import { maskMisplaced } from "../secrets/mask.ts"
import type { Registered } from "./register.ts"

/** How the selectors of a source find its extensions. Undefined if there is nothing to find or to explain. */
export const extensionFinder = ({ active, reports }: Registered, source: string): FindExtension | undefined => {
  const all = [...active.values()].flatMap(({ plugin }) => (plugin.kind === "extension" ? [plugin] : []))
  const broken = reports.filter(({ kind }) => kind === "unknown")
  if (all.length === 0 && broken.length === 0) return undefined
  const names = all.filter((plugin) => plugin.extends === source).map(({ name }) => name)
  return (name) => {
    const found = all.find((plugin) => plugin.name === name)
    if (found?.extends === source) return found
    if (found !== undefined) return { reason: `the plugin "${name}" is for ${found.extends}, not for ${source}` }
    const own = broken.find((report) => report.name === name)
    if (own !== undefined) return { reason: `the plugin "${name}" (${own.source}) did not load: ${own.error}` }
    // A file need not have the name of its plugin.
    const suspects = broken.map((report) => `; ${report.source} did not load: ${report.error}`)
    return { reason: unknownExtension(maskMisplaced(name), names).reason + suspects.slice(0, 3).join("") }
  }
}
