import { Effect, Result } from "effect"
import type { Catalog, MonitorEntry } from "./catalog.ts"
import type { CheckedSet } from "./check-definitions.ts"
import { warnOfDigests } from "./digest-warnings.ts"
import type { SinkRegistry } from "./sink-registry.ts"

const sinkWarnings = (sinks: SinkRegistry, id: string): ReadonlyArray<string> => {
  const { problems = [], warnings = [] } = sinks.handle(id).runtime?.sink ?? {}
  return [...problems.map(({ path, message }) => `${path}: ${message}`), ...warnings].map(
    (text) => `sink ${id}: ${text}`,
  )
}

const monitorWarnings = ({ active }: MonitorEntry): ReadonlyArray<string> => {
  if (Result.isFailure(active)) return []
  const { id, predicate, gate, tolerated = [] } = active.success.compiled
  return [
    ...tolerated.map(({ path, message }) => `monitor ${id}: ${path}: ${message}`),
    ...(predicate?.warnings ?? []).map((text) => `monitor ${id}: predicate: ${text}`),
    ...(gate?.warnings ?? []).map((text) => `monitor ${id}: ${text}`),
  ]
}

/** Logs the probable mistakes in a set of definitions that was just saved, or else in all definitions. */
export const logWarnings = Effect.fnUntraced(function* (
  catalog: Catalog,
  sinks: SinkRegistry,
  set: Pick<CheckedSet, "sinks" | "monitors"> = { sinks: sinks.all(), monitors: [...catalog.monitors.values()] },
) {
  const ids = set.sinks.map(({ definition }) => definition.id)
  const warnings = [...ids.flatMap((id) => sinkWarnings(sinks, id)), ...set.monitors.flatMap(monitorWarnings)]
  for (const warning of warnings) yield* Effect.logWarning(warning)
  const concerned = new Set([...ids, ...set.monitors.flatMap(({ stored }) => stored.definition.sinks)])
  yield* warnOfDigests(catalog, sinks, (sink) => concerned.has(sink))
})
