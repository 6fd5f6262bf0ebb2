import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { SinkRegistry } from "../../definitions/sinks/sink-registry.ts"
import type { Condition } from "../../model/condition.ts"
import { problemsText } from "../../model/problem.ts"

/** Whether a network's source may run. `Broken` shows as FAILED, and `Idle` and `Waiting` as STARTING. */
export type Readiness =
  /** `without` describes the suspended monitors and FAILED sinks that the network does not wait for. */
  | { readonly _tag: "Ready"; readonly without: ReadonlyArray<string> }
  | { readonly _tag: "Idle" }
  | { readonly _tag: "Waiting"; readonly condition: Condition }
  | { readonly _tag: "Broken"; readonly reason: string }

/**
 * Decides whether a network's source may run. It needs an enabled monitor, and all enabled monitors must compile, or
 * their events would be missed. It also waits for a FAILED sink, unless that sink is paused (its deliveries become dead
 * letters) or has a durable buffer. It waits for suspended monitors only if it has no others.
 */
export const readinessOf = (catalog: Catalog, sinks: SinkRegistry, network: string): Readiness => {
  const totals = catalog.totals.get(network)
  if (!totals?.enabled) return { _tag: "Idle" }
  const broken = [...totals.broken].flatMap(({ stored, active }) =>
    active._tag === "Failure" ? [`monitor ${stored.definition.id}: ${problemsText(active.failure)}`] : [],
  )
  const waits = broken.length === totals.enabled || totals.broken.values().some(({ suspended }) => !suspended)
  if (waits) return { _tag: "Broken", reason: broken.join("; ") }
  const without = [...broken]
  for (const sink of totals.sinksOfEnabled.keys()) {
    const { error, paused, isDurable } = sinks.handle(sink)
    if (error === null) continue
    if (paused === null && !isDurable) {
      const detail = `${error}; pause the sink to let the network continue; the sink's deliveries then become dead letters`
      return { _tag: "Waiting", condition: { code: "network_held", sink, detail } }
    }
    const what = isDurable ? "wait in its durable buffer" : "become dead letters"
    without.push(`sink ${sink} is FAILED (${error}): its deliveries ${what}`)
  }
  return { _tag: "Ready", without }
}
