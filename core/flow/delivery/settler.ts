import { type Cause, Clock, Effect, Latch, Queue } from "effect"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import type { DeliveryOutcome, Tried } from "../../storage/storage.ts"
import type { Slot } from "./checkpoint-tracker.ts"
import { type DeliveryServices, Senders } from "./senders.ts"
import type { WorkItem } from "./work-item.ts"

/** How one row's delivery ended. */
export interface Settlement {
  readonly item: WorkItem
  readonly outcome: DeliveryOutcome
}

/** Stores the outcomes of a network's workers in group commits, and only then completes their slots. */
export interface Settler {
  /**
   * Enqueues the outcomes of one attempt. They commit together, so a restart never finds half a digest. Returns false if
   * the queue is full or has ended.
   *
   * @param mayWait whether they may wait up to `HOLD_MS` for outcomes that may not, and share their commit
   */
  readonly trySettle: (unit: ReadonlyArray<Settlement>, mayWait: boolean) => boolean
  /** Records the attempt counts of rows that a drain leaves undelivered. They are written after `end`. */
  readonly keepAttempts: (rows: ReadonlyArray<Tried>) => void
  /**
   * Records offered rows that were certainly not sent. They are pending again after `end`. An earlier crash leaves them
   * offered, so a rollback can send needless retractions.
   */
  readonly takeBackOffers: (seqs: ReadonlyArray<number>) => void
  /** Completes when there may be capacity for more. */
  readonly untilCapacity: Effect.Effect<void>
  /** Completes when everything enqueued so far is written. */
  readonly written: Effect.Effect<void>
  /** Writes until interrupted, or until everything is written after `end`. */
  readonly run: Effect.Effect<void, NetworkFault>
  /** Signals that no more outcomes follow. */
  readonly end: Effect.Effect<void>
}

/** The approximate number of outcomes per transaction, which keeps it to a few ms. A large digest takes longer. */
const GROUP = 512

/**
 * The longest that an outcome waits for later ones. A crash meanwhile repeats its delivery. Only the outcomes of a quick
 * sink with a backlog wait, and never those of a destination or broker.
 */
export const HOLD_MS = 50

/**
 * Completes after `HOLD_MS`. It uses real time, so that outcomes are also stored while a program's test clock stands
 * still.
 */
const holdEnded = Effect.callback<void>((resume) => {
  const timer = setTimeout(() => resume(Effect.void), HOLD_MS)
  return Effect.sync(() => clearTimeout(timer))
})

/** @param onWritten called after each commit, with the slots that waited for it */
export const makeSettler = Effect.fnUntraced(function* (
  onWritten: (slots: ReadonlyArray<Slot>) => void,
): Effect.fn.Return<Settler, never, DeliveryServices> {
  const { owner, storage, metrics } = yield* OwnedNetwork
  const senders = yield* Senders
  const queue = yield* Queue.bounded<ReadonlyArray<Settlement>, Cause.Done>(2 * GROUP)
  const taken = Latch.makeUnsafe(true)
  /** A latch that opens when an outcome must be written at once. It is closed while all queued outcomes may wait. */
  const due = Latch.makeUnsafe(false)
  const tried: Array<Tried> = []
  const unsent: Array<number> = []
  const writeLeft = Effect.suspend(() =>
    tried.length + unsent.length === 0
      ? Effect.void
      : storage.settle(owner, { outcomes: [], offered: [], tried, unsent }),
  )
  const progress = Latch.makeUnsafe(false)
  const rows = { enqueued: 0, written: 0 }
  const untilWritten = (count: number): Effect.Effect<void> =>
    Effect.suspend(() => {
      if (rows.written >= count) return Effect.void
      progress.closeUnsafe()
      due.openUnsafe()
      return Effect.andThen(progress.await, untilWritten(count))
    })
  const writeGroup = Effect.fnUntraced(function* (group: ReadonlyArray<Settlement>) {
    const outcomes = group.map((settlement) => settlement.outcome)
    yield* storage.settle(owner, { outcomes, offered: [] })
    for (const { item, outcome } of group) {
      if (outcome.state === "dead" && item.row.kind === "retracted") senders.of(item.row.sink).resender.refresh()
      if (outcome.autoReplay) senders.of(item.row.sink).autoReplayStored.notify()
      if (outcome.receipt !== undefined) senders.of(item.row.sink).receipts.stored(outcome.receipt)
    }
    rows.written += group.length
    progress.openUnsafe()
    metrics.settled(group, yield* Clock.currentTimeMillis)
    onWritten(group.map(({ item }) => item.slot).filter((slot) => slot !== null))
  })
  /** Takes the next group of outcomes from the queue. Those that follow each other without a wait go into one write. */
  const gather = Effect.gen(function* () {
    const group = [...(yield* Queue.take(queue))]
    if (!due.isOpen()) yield* Effect.raceFirst(due.await, holdEnded)
    while (group.length < GROUP) {
      if (Queue.sizeUnsafe(queue) === 0) yield* Effect.yieldNow
      const unit = Queue.takeUnsafe(queue)
      if (unit?._tag !== "Success") break
      for (const settlement of unit.value) group.push(settlement)
    }
    if (Queue.sizeUnsafe(queue) === 0) due.closeUnsafe()
    taken.openUnsafe()
    return group
  })
  return {
    trySettle: (unit, mayWait) => {
      if (Queue.offerUnsafe(queue, unit)) {
        rows.enqueued += unit.length
        if (!mayWait || rows.enqueued - rows.written >= GROUP) due.openUnsafe()
        return true
      }
      taken.closeUnsafe()
      return false
    },
    keepAttempts: (left) => tried.push(...left),
    takeBackOffers: (seqs) => {
      for (const seq of seqs) unsent.push(seq)
    },
    untilCapacity: taken.await,
    written: Effect.suspend(() => untilWritten(rows.enqueued)),
    run: gather.pipe(
      Effect.flatMap(writeGroup),
      Effect.forever,
      Effect.catchTag("Done", () => writeLeft),
    ),
    end: Effect.asVoid(Effect.andThen(Queue.end(queue), due.open)),
  }
})
