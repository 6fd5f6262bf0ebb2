import { byStart, clip, contains, countCovered, overlap, type PrimaryRange, sizeOf } from "../../../../model/ranges.ts"
import { asUnread } from "../../../../flow/pipeline/watch-start.ts"
import type { Skipped } from "../../../../plugin/contract/source.ts"
import type { SpareRecheck } from "../../../../storage/operations/rereads.ts"
import type { Recheck, RecheckPlan, UnreadRange } from "../../../../storage/storage.ts"
import type { SkippedRange } from "../../../../storage/stored.ts"

/** Primaries (blocks) in which matches may still be missing after a recheck. */
export interface UncheckedRange {
  readonly from: number
  readonly to: number
  /** Null if it concerns all monitors. */
  readonly monitor: string | null
  readonly reason: string
}

/** A monitor of a recheck. It is never checked in the blocks before its revision took effect. */
export interface RecheckedMonitor {
  readonly id: string
  /** The first primary that was read for it; null if none was. */
  readonly checkedFrom: number | null
}

/** The result of a recheck, which reads past blocks again to find matches that were missed. */
export interface RecheckReport {
  /** The requested range, limited to what the network has read. Both ends are included. */
  readonly from: number
  readonly to: number
  /** How many of its primaries were checked completely, for all monitors that were in effect there. */
  readonly checked: number
  /** Matches that had been missed. They are stored, and delivered like any others. */
  readonly found: number
  readonly unchecked: ReadonlyArray<UncheckedRange>
  /** The enabled monitors. */
  readonly monitors: ReadonlyArray<RecheckedMonitor>
}

/** The budget of the spare rechecks of one skipped range. */
export const SPARE_CALLS = 5000

/** The most unchecked ranges that name undecodable events one by one. Further events extend a monitor's last range. */
const MAX_UNCHECKED = 100

const withoutNumbers = (reason: string): string => reason.replaceAll(/0x[0-9a-f]+|\d+/gi, "")

/** The progress of one recheck. */
export class RecheckProgress {
  readonly from: number
  readonly to: number
  /** The first primary that is still to be read. */
  next: number
  found: number
  plan: RecheckPlan | null
  hasNewRecords: boolean
  waitingFor: string | null
  spare: SpareRecheck | undefined
  readonly #stored: Recheck
  #unchecked: Array<UnreadRange>

  constructor(job: Recheck) {
    this.from = job.from
    this.to = job.to.primary
    this.next = job.next
    this.found = job.matches
    this.plan = job.recheck.plan
    this.hasNewRecords = job.recheck.hasNewRecords
    this.waitingFor = job.findings.waitingFor
    this.spare = job.recheck.spare
    this.#stored = job
    this.#unchecked = [...job.findings.skipped]
  }

  /** The job with this progress. */
  get job(): Recheck {
    const { next, found: matches, plan, hasNewRecords, waitingFor, spare } = this
    const findings = { ...this.#stored.findings, skipped: [...this.#unchecked], waitingFor }
    return {
      ...this.#stored,
      next,
      matches,
      findings,
      recheck: { ...this.#stored.recheck, plan, hasNewRecords, spare },
    }
  }

  /**
   * Notes a range as unchecked. Adjacent ranges become one if their reasons differ only in numbers, as in "no block 7"
   * and "no block 8".
   */
  addUnchecked(range: UnreadRange): void {
    if (range.from > range.to) return
    const at = this.#unchecked.findLastIndex(({ monitor }) => monitor === range.monitor)
    const last = this.#unchecked[at]
    const continues = last?.to === range.from - 1 && withoutNumbers(last.reason) === withoutNumbers(range.reason)
    if (continues) this.#unchecked[at] = { ...last, to: range.to }
    else this.#unchecked.push(range)
  }

  /**
   * Notes the primaries of events that still do not decode as unchecked, so that their record stays. A spare recheck does
   * not, because it would read them again and again.
   */
  noteUndecodable(ranges: ReadonlyArray<Skipped>): void {
    if (this.spare !== undefined) return
    for (const { interest: monitor, from, to, reason } of ranges) {
      const at = this.#unchecked.findLastIndex((one) => one.monitor === monitor)
      const last = this.#unchecked[at]
      if (last === undefined || last.from > from || (last.to < from && this.#unchecked.length < MAX_UNCHECKED))
        this.addUnchecked({ from, to, monitor, reason: `an event does not decode: ${reason}` })
      else this.#unchecked[at] = { ...last, to: Math.max(last.to, to) }
    }
  }

  /** Moves past `to`. With a `problem`, the primaries up to it count as unchecked. */
  advance(to: number, problem: string | null): void {
    if (problem !== null) this.addUnchecked({ from: this.next, to, reason: problem })
    this.next = to + 1
  }

  /** The monitors that are still checked, each with the first primary that is read for it. */
  bounds(): Map<string, number> {
    const dropped = new Set(this.#unchecked.flatMap(({ monitor, to }) => (to === this.to ? (monitor ?? []) : [])))
    const bounds = new Map<string, number>()
    for (const { id, checkedFrom } of this.plan?.monitors ?? []) {
      if (checkedFrom !== null && !dropped.has(id)) bounds.set(id, checkedFrom)
    }
    return bounds
  }

  /** Notes that the network has read the blocks after the range, up to `last`, without the records that were discovered. */
  readWithoutRecords(last: number): void {
    const reason = "these blocks were read without contracts that this recheck discovered; recheck them too"
    this.#unchecked = this.#unchecked.filter(({ from }) => from <= this.to)
    if (last > this.to) this.#unchecked.unshift({ from: this.to + 1, to: last, reason })
  }

  /** Whether a finished recheck read all of a range for a monitor. */
  hasChecked(monitor: string, range: PrimaryRange): boolean {
    return contains(this, range) && overlap(this.#uncheckedFor(monitor), range) === null
  }

  #uncheckedFor(monitor: string): ReadonlyArray<UnreadRange> {
    return this.#unchecked.filter((one) => (one.monitor ?? monitor) === monitor)
  }

  /** The part of a monitor's skipped range that covers what a finished recheck has not read; null if it has read all. */
  restOf(monitor: string, range: SkippedRange, watchedFrom: number): SkippedRange | null {
    if (range.to < this.from || range.from > this.to) return range
    const outside = [
      { from: range.from, to: this.from - 1, reason: range.reason },
      { from: this.to + 1, to: range.to, reason: range.reason },
    ]
    const watched = { from: Math.max(range.from, watchedFrom), to: range.to }
    const parts = clip([...this.#uncheckedFor(monitor), ...outside], watched).toSorted(byStart)
    if (parts.length === 0) return null
    const from = parts[0]!.from
    const to = parts.reduce((last, part) => Math.max(last, part.to), 0)
    const count = Math.min(
      range.count,
      parts.reduce((sum, part) => sum + sizeOf(part), 0),
      to - from + 1,
    )
    // Other ranges are added up by their reasons.
    const { reason } = range.time === undefined ? range : parts.at(-1)!
    return { ...asUnread(range), from, to, count, reason, ...(this.spare && { calls: this.spare.calls }) }
  }

  get report(): RecheckReport {
    const { from, to, found } = this
    const unchecked = this.#unchecked.map(({ monitor = null, ...range }) => ({ ...range, monitor })).toSorted(byStart)
    const checked = Math.max(0, sizeOf(this)) - countCovered(clip(unchecked, this))
    return { from, to, checked, found, unchecked, monitors: this.plan?.monitors ?? [] }
  }
}
