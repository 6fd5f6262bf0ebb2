import { Effect, Result } from "effect"
import type { Conflict } from "../../definitions/error.ts"
import { gapOf } from "../../flow/pipeline/suspended.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Engine } from "../../runtime/engine/engine.ts"
import { lastRead } from "../../runtime/network/rereads/recheck/source.ts"
import type { StorageError } from "../../storage/error.ts"

type Start = (
  network: string,
  range: { from: number; to: number },
  last: number,
) => Effect.Effect<unknown, Conflict | StorageError>

/**
 * Rechecks what monitors missed while they were suspended. A gap is tried at once, and again when the network has passed it,
 * because it may still have grown. What is left then stays the monitor's error.
 */
export const recheckGaps = (engine: Engine["Service"], start: Start): Effect.Effect<never> => {
  /** By compiled monitor: whether the network had passed the gap at the last try. */
  const tried = new WeakMap<object, boolean>()
  const startDue = Effect.gen(function* () {
    const all = engine.catalog.extendedMonitors().flatMap(({ active, stored: { definition } }) => {
      const monitor = Result.getOrUndefined(active)?.compiled
      const gap = monitor && definition.enabled && gapOf(monitor)
      return gap ? [{ ...gap, monitor, network: definition.network }] : []
    })
    for (const [network, gaps] of Map.groupBy(all, (gap) => gap.network)) {
      const running = (yield* engine.supervisor(network)).source()
      if (running?.source.recheck === undefined) continue
      const last = lastRead(running)
      const due = gaps.filter(({ monitor, to }) => tried.get(monitor) !== last > to)
      if (due.length === 0) continue
      const range = { from: Math.min(...due.map(({ from }) => from)), to: Math.max(...due.map(({ to }) => to)) }
      yield* start(network, range, last).pipe(
        Effect.map(() => due.forEach(({ monitor, to }) => tried.set(monitor, last > to))),
        // Another recheck is running.
        Effect.catchTag("Conflict", () => Effect.void),
      )
    }
  })
  return backgroundJob("recheck what suspended monitors missed", startDue, { before: "1 second" })
}
