import { Effect } from "effect"
import type { Catalog } from "./catalog.ts"
import type { SinkRegistry } from "./sink-registry.ts"

/** Warns about sinks that will get digests, from `aggregate` or a threshold gate, but cannot send them correctly. */
export const warnOfDigests = (
  catalog: Catalog,
  sinks: SinkRegistry,
  /** Selects the sinks to check. */
  isConcerned: (sink: string) => boolean,
): Effect.Effect<void> =>
  Effect.forEach(
    sinks.all().filter(({ definition }) => isConcerned(definition.id)),
    ({ definition: { id, aggregate } }) => {
      const problem = sinks.handle(id).runtime?.sink.noDigests
      if (problem === undefined) return Effect.void
      const gated = [...catalog.monitors.values()]
        .map(({ stored }) => stored.definition)
        .filter(({ gate, enabled, sinks: targets }) => gate?.type === "threshold" && enabled && targets.includes(id))
      const causes = [
        ...(aggregate === null ? [] : ["it aggregates"]),
        ...gated.map((monitor) => `monitor ${monitor.id} has a gate`),
      ]
      if (causes.length === 0) return Effect.void
      return Effect.logWarning(`sink ${id} will get digests (${causes.join(", ")}), but its ${problem}`)
    },
    { discard: true },
  )
