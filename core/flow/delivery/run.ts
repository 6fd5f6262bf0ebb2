import { Effect } from "effect"
import type { DeliveryRow } from "../../storage/storage.ts"
import type { NetworkFault } from "../ownership/owned-network.ts"
import { type Death, type Delivered, outcomeOf } from "./attempts.ts"
import { OfferHistory } from "./collector.ts"
import type { Draining } from "./draining.ts"
import type { Settlement, Settler } from "./settler.ts"
import { MAX_BACKLOG, type Unit, withoutSkipped } from "./unit.ts"

/** The units that wait behind those of a run. */
export interface Queue {
  /** Passes the next waiting units to `add`, in the step in which it takes them. Returns whether there were any. */
  readonly takeMore: (add: (units: ReadonlyArray<Unit>) => void) => Effect.Effect<boolean, NetworkFault>
  /** Puts more severe units before the next one of a run. Returns whether it has changed the run; null if none can be. */
  readonly overtake: (run: Run) => Effect.Effect<boolean, NetworkFault> | null
  /** How many of the first units are at least as severe as the very first. All, if the sink ignores severity. */
  readonly countSevere: (units: ReadonlyArray<Unit>) => number
}

interface RunOptions {
  readonly settler: Settler
  readonly draining: Draining
  /** Whether other units are waiting after those of the run. */
  readonly more: () => boolean
  /** Gives the run those units, if it may take them. */
  readonly queue: Queue | undefined
  /** Called whenever outcomes have reached the settler. */
  readonly onOutcome: () => void
}

/**
 * The units that are being delivered, in order. Those before `next` have an outcome, or were skipped by a drain.
 *
 * Invariant: a unit's outcomes reach the settler in the same step that advances `next`. A change of the sink between the
 * two would leave a row without an outcome, or complete its slot twice.
 */
export class Run {
  readonly #options: RunOptions
  #units: Array<Unit>
  #next = 0
  /** The outcomes of the units from `next` on, while the settler has no capacity for them, and the number of those units. */
  #ended: ReadonlyArray<Settlement> | null = null
  #endedUnits = 0
  #offers: OfferHistory | null = null

  constructor(units: ReadonlyArray<Unit>, options: RunOptions) {
    this.#units = [...units]
    this.#options = options
  }

  get units(): ReadonlyArray<Unit> {
    return this.#units
  }

  get next(): number {
    return this.#next
  }

  /** Whether any unit waits behind the next one, in the run or outside it. */
  get hasUnitsAfterNext(): boolean {
    return this.#next + 1 < this.#units.length || this.#options.more()
  }

  /** Appends the next units of the queue. Returns whether there were any. */
  takeMore(): Effect.Effect<boolean, NetworkFault> {
    return this.#options.queue?.takeMore((units) => this.append(units)) ?? Effect.succeed(false)
  }

  /** Lets more severe units go before the next one. Returns whether the order has changed; null if it cannot. */
  letOvertake(): Effect.Effect<boolean, NetworkFault> | null {
    return this.#options.queue?.overtake(this) ?? null
  }

  /** How many of the first units are at least as severe as the very first. All, if the run has no queue. */
  countSevere(units: ReadonlyArray<Unit>): number {
    return this.#options.queue?.countSevere(units) ?? units.length
  }

  /** Returns the history that all collectors of this run share. It is made on demand, because most sinks need none. */
  trackOffers(): OfferHistory {
    return (this.#offers ??= new OfferHistory())
  }

  /** Leaves every offered row marked, because the sink may send any of them. */
  forgetUnsentOffers(): void {
    this.#offers?.forget()
  }

  append(units: ReadonlyArray<Unit>): void {
    this.#units.push(...units)
  }

  /** Replaces the next unit by its parts. */
  split(parts: ReadonlyArray<Unit>): void {
    this.#units.splice(this.#next, 1, ...parts)
  }

  /** Forgets the units that have an outcome, and replaces the others. */
  continueWith(units: Array<Unit>): void {
    this.#units = units
    this.#next = 0
  }

  /** The next unit, without the rows that a drain skips. If none is left, it passes over the unit and returns null. */
  nextToSend(): Unit | null {
    const unit = withoutSkipped(this.#units[this.#next]!, this.#options.draining)
    if (unit === null) this.#next++
    else this.#units[this.#next] = unit
    return unit
  }

  /** Removes the units that have an outcome, if they are many, and those that the drain skips. */
  dropSkipped(): void {
    const { draining } = this.#options
    if (!draining.isBegun && this.#next < MAX_BACKLOG.rows) return
    this.continueWith(this.#units.slice(this.#next).flatMap((unit) => withoutSkipped(unit, draining) ?? []))
  }

  /** Ends the next unit, and those that its last attempt has delivered with it. */
  finish(endOf: (row: DeliveryRow) => Death | Delivered, count = 1, mayWait = false): Effect.Effect<void> {
    const settlements: Array<Settlement> = []
    for (let i = 0; i < count; i++) {
      const unit = this.#units[this.#next + i]!
      // The last attempt was counted only for the first unit.
      const attempts = i === 0 ? unit.attempts : unit.attempts + 1
      for (const item of unit.items) {
        settlements.push({ item, outcome: outcomeOf(item.row.seq, item.row.attempts + attempts, endOf(item.row)) })
      }
    }
    this.#ended = settlements
    this.#endedUnits = count
    return this.enqueueOutcomes(mayWait)
  }

  /** Enqueues the outcomes and advances. If a change of the sink interrupts the wait for capacity, call it again. */
  enqueueOutcomes(mayWait = false): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.#ended === null) return Effect.void
      const { settler, onOutcome } = this.#options
      if (!settler.trySettle(this.#ended, mayWait)) return Effect.andThen(settler.untilCapacity, this.enqueueOutcomes())
      this.#next += this.#endedUnits
      this.#ended = null
      onOutcome()
      return Effect.void
    })
  }

  /**
   * Stores the attempt counts of undelivered units, so that frequent drains do not give them extra attempts. Also takes
   * back the mark `offered` from those that were never sent.
   */
  close(): void {
    const { settler } = this.#options
    if (this.#offers !== null) settler.takeBackOffers(this.#offers.unsent)
    for (const { items, attempts } of this.#units.slice(this.#next)) {
      if (attempts === 0) continue
      settler.keepAttempts(items.map(({ row }) => ({ seq: row.seq, attempts: row.attempts + attempts })))
    }
  }
}
