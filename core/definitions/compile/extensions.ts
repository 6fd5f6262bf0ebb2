/* Which extensions monitors use. */
import { Effect, Result } from "effect"
import type { Problem } from "../../model/problem.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { ExtendedSource } from "../../plugin/config/decode-selector.ts"
import { type FindExtension, unknownExtension } from "../../plugin/contract/extension.ts"
import { resolveSecrets } from "../../plugin/guard/extension.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { type Secrets, SkipsSecrets } from "../../plugin/secrets.ts"
import type { MonitorEntry } from "../catalog/monitor-table.ts"
import { readSelector } from "./monitor.ts"

/** The names of the extensions that a source looks up for a selector, also for one that it refuses. */
export const extensionsAskedFor = (
  plugin: ExtendedSource,
  selector: MonitorDefinition["selector"],
): ReadonlyArray<string> => {
  const names = new Set<string>()
  const findExtension: FindExtension = (name) => {
    names.add(name)
    return plugin.findExtension?.(name) ?? unknownExtension(name, [])
  }
  readSelector(Object.setPrototypeOf({ findExtension }, plugin), selector)
  return [...names]
}

export const extensionsOfMonitor = ({ active, suspended }: MonitorEntry): ReadonlyArray<string> =>
  Result.getOrUndefined(active)?.extensions?.map(({ name }) => name) ?? suspended?.extensions ?? []

/** The secrets that the extensions of a monitor lack in this process. */
export const missingSecrets = Effect.fnUntraced(function* (
  plugins: Plugins["Service"],
  { active }: MonitorEntry,
): Effect.fn.Return<ReadonlyArray<Problem>, never, Secrets> {
  if (yield* SkipsSecrets) return []
  const problems: Array<Problem> = []
  for (const { name, path } of Result.getOrUndefined(active)?.extensions ?? []) {
    const extension = plugins.extension(name)
    const resolved = extension && (yield* Effect.result(resolveSecrets(extension)))
    if (resolved?._tag === "Failure")
      problems.push({ path: `selector.${path}`, message: `the plugin "${name}" lacks its ${resolved.failure.reason}` })
  }
  return problems
})
