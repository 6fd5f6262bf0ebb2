/*
 * The progress that is matched but not yet committed. A batch is added before it is matched, and each commit takes the part
 * that it covers. A batch without matches may stay here for `QUIET_MS`, so that a network that catches up writes less often.
 */
import type { Cursor } from "../../model/cursor.ts"
import { checked } from "../../plugin/guard/shape.ts"
import { maybeIdentifier } from "../../plugin/guard/source-shapes.ts"
import type { SourceBatch } from "../../plugin/contract/source.ts"
import { type Effective, isAmong, type Progress, splitAt } from "./progress.ts"

/** How long batches without matches may wait to be written together with later ones. */
const QUIET_MS = 250

/** The number of anchors and records from which they are written without waiting. */
const QUIET_ROWS = 512

export class PendingProgress {
  #progress: Progress | null = null
  #since = 0
  #position: Cursor | null = null

  /** The end of the last batch that was added, committed or not; null before the first. */
  get position(): Cursor | null {
    return this.#position
  }

  /** The time, in ms, at which the pending progress must be committed; null if nothing is pending. */
  get dueAt(): number | null {
    return this.#progress === null ? null : this.#since + QUIET_MS
  }

  get isLarge(): boolean {
    if (this.#progress === null) return false
    const { anchors, records, forget } = this.#progress
    return anchors.length + records.length + forget.length >= QUIET_ROWS
  }

  /** The monitors that take effect with the next commit. */
  get effective(): Effective {
    return this.#progress?.effective ?? []
  }

  /**
   * Adds the progress of a batch.
   * @param effective the monitors that take effect with this batch
   */
  add({ upTo, resume, records = [], forget = [] }: SourceBatch, effective: Effective, now: number): void {
    if (this.#progress === null) this.#since = now
    const before = this.#progress ?? { anchors: [], records: [], forget: [], effective: [] }
    this.#progress = {
      upTo,
      anchors: [...before.anchors, ...resume],
      records: [...before.records.filter((record) => !isAmong(forget, record)), ...records],
      forget: [...before.forget, ...forget],
      effective: [...before.effective, ...effective],
    }
    this.#position = upTo
  }

  /** Removes what is pending up to a cursor of the last batch, and returns it with an anchor there for a restart to verify. */
  takeUpTo(batch: SourceBatch, upTo: Cursor, anchors: Progress["anchors"] = []): Progress {
    const [part, rest] = splitAt(this.#progress!, upTo)
    this.#progress = rest
    const hash = checked("the result of hashOf", maybeIdentifier, batch.hashOf?.(upTo.primary))
    const last = hash == null ? [] : [{ primary: upTo.primary, hash }]
    return { ...part, anchors: [...part.anchors, ...anchors, ...last] }
  }

  /** Removes and returns all that is pending. */
  take(): Progress | null {
    const progress = this.#progress
    this.#progress = null
    return progress
  }
}
