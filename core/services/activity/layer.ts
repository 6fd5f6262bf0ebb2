import { Clock, Effect, Layer } from "effect"
import { stepsOf, totalsOf, withTimes } from "../../history/feed/match-counts.ts"
import { IDLE_MONITOR } from "../../storage/operations/monitor-activity.ts"
import { IDLE_SINK } from "../../storage/operations/sink-activity.ts"
import { Storage } from "../../storage/storage.ts"
import { Activity } from "../activity.ts"

export const layerActivity = Layer.effect(
  Activity,
  Effect.map(Storage, (storage) => ({
    sinks: (ids) => Effect.map(storage.sinkActivity(), (found) => ids.map((id) => found.get(id) ?? IDLE_SINK)),
    monitors: (ids) =>
      Effect.map(storage.monitorActivity(ids), (found) => ids.map((id) => found.get(id) ?? IDLE_MONITOR)),
    unconfirmed: (networks) =>
      Effect.map(
        Effect.forEach(networks, (id) => storage.countUnconfirmed(id)),
        (all) => all.flat(),
      ),
    scans: Effect.map(Effect.flatMap(Clock.currentTimeMillis, storage.openStreams), (streams) =>
      streams.flatMap(({ network, monitors, scanned: block, scansTo: to }) =>
        block === null || to === null ? [] : { network, monitors, block, to },
      ),
    ),

    matchCounts: Effect.fnUntraced(function* (request) {
      return yield* totalsOf(storage, request, yield* stepsOf(request))
    }),

    matchCountsOf: Effect.fnUntraced(function* (monitors, range) {
      const steps = yield* stepsOf(range, monitors.length)
      const found = yield* storage.monitorCounts(null, monitors, steps)
      return monitors.map((id) => withTimes(steps, found.get(id)))
    }),
  })),
)
