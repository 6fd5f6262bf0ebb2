import type { Effect } from "effect"
import type { Cursor } from "../../../model/cursor.ts"
import type { NetworkFault } from "../../ownership/owned-network.ts"
import type { Anchor, SourceBatch } from "../../../plugin/contract/source.ts"
import type { StaleBatch } from "../stale-batch.ts"
import type { BlockTimes } from "./block-times.ts"
import type { ClockStart } from "./clock-start.ts"
import type { Changes, Fold, OpenSeries } from "../../../rules/gates/fold.ts"

/** A batch on its way through the `edge` and `absence` gates, with all that folding and committing it needs. */
export interface Pass {
  readonly batch: SourceBatch
  /** The end of the previous batch. */
  readonly before: Cursor
  readonly fold: Fold
  readonly blocks: BlockTimes
  /** The open series, by monitor. */
  readonly open: ReadonlyMap<string, OpenSeries>
  readonly repeatOf: (monitor: string) => number | null
  readonly clockStartOf: (monitor: string) => ClockStart
  /** Stores a part of the batch, with `anchors` in addition to the batch's own. */
  readonly commit: (
    upTo: Cursor,
    changes: Changes,
    anchors?: ReadonlyArray<Anchor>,
  ) => Effect.Effect<void, NetworkFault | StaleBatch>
}
