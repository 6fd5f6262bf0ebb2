import { Context, Effect, Layer } from "effect"
import type { NotFound, Refused } from "../definitions/error.ts"
import {
  type CountRange,
  type MatchCount,
  type MatchCountsRequest,
  stepsOf,
  totalsOf,
  withTimes,
} from "../history/feed/match-counts.ts"
import type { StorageError } from "../storage/error.ts"
import { IDLE_MONITOR, type MonitorActivity } from "../storage/operations/monitor-activity.ts"
import { IDLE_SINK, type SinkActivity } from "../storage/operations/sink-activity.ts"
import { Storage } from "../storage/storage.ts"

export type { CountRange, MatchCount, MatchCountsRequest, MonitorActivity, SinkActivity }

/**
 * What sinks and monitors have been doing. It reads only the database, so every server of a cluster answers for all. Lists
 * of results are in the order of their ids, and an unknown id has done nothing.
 */
export class Activity extends Context.Service<
  Activity,
  {
    readonly sinks: (ids: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<SinkActivity>, StorageError>
    readonly monitors: (ids: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<MonitorActivity>, StorageError>
    /** Every step of a range, oldest first: for one monitor, one network or all. */
    readonly matchCounts: (
      request: MatchCountsRequest,
    ) => Effect.Effect<ReadonlyArray<MatchCount>, Refused | NotFound | StorageError>
    /** The counts of each of several monitors, in one read. */
    readonly matchCountsOf: (
      monitors: ReadonlyArray<string>,
      range: CountRange,
    ) => Effect.Effect<ReadonlyArray<ReadonlyArray<MatchCount>>, Refused | StorageError>
  }
>()("blockwatcher/Activity") {
  static readonly layer: Layer.Layer<Activity, never, Storage> = Layer.effect(
    Activity,
    Effect.map(Storage, (storage) => ({
      sinks: (ids) => Effect.map(storage.sinkActivity(), (found) => ids.map((id) => found.get(id) ?? IDLE_SINK)),
      monitors: (ids) =>
        Effect.map(storage.monitorActivity(ids), (found) => ids.map((id) => found.get(id) ?? IDLE_MONITOR)),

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
}
