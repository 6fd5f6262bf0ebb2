import { type Cursor, nextOf } from "../../../model/cursor.ts"
import type { SourceBatch, SourceHead, SourcePoll } from "../../../plugin/contract/source.ts"
import { InferredPolling } from "./inferred-polling.ts"

export interface TimedBlock {
  readonly primary: number
  readonly time: number
}

/** The newest head whose time is known. */
export interface TimedHead extends TimedBlock {
  readonly seenAt: number
  /** The time of the last poll that did not find this head yet, or null for the first head of a run. */
  readonly missedAt: number | null
}

/** How many times of batches are kept. It is more than the number of batches that can be unfinished. */
const KEPT_TIMES = 1024

export const lastWhole = (cursor: Cursor): number => nextOf(cursor) - 1

/** What one run of a source has told about its chain, and what was looked up beside it. Times are in ms. */
export class SourceReports {
  /** The last poll, or null for a source that reports only heads and batches. */
  poll: SourcePoll | null = null
  /** The newest primary of the chain, or -1 until one is known. */
  head = -1
  seen: Pick<TimedHead, "seenAt" | "missedAt"> = { seenAt: 0, missedAt: null }
  timedHead: TimedHead | null = null
  /** When the run last reported a head, and anything at all. */
  reportedAt: number | null = null
  heardAt: number
  /**
   * Whether the run's first report is still due. It never is for a source without `head`, which may have nothing to
   * report until something happens.
   */
  awaitsFirstReport: boolean
  /** When the source's `head` and `blockAt` were last asked beside the run. */
  askedAt = Number.NEGATIVE_INFINITY
  timesAskedAt = Number.NEGATIVE_INFINITY
  /** Whether a head was reported after the last error. */
  isAnswered = true
  /** When the run last showed that it prepares monitors; null once it reads. */
  preparedAt: number | null = null
  /** Whether the chain is a local one. This and `firstUnconfirmed` are looked up only if a fault depends on them. */
  isLocal: boolean | null = null
  firstUnconfirmed: TimedBlock | null = null
  readonly inferredPolling = new InferredPolling()
  readonly #resumed: number
  #emitted: number
  #confirmed: number | null = null
  /** The known times of emitted blocks, in the order of their primaries. */
  readonly #times: Array<TimedBlock> = []

  constructor(resume: Cursor, now: number, hasHead: boolean) {
    this.awaitsFirstReport = hasHead
    this.#emitted = this.#resumed = lastWhole(resume)
    this.heardAt = now
  }

  /** The newest primary that should be read, or -1. */
  get confirmed(): number {
    if (this.poll === null && this.inferredPolling.followsHead) return this.head
    return this.#confirmed ?? this.inferredPolling.confirmed
  }

  get hasUnread(): boolean {
    return this.confirmed > this.#emitted
  }

  onHead({ primary }: Cursor, now: number): void {
    if (this.poll !== null) return
    this.inferredPolling.head(primary, this.#emitted, now)
    this.#onReported(primary, now)
  }

  onPoll(poll: SourcePoll, now: number): void {
    this.poll = poll
    this.#confirmed = poll.confirmed
    this.#onReported(poll.latest, now)
    if (poll.time != null) this.onTime({ primary: poll.latest, time: poll.time })
  }

  #onReported(head: number, now: number): void {
    this.#moveHead(head, now)
    this.heardAt = this.reportedAt = now
    this.isAnswered = true
    this.awaitsFirstReport = false
  }

  #moveHead(head: number, now: number): void {
    if (head !== this.head) this.seen = { seenAt: now, missedAt: head > this.head ? this.reportedAt : null }
    this.head = head
  }

  /**
   * Updates the newest and the confirmed primary from an answer of the source's `head`, which was asked beside the run.
   */
  onAsked({ latest, confirmed }: SourceHead, now: number): void {
    if (!this.hasUnread) {
      // The run may be asleep until its next poll, so it answers only for what it has seen.
      if (this.poll === null) this.#confirmed = confirmed - Math.max(0, latest - this.head)
      return
    }
    this.#moveHead(Math.max(this.head, this.confirmed === this.head ? confirmed : latest), now)
    this.#confirmed = Math.max(this.confirmed, confirmed)
  }

  onBatch({ upTo, times, pending }: SourceBatch, now: number): void {
    this.heardAt = now
    this.awaitsFirstReport = false
    this.inferredPolling.emitted()
    this.#emitted = lastWhole(upTo)
    this.preparedAt = this.#emitted === this.#resumed && (pending?.size ?? 0) > 0 ? now : null
    const last = times?.at(-1)
    if (last?.time != null) this.onTime({ primary: last.primary, time: last.time })
  }

  onTrouble(reason: string | null, now: number): void {
    this.heardAt = now
    this.isAnswered = reason === null
  }

  onTime(block: TimedBlock): void {
    if (block.primary === this.head) this.timedHead = { ...block, ...this.seen }
    if (block.primary > this.#emitted) return
    const before = this.#times.findLastIndex(({ primary }) => primary <= block.primary)
    if (this.#times[before]?.primary !== block.primary) this.#times.splice(before + 1, 0, block)
    // The oldest stays, for a checkpoint that stands still.
    if (this.#times.length > KEPT_TIMES) this.#times.splice(1, KEPT_TIMES / 2)
  }

  /** The time of the last batch that ends at or before a primary. */
  timeUpTo(primary: number): number | undefined {
    return this.#times.findLast((block) => block.primary <= primary)?.time
  }

  /** The chain's time between a primary and the head. A head without a time is dated from the last that had one. */
  msBehind(primary: number): number | null {
    if (this.head !== -1 && primary >= this.head) return 0
    const timed = this.timedHead
    const from = this.timeUpTo(primary)
    if (timed === null || from === undefined) return null
    return Math.max(0, timed.time + this.seen.seenAt - timed.seenAt - from)
  }
}
