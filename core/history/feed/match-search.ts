/*
 * Finds the matches of one network that pass a filter, without reading its whole feed or blocking the process. `seek`
 * reads in small steps until one finds something. Each step:
 *
 * 1. Jumps to the filter's period by index, if the next matches are probably outside it.
 * 2. Reads some keys, either by scanning the feed or through the index of the wanted monitors. A search for a term
 *    instead lets the database find the payloads that contain its text.
 * 3. Keeps the keys that pass the filter. Payloads are read only where a key cannot tell.
 *
 * Steps grow fourfold, up to a limit. For example, a scan that expects to take 20 matches reads 20 keys, then 80, then
 * 320, and from then on 1,024 at a time. So a common match costs one small query, and a rare one costs few queries.
 */
import { Effect } from "effect"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import type { PositionRange } from "../../storage/operations/monitor-positions.ts"
import { type MatchKey, Storage } from "../../storage/storage.ts"
import type { MatchFilter } from "./item.ts"
import type { TokenScope } from "./position.ts"
import { type SearchTerm, searchTermOf } from "./search-term.ts"
import { type Subject, Subjects } from "./subjects.ts"
import { awaitSlice } from "./time-slices.ts"

/** The keys of one step, which keep it to a few ms. */
const MAX_KEYS = 1024

/** The payloads that one step of a search parses. */
const MAX_PAYLOADS = 256

/** Up to this many monitors are looked up by index at once, which costs less than a scan that may find nothing. */
const FEW_MONITORS = 128

type Filter = MatchFilter & Pick<TokenScope, "confinement">

/** Reads one network's matches that pass a filter, from either end of a range. Call `seek` before each `take`. */
export class MatchSearch {
  readonly network: string
  readonly #filter: Filter
  readonly #monitors: MonitorTable
  readonly #term: SearchTerm | null
  #subject: Subject | null = null
  /** The range that is not read yet, or null at the end. */
  #range: PositionRange | null
  /** The size of the next step of each kind. */
  readonly #limits: { scan: number; lookup: number }
  #scanned = 0
  #steps = 0
  /** Whether the next keys are probably outside the filter's period. */
  #isOutsidePeriod: boolean
  /** The matches that are found but not taken, in reverse order. */
  #found: Array<MatchKey> = []

  /**
   * Prepares a search of one range of a network's feed. Nothing is read until `seek`.
   * @param expected how many matches will probably be taken
   */
  constructor(range: PositionRange, filter: Filter, monitors: MonitorTable, expected: number) {
    this.network = range.network
    this.#filter = filter
    this.#monitors = monitors
    this.#term = searchTermOf(filter.search)
    this.#range = range.after >= range.upTo ? null : range
    this.#isOutsidePeriod = (range.newestFirst ? filter.until : filter.since) !== undefined
    this.#limits = { scan: expected, lookup: expected }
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
      if (this.#filter.severity !== undefined) yield* this.#monitors.revisions.load(storage)
      if (this.#isExcluded()) this.#range = null
      if (this.#range === null) return
      if (this.#isOutsidePeriod) {
        const { since = Number.MIN_SAFE_INTEGER, until = Number.MAX_SAFE_INTEGER } = this.#filter
        const position = yield* storage.positionInPeriod(this.#range, since, until)
        this.#range = position === null ? null : startingAt(this.#range, position)
        if (this.#range === null) return
      }
      const range = this.#range
      if (this.#term !== null) {
        yield* this.#scanFor(this.#term, range)
        continue
      }
      const monitors = this.#monitorsToAsk()
      const way = monitors === undefined ? "scan" : "lookup"
      const limit = Math.min(this.#limits[way], MAX_KEYS)
      const keys = yield* way === "scan" && this.#filter.acknowledged === true
        ? storage.acknowledgedKeys(range, limit)
        : storage.matchKeys(range, limit, monitors)
      const last = keys.at(-1)
      this.#found = (yield* this.#select(keys)).toReversed()
      this.#range = last === undefined ? null : startingAt(range, last.position + (range.newestFirst ? -1 : 1))
      if (keys.length < limit) this.#range = null
      this.#isOutsidePeriod = last !== undefined && !this.#isInPeriod(last)
      this.#scanned += keys.length
      this.#steps++
      this.#limits[way] = limit * 4
    }
  })

  /**
   * Takes one step of a search for a term. The database finds the payloads that contain the term's text, or whose
   * monitor does. Only those are parsed, to rule out parts of other values.
   */
  #scanFor(term: SearchTerm, range: PositionRange) {
    return Effect.gen({ self: this }, function* () {
      const storage = yield* Storage
      const { monitor, since, until } = this.#filter
      const subject = (this.#subject ??= yield* (yield* Subjects)(this.network, term))
      const { keys, reached } = yield* storage.scanMatches(range, MAX_PAYLOADS, term.text, [
        ...(subject?.monitors ?? []),
      ])
      const candidates = yield* this.#select(keys)
      const rows = yield* storage.matchRows(candidates.map(({ pk }) => pk))
      const payloads = new Map(rows.map(({ pk, payload }) => [pk, payload]))
      const hits: Array<MatchKey> = []
      for (const key of candidates) {
        const payload = payloads.get(key.pk)
        if (payload === undefined) continue
        yield* awaitSlice
        if (term.isIn(payload) || (subject !== null && (yield* subject.isOf(key, payload)))) hits.push(key)
      }
      this.#found = hits.toReversed()
      this.#range = reached === null ? null : startingAt(range, reached + (range.newestFirst ? -1 : 1))
      if (this.#range === null || (monitor ?? since ?? until) === undefined) return
      // The indexes skip what is of other monitors or times.
      const [next] = yield* storage.matchKeys(this.#range, 1, monitor === undefined ? undefined : [monitor])
      this.#range = next === undefined ? null : startingAt(range, next.position)
      this.#isOutsidePeriod = next !== undefined && !this.#isInPeriod(next)
    })
  }

  /**
   * Returns the monitors whose matches the next step looks up by index, or undefined for a scan. A filter with many
   * monitors scans until that has cost as much as a lookup for each of them.
   */
  #monitorsToAsk(): ReadonlyArray<string> | undefined {
    const { monitor, severity, acknowledged, confinement } = this.#filter
    // Either the acknowledged matches or those of the monitors may be the few, so their indexes take turns.
    if (acknowledged === true && this.#steps % 2 === 0) return undefined
    if (monitor !== undefined) return [monitor]
    const affordable = Math.max(FEW_MONITORS, this.#scanned)
    if (confinement !== undefined && confinement.monitors.size <= affordable) return [...confinement.monitors]
    if (severity === undefined) return undefined
    const ids = Array.from(new Set(severity), (one) => this.#monitors.idsWith(this.network, one))
    const lookups = ids.reduce((sum, { length }) => sum + length, 0)
    return lookups <= affordable ? [...new Set(ids.flat())] : undefined
  }

  #select(keys: ReadonlyArray<MatchKey>) {
    return Effect.gen({ self: this }, function* () {
      const passed = keys.filter((key) => this.#passes(key))
      const { acknowledged, severity } = this.#filter
      const { revisions } = this.#monitors
      // Only the payload tells whether a match is the follow-up of an alert, and whether its gate made it critical.
      const isInDoubt = (key: MatchKey) =>
        acknowledged === false || (severity !== undefined && revisions.possibleFor(this.network, key).length > 1)
      const doubtful = new Set(passed.filter(isInDoubt).map(({ pk }) => pk))
      if (doubtful.size === 0) return passed
      for (const row of yield* (yield* Storage).attentionOf([...doubtful])) {
        const hasSeverity = severity?.some((one) => one === revisions.severityOf(this.network, row)) ?? true
        if (hasSeverity && (acknowledged !== false || row.isUnacknowledged)) doubtful.delete(row.pk)
      }
      return passed.filter(({ pk }) => !doubtful.has(pk))
    })
  }

  #passes(key: MatchKey): boolean {
    const { includeRetracted, monitor = key.monitor, acknowledged = key.isAcknowledged } = this.#filter
    if (key.isRetracted && includeRetracted !== true) return false
    if (key.monitor !== monitor || key.isAcknowledged !== acknowledged) return false
    if (this.#filter.confinement?.monitors.has(key.monitor) === false) return false
    return this.#isInPeriod(key) && this.#mayHaveSeverity(key)
  }

  #isInPeriod({ time }: MatchKey): boolean {
    const { since, until } = this.#filter
    if (time === null) return since === undefined && until === undefined
    return time >= (since ?? -Infinity) && time < (until ?? Infinity)
  }

  #mayHaveSeverity(key: MatchKey): boolean {
    return (
      this.#filter.severity?.some((one) => this.#monitors.revisions.possibleFor(this.network, key).includes(one)) ??
      true
    )
  }

  /** Whether the filter names a monitor that never had one of its severities. */
  #isExcluded(): boolean {
    const { monitor, severity } = this.#filter
    if (monitor === undefined || severity === undefined) return false
    return !this.#monitors.revisions.severitiesOf(this.network, monitor).some((one) => severity.includes(one))
  }
}

const startingAt = (range: PositionRange, position: number): PositionRange =>
  range.newestFirst ? { ...range, upTo: position } : { ...range, after: position - 1 }
