import { Context, Effect, Layer } from "effect"
import type { NotFound, Refused } from "../definitions/error.ts"
import type { CountRange, MatchCount, MatchCountsRequest } from "../history/feed/match-counts.ts"
import type { StorageError } from "../storage/error.ts"
import type { MonitorActivity } from "../storage/operations/monitor-activity.ts"
import type { SinkActivity } from "../storage/operations/sink-activity.ts"
import type { UnconfirmedMatches } from "../storage/operations/unconfirmed.ts"
import type { Storage } from "../storage/storage.ts"

export type { CountRange, MatchCount, MatchCountsRequest, MonitorActivity, SinkActivity, UnconfirmedMatches }

/** How far a Stream has come in reading a network's history from the node. */
export interface StreamScan {
  readonly network: string
  /** The ids of the Stream's first few monitors, for people. */
  readonly monitors: string
  /** The last block that it has read, and the one that it reads up to. */
  readonly block: number
  readonly to: number
}

/**
 * What sinks and monitors have been doing. It reads only the database, so every server of a cluster answers for all. Lists
 * of results are in the order of their ids, and an unknown id has done nothing.
 */
export class Activity extends Context.Service<
  Activity,
  {
    readonly sinks: (ids: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<SinkActivity>, StorageError>
    readonly monitors: (ids: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<MonitorActivity>, StorageError>
    /** Counts the matches of these networks that wait for confirmations, for each sink and action that has any. */
    readonly unconfirmed: (
      networks: ReadonlyArray<string>,
    ) => Effect.Effect<ReadonlyArray<UnconfirmedMatches>, StorageError>
    /** The Streams of all processes that are reading history from a node, with one entry for each network. */
    readonly scans: Effect.Effect<ReadonlyArray<StreamScan>, StorageError>
    /** Counts the matches in every step of a range, oldest first: for one monitor, one network or all. */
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
  static readonly layer: Layer.Layer<Activity, never, Storage> = Layer.unwrap(
    Effect.promise(async () => (await import("./activity/layer.ts")).layerActivity),
  )
}
