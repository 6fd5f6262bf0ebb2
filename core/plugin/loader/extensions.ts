import { type FindExtension, unknownExtension } from "../contract/extension.ts"
import { maskMisplaced } from "../secrets/mask.ts"
import type { Registered } from "./register.ts"
import { withLoadErrors } from "./missing.ts"

/** How the selectors of a source find its extensions. Undefined if there is nothing to find or to explain. */
export const extensionFinder = ({ active, reports }: Registered, source: string): FindExtension | undefined => {
  const all = [...active.values()].flatMap(({ plugin }) => (plugin.kind === "extension" ? [plugin] : []))
  if (all.length === 0 && reports.every(({ kind }) => kind !== "unknown")) return undefined
  const names = all.filter((plugin) => plugin.extends === source).map(({ name }) => name)
  return (name) => {
    const found = all.find((plugin) => plugin.name === name)
    if (found?.extends === source) return found
    if (found !== undefined) return { reason: `the plugin "${name}" is for ${found.extends}, not for ${source}` }
    return { reason: withLoadErrors(reports, name, unknownExtension(maskMisplaced(name), names).reason) }
  }
}
