import { Effect } from "effect"
import type { MonitorTable } from "../definitions/monitor-table.ts"
import { type MatchKey, type PositionRange, Storage } from "../storage/storage.ts"
import type { MatchFilter } from "./item.ts"
import { awaitSlice } from "./time-slices.ts"

/** The keys of one step, which keep it to a few ms. Merging several monitors reads up to the square of them. */
const MAX_KEYS = 1024
const MAX_MERGED_KEYS = 128

/**
 * Reads one network's matches that pass a filter, from either end of a range. An index skips the matches of other
 * monitors and other times, so that neither a quiet monitor nor a distant period costs a scan of the feed.
 */
export class MatchSearch {
  readonly network: string
  readonly #filter: MatchFilter
  readonly #monitors: MonitorTable
  /** What is not read yet; null at the end. */
  #range: PositionRange | null
  #limit: number
  #scanned = 0
  /** The last key was outside the period, so the next ones probably are too. */
  #isOutsidePeriod = false
  /** The next one last. */
  #found: Array<MatchKey> = []

  /** @param expected how many matches will probably be taken */
  constructor(range: PositionRange, filter: MatchFilter, monitors: MonitorTable, expected: number) {
    this.network = range.network
    this.#filter = filter
    this.#monitors = monitors
    const isExcluded = filter.monitor !== undefined && !this.#hasSeverity(filter.monitor)
    this.#range = isExcluded || range.after >= range.upTo ? null : range
    this.#limit = expected
  }

  /** The next match. If there is none, `seek` may find one. */
  get head(): MatchKey | undefined {
    return this.#found.at(-1)
  }

  take(): MatchKey {
    return this.#found.pop()!
  }

  /** Reads until there is a `head`, or the range ends. */
  readonly seek = Effect.gen({ self: this }, function* () {
    const storage = yield* Storage
    while (this.#found.length === 0 && this.#range !== null) {
      yield* awaitSlice
      if (this.#isOutsidePeriod) {
        const { since = Number.MIN_SAFE_INTEGER, until = Number.MAX_SAFE_INTEGER } = this.#filter
        const position = yield* storage.positionInPeriod(this.#range, since, until)
        this.#range = position === null ? null : startingAt(this.#range, position)
        if (this.#range === null) return
      }
      const range = this.#range
      const monitors = this.#monitorsToAsk()
      const limit = Math.min(this.#limit, monitors !== undefined && monitors.length > 1 ? MAX_MERGED_KEYS : MAX_KEYS)
      const keys = yield* storage.matchKeys(range, limit, monitors)
      const last = keys.at(-1)
      this.#found = keys.filter((key) => this.#passes(key)).toReversed()
      this.#range = last === undefined ? null : startingAt(range, last.position + (range.newestFirst ? -1 : 1))
      if (keys.length < limit) this.#range = null
      this.#isOutsidePeriod = last !== undefined && !this.#isInPeriod(last)
      this.#scanned += keys.length
      this.#limit = limit * 2
    }
  })

  /** For a severity, all matches are scanned until that has cost as much as a lookup for each of its monitors. */
  #monitorsToAsk(): ReadonlyArray<string> | undefined {
    const { monitor, severity } = this.#filter
    if (monitor !== undefined) return [monitor]
    if (severity === undefined) return undefined
    const ids = Array.from(new Set(severity), (one) => this.#monitors.idsWith(this.network, one))
    const lookups = ids.reduce((sum, { length }) => sum + length, 0)
    return lookups <= 1 || lookups * ROWS_PER_LOOKUP <= this.#scanned ? ids.flat() : undefined
  }

  #passes(key: MatchKey): boolean {
    if (key.isRetracted && this.#filter.includeRetracted !== true) return false
    return this.#isInPeriod(key) && this.#hasSeverity(key.monitor)
  }

  #isInPeriod({ time }: MatchKey): boolean {
    const { since, until } = this.#filter
    if (time === null) return since === undefined && until === undefined
    return time >= (since ?? -Infinity) && time < (until ?? Infinity)
  }

  #hasSeverity(monitor: string): boolean {
    return this.#filter.severity?.some((one) => one === this.#monitors.severityOf(this.network, monitor)) ?? true
  }
}

/** Scanning this many matches costs about as much as looking up one monitor. */
const ROWS_PER_LOOKUP = 2

const startingAt = (range: PositionRange, position: number): PositionRange =>
  range.newestFirst ? { ...range, upTo: position } : { ...range, after: position - 1 }
