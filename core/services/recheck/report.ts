/** Primaries (blocks) in which matches may still be missing after a recheck. */
export interface UncheckedRange {
  readonly from: number
  readonly to: number
  /** Null if it concerns all monitors. */
  readonly monitor: string | null
  readonly reason: string
}

/** A monitor is never checked in the blocks before its revision took effect. */
export interface RecheckedMonitor {
  readonly id: string
  /** The first primary that was read for it; null if none was. */
  readonly checkedFrom: number | null
}

export interface RecheckReport {
  /** The requested range, limited to what the network has read. Both ends are included. */
  readonly from: number
  readonly to: number
  /** How many of its primaries were checked completely, for all monitors that were in effect there. */
  readonly checked: number
  /** Matches that had been missed. They are stored, and delivered like any others. */
  readonly found: number
  readonly unchecked: ReadonlyArray<UncheckedRange>
  /** The enabled monitors. Absent if the network's owner runs a release that does not report them. */
  readonly monitors?: ReadonlyArray<RecheckedMonitor>
}

const withoutNumbers = (reason: string): string => reason.replaceAll(/0x[0-9a-f]+|\d+/gi, "")

/** The progress of one recheck. */
export class RecheckProgress {
  readonly from: number
  readonly to: number
  /** The first primary that is still to be read. */
  next: number
  found = 0
  /** Whether the source discovered records, such as contracts of a factory, that its run does not know. */
  hasNewRecords = false
  readonly #unchecked: Array<UncheckedRange> = []

  constructor(from: number, to: number) {
    this.from = from
    this.to = to
    this.next = from
  }

  /** Adjacent ranges become one if their reasons differ only in numbers, as in "no block 7" and "no block 8". */
  addUnchecked(range: UncheckedRange): void {
    if (range.from > range.to) return
    const last = this.#unchecked.at(-1)
    const continues =
      last?.to === range.from - 1 &&
      last.monitor === range.monitor &&
      withoutNumbers(last.reason) === withoutNumbers(range.reason)
    if (continues) this.#unchecked.splice(-1, 1, { ...last, to: range.to })
    else this.#unchecked.push(range)
  }

  /** Moves past `to`. With a `problem`, the primaries up to it count as unchecked. */
  advance(to: number, problem: string | null): void {
    if (problem !== null) this.addUnchecked({ from: this.next, to, monitor: null, reason: problem })
    this.next = to + 1
  }

  /** Whether a finished recheck read all of a range for a monitor. */
  hasChecked(monitor: string, { from, to }: Pick<UncheckedRange, "from" | "to">): boolean {
    const overlaps = (gap: UncheckedRange) => (gap.monitor ?? monitor) === monitor && gap.from <= to && gap.to >= from
    return from >= this.from && to <= this.to && !this.#unchecked.some(overlaps)
  }

  get report(): RecheckReport {
    const { from, to, found } = this
    const unchecked = this.#unchecked.toSorted((a, b) => a.from - b.from)
    let checked = 0
    let at = from
    for (const range of [...unchecked, { from: to + 1, to }]) {
      checked += Math.max(0, Math.min(range.from, to + 1) - at)
      at = Math.max(at, range.to + 1)
    }
    return { from, to, checked, found, unchecked }
  }
}
