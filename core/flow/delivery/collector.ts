import { Effect } from "effect"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import type { Sink } from "../../plugin/contract/sink.ts"
import { mayBlameAnother } from "./attempts.ts"
import type { Draining } from "./draining.ts"
import { envelopeOf } from "./envelope.ts"
import type { AttemptBatch } from "./attempt-batch.ts"
import { MAX_BACKLOG, type Unit } from "./unit.ts"

/** Decides what each attempt offers to a sink that has `deliverMany` or `ready`. */
export interface Collector {
  readonly batch: AttemptBatch
  /**
   * Fills the batch and marks its rows as offered. Returns how many of its envelopes the attempt may have: none if a
   * drain skips the first.
   */
  readonly collect: Effect.Effect<number, NetworkFault>
  /** Reports that an attempt with so many envelopes begins. */
  readonly began: (size: number) => void
  /** Reports how many were delivered, or the failure. Returns whether to try again at once, with fewer. */
  readonly answered: (answer: number | DeliveryError) => boolean
}

/** What is known about a worker's waiting units from earlier attempts. */
export class OfferHistory {
  /** The most units per attempt. It shrinks while the unit is searched for that a sink refuses. */
  limit = MAX_BACKLOG.rows
  /** The rows that are marked offered, but that the sink has not sent. */
  readonly #unsent = new Set<number>()
  #isInAttempt = false

  /** Notes the rows that are about to be marked offered for the first time. Call it before they are marked. */
  willOffer(units: ReadonlyArray<Unit>): void {
    for (const { items, attempts, write } of units) {
      if (write === "nothing" || attempts > 0) continue
      for (const { row } of items) if (row.state === "pending") this.#unsent.add(row.seq)
    }
  }

  began(): void {
    // The last attempt was interrupted.
    if (this.#isInAttempt) this.forget()
    this.#isInAttempt = true
  }

  /** Reports an answer, and the units that the sink may have sent before it. */
  answered(sent: ReadonlyArray<Unit>): void {
    this.#isInAttempt = false
    if (this.#unsent.size > 0) for (const { items } of sent) for (const { row } of items) this.#unsent.delete(row.seq)
  }

  /** Forgets which rows are unsent, because the sink may have sent any of them. */
  forget(): void {
    this.#unsent.clear()
  }

  /** The rows that can be pending again, so that a reorg cancels them without a retraction. */
  get unsent(): ReadonlyArray<number> {
    return this.#isInAttempt ? [] : [...this.#unsent]
  }
}

export interface CollectorOptions {
  readonly sink: Sink
  readonly batch: AttemptBatch
  readonly offers: OfferHistory
  readonly draining: Draining
  /**
   * The units to deliver, of which those before `next` have an outcome. While the collector is used, units are only
   * appended.
   */
  readonly run: { readonly units: ReadonlyArray<Unit>; readonly next: number }
  /** Appends waiting units. Returns whether there were any. */
  readonly takeMore: Effect.Effect<boolean, NetworkFault>
  /** Whether the throttle lets the unit at this place go. */
  readonly admits: (place: number) => boolean
  /** How many of the first units are tried again without the less severe ones behind them. */
  readonly countSevere: (units: ReadonlyArray<Unit>) => number
  readonly markOffered: (units: ReadonlyArray<Unit>) => Effect.Effect<void, NetworkFault>
}

/** Whether the receiver may have what an attempt was offered, as after a timeout. */
const isUncertain = (failure: DeliveryError): boolean => failure._tag === "Transient" && failure.blocked !== true

export const makeCollector = (options: CollectorOptions): Collector => {
  const { sink, batch, offers, draining, run } = options
  /** The place in the run of the batch's first envelope. */
  let start = run.next
  let bytes = 0
  let size = 0
  /**
   * The length below which a full batch is filled again. Without it, a sink that takes few deliveries at a time would
   * cost a write for each attempt.
   */
  let refillBelow = Number.POSITIVE_INFINITY
  let wasDraining = draining.isBegun

  const drop = (count: number) => {
    for (const { body } of batch.envelopes.slice(0, count)) bytes -= body.length
    batch.drop(count)
  }

  const isSkipped = ({ items }: Unit) => draining.isBegun && items.some(({ row }) => draining.skips(row.cursor))

  const collect = Effect.gen(function* () {
    drop(wasDraining === draining.isBegun ? run.next - start : batch.envelopes.length)
    wasDraining = draining.isBegun
    start = run.next
    const limit = sink.deliverMany === undefined ? 1 : offers.limit
    if (batch.envelopes.length >= refillBelow) return Math.min(limit, batch.envelopes.length)
    const first = start + batch.envelopes.length
    let end = first
    const isFull = () => end - start >= limit || bytes >= MAX_BACKLOG.bytes
    for (; !isFull(); end++) {
      if (end === run.units.length && !(yield* options.takeMore)) break
      const unit = run.units[end]!
      if (isSkipped(unit) || !options.admits(end)) break
      const envelope = envelopeOf(
        unit.items.map(({ row }) => row),
        batch.generations,
      )
      bytes += envelope.body.length
      batch.add(envelope)
    }
    refillBelow = isFull() ? 0.9 * (end - start) : Number.POSITIVE_INFINITY
    const added = run.units.slice(first, end)
    // Only a sink with `ready` promises to send nothing beyond its answer. Others may have several requests in flight.
    if (sink.ready !== undefined) offers.willOffer(added)
    yield* options.markOffered(added)
    return Math.min(limit, batch.envelopes.length)
  })

  return {
    batch,
    collect,
    began: (offered) => {
      size = offered
      offers.began()
    },
    answered: (answer) => {
      if (typeof answer === "number") {
        offers.answered(run.units.slice(start, start + answer))
        offers.limit = Math.min(MAX_BACKLOG.rows, 2 * offers.limit)
        return false
      }
      offers.answered(run.units.slice(start, start + (isUncertain(answer) ? size : 1)))
      // The receiver may fail because of a warning that shares a message with a critical match.
      const severe = isUncertain(answer) ? options.countSevere(run.units.slice(start, start + size)) : size
      if (severe < size) offers.limit = severe
      if (size === 1 || !mayBlameAnother(answer)) return false
      offers.limit = Math.ceil(size / 2)
      return true
    },
  }
}
