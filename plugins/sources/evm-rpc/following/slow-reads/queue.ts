import { Effect, Latch } from "effect"
import type { Interest } from "../../../../../core/plugin/index.ts"
import type { Selector } from "../../selectors/selector.ts"
import type { Deferral } from "../../stored.ts"
import { type Backlog, sizeOf } from "./backlog.ts"
import { NO_LAG, OverdueBlock, WaitingTimes } from "./lag.ts"

/** Of the deferrals that wait to be started, this many are read ahead. Nodes have dropped the state of older ones. */
const READ_AHEAD = 256

/** A deferral that has been started. */
export interface Entry extends Deferral {
  /** Opens when it is emitted or dropped. */
  readonly done: Latch.Latch
}

/** The deferrals of one monitor. */
export class DeferralQueue {
  /** The started deferrals, in the order in which they are emitted. The backlog follows them. */
  readonly entries: Array<Entry> = []
  readonly backlog: Backlog
  /** The last block that was emitted before the queue began. Older deferrals are the past of a new monitor, and no lag. */
  readonly pastUpTo: number
  /** Whether the queue began with such older deferrals. */
  hasPast = false
  /** The last entry that was started. */
  last: Entry | undefined
  /** The monitor's interest as the follower last saw it. */
  interest: Interest<Selector> | undefined
  shown = NO_LAG
  readonly overdue = new OverdueBlock()
  readonly times = new WaitingTimes()
  /** Wakes the reads of this queue when the monitor is edited. */
  readonly edited = Latch.makeUnsafe(false)
  /** The deferrals of the backlog that are being read ahead, oldest first, each with a latch that ends its read. */
  readonly #ahead = new Map<Deferral, Latch.Latch>()

  constructor(backlog: Backlog, pastUpTo: number) {
    this.pastUpTo = pastUpTo
    this.backlog = backlog
  }

  get first(): Deferral | undefined {
    return this.entries[0] ?? this.backlog.items[0]
  }

  /** The number of events and samples. */
  get size(): number {
    return sizeOf(this.entries) + sizeOf(this.backlog.items)
  }

  /** Starts the oldest of the backlog. */
  start(): Entry {
    const deferral = this.backlog.shift()
    this.#ahead.get(deferral)?.openUnsafe()
    this.last = { ...deferral, done: Latch.makeUnsafe(false) }
    this.entries.push(this.last)
    return this.last
  }

  /** Makes reads for the newest of these deferrals that are in the backlog. Each ends when its deferral is started. */
  readAhead(added: ReadonlySet<Deferral>, read: (deferral: Deferral) => Effect.Effect<void>) {
    const newest = this.backlog.items.slice(-READ_AHEAD).filter((deferral) => added.has(deferral))
    return newest.map((deferral) => {
      const end = Latch.makeUnsafe(false)
      this.#ahead.set(deferral, end)
      this.#keepAhead(READ_AHEAD)
      return Effect.raceFirst(read(deferral), end.await)
    })
  }

  /** Ends all reads, and returns what was waiting. */
  close(): ReadonlyArray<Deferral> {
    this.#keepAhead(0)
    for (const { done } of this.entries) done.openUnsafe()
    return [...this.entries, ...this.backlog.items]
  }

  #keepAhead(count: number): void {
    for (const [deferral, end] of this.#ahead) {
      if (this.#ahead.size <= count) return
      this.#ahead.delete(deferral)
      end.openUnsafe()
    }
  }
}
