/* A seed file replaces the monitor in an `on`. If it lacks the subscriber's sink, a ledger would get no deposit at all. */
import { Effect } from "effect"
import { levelsOf } from "../../model/resource.ts"
import type { Catalog } from "../catalog/catalog.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { routingAfter } from "../consequences/lost-sinks.ts"
import type { Refused } from "../error.ts"
import { idOf, refuseSeeds } from "./check.ts"
import type { Seed } from "./read.ts"

/**
 * Refuses the seeds of monitors that would not reach this program's actions, or its function sinks with a typed monitor.
 *
 * @param seeds all of them, because an unchanged file may be older than the subscriber
 * @param set the definitions that the changed ones will store
 */
export const requireSubscribedSinks = (
  catalog: Catalog,
  seeds: ReadonlyArray<Seed>,
  set: CheckedSet,
  deletedRoutes: ReadonlySet<string> = new Set(),
): Effect.Effect<void, Refused> => {
  const subscribed = seeds.filter((seed) => seed.kind === "monitor" && catalog.subscribers.has(idOf(seed)))
  if (subscribed.length === 0) return Effect.void
  const { routes } = routingAfter(catalog, set, deletedRoutes)
  const changed = new Map(set.monitors.map((entry) => [entry.stored.definition.id, entry]))
  const problems = subscribed.flatMap((seed) => {
    const id = idOf(seed)
    const monitor = (changed.get(id) ?? catalog.monitors.get(id))?.stored.definition
    if (monitor === undefined) return []
    // A sink that the file lists and the monitor lacks was removed through the API, which is no mistake of the file.
    const listed = seed.input["sinks"]
    const sinks = new Set([
      ...(Array.isArray(listed) ? listed : []),
      ...levelsOf(monitor).flatMap((level) => routes.of(level)),
    ])
    const cutOff = catalog.subscribers
      .get(id)!
      .filter(({ action, definition, sink }) => (action !== undefined || definition !== undefined) && !sinks.has(sink))
    return seed.locate(
      cutOff.map(({ name, sink }) => ({
        path: "sinks",
        message: `${name} subscribes to this monitor, and would get none of its matches; add "${sink}", or give the monitor another id`,
      })),
    )
  })
  return problems.length === 0 ? Effect.void : Effect.fail(refuseSeeds(problems))
}
