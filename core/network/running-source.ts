import type { Effect } from "effect"
import type { Cursor } from "../model/cursor.ts"
import type { Pipeline } from "../pipeline/pipeline.ts"
import type { InterestSet, Resume, Source } from "../plugin/source.ts"
import type { StorageError } from "../storage/error.ts"

/** One run of a network's source, as views and an operator's commands see it. */
export interface RunningSource {
  readonly source: Source<unknown>
  readonly pipeline: Pipeline
  readonly interests: () => InterestSet<unknown>
  /** The hashes and records that are stored now. */
  readonly recorded: Effect.Effect<Pick<Resume, "anchors" | "records">, StorageError>
  /** Drains the pipeline and starts another run; completes when this one has ended. */
  readonly restart: Effect.Effect<void>
  /** Completes when the run has ended. */
  readonly ended: Effect.Effect<void>
  /** A normal wait, such as for confirmations. */
  waitingFor: string | null
  /** The chain may have lost everything after this cursor. */
  offeredRewind: Cursor | null
}
