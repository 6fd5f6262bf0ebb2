import { compareCursors, type Cursor } from "../../model/cursor.ts"
import type { Fields } from "../../model/fields.ts"
import { emptyTally, type Tallies, type Tally, tallyMatch, timeOr } from "../../storage/operations/monitor-activity.ts"
import type { NewMatch } from "../../storage/storage.ts"
import type { CompiledMonitor, Sighting } from "./matcher.ts"
import type { ValueBuffer } from "./values/buffer.ts"

/**
 * How many tallies are stored with commits. With thousands of active monitors, storing each with every commit would cost as much
 * as the matches do. Beyond this rate they wait for their turn, and a crash loses those that wait.
 */
const BUDGET = { perSecond: 500, burst: 1_000 }

const MAX_SAMPLE = 65_536

const sampleText = ({ render }: CompiledMonitor, fields: Fields): string | null => {
  try {
    const text = JSON.stringify(render(fields))
    return text.length <= MAX_SAMPLE ? text : JSON.stringify({ omitted: `it is longer than ${MAX_SAMPLE} characters` })
  } catch {
    return null // The matcher reports fields that do not have their declared types.
  }
}

/**
 * Counts what a network's monitors see, until it is stored. An event's count is never stored before the cursor of that
 * event is, so reading it again after a crash does not count it twice.
 */
export class ActivityCounter {
  /** The unstored tallies by monitor. The one that has waited longest is first. */
  readonly #tallies = new Map<string, Tally>()
  /** The newest sample of a tally. Only that one is rendered. */
  readonly #samples = new WeakMap<Tally, Sighting>()
  /** The sightings of the current batch that are not counted yet. Each list is in cursor order. */
  #sightings: ReadonlyArray<Array<Sighting>> = []
  #credit = BUDGET.burst
  #creditedAt = 0
  #isAhead = false
  readonly #values: ValueBuffer | undefined

  /** @param values gets each event when it is counted */
  constructor(values?: ValueBuffer) {
    this.#values = values
  }

  /** Whether there are tallies that can be stored without a batch. */
  get isDue(): boolean {
    return this.#tallies.size > 0 && !this.#isAhead
  }

  /** Starts a batch. The matcher may still append to `sightings`. */
  begin(sightings: Array<Sighting>, ruledOut: Array<Sighting>): void {
    this.#sightings = [sightings, ruledOut]
  }

  /** Counts the batch's events up to a cursor that the next commit reaches. */
  countUpTo(upTo: Cursor, now: number): void {
    for (const sightings of this.#sightings) this.#count(sightings, upTo, now)
  }

  #count(sightings: Array<Sighting>, upTo: Cursor, now: number): void {
    let counted = 0
    for (const sighting of sightings) {
      if (compareCursors(sighting.cursor, upTo) > 0) break
      const tally = this.#note(sighting, now)
      this.#values?.note(sighting)
      tally.events++
      if (sighting.isHit) tally.hits++
      counted++
    }
    if (counted > 0) this.#isAhead = true
    sightings.splice(0, counted)
  }

  /** Notes the times and samples of events that may have been counted before. */
  noteLate(sightings: ReadonlyArray<Sighting>, now: number): void {
    for (const sighting of sightings) this.#note(sighting, now)
  }

  #note(sighting: Sighting, now: number): Tally {
    const { id, matchRevision } = sighting.monitor
    let tally = this.#tallies.get(id)
    if (tally?.revision !== matchRevision) this.#tallies.set(id, (tally = emptyTally(matchRevision, tally?.minutes)))
    const time = timeOr(sighting.time, now)
    if (time < (tally.eventAt ?? 0)) return tally
    tally.eventAt = time
    if (sighting.sample !== null) this.#samples.set(tally, sighting)
    return tally
  }

  /** Removes the tallies that a commit may store. Call `committed` once it has. */
  takeForCommit(now: number): Tallies {
    const earned = (Math.max(0, now - this.#creditedAt) * BUDGET.perSecond) / 1000
    this.#credit = Math.min(BUDGET.burst, this.#credit + earned)
    this.#creditedAt = now
    const tallies = this.take(Math.floor(this.#credit))
    this.#credit -= tallies.monitors.size
    return tallies
  }

  /** Removes as many tallies as one transaction should store. */
  take(limit = BUDGET.burst): Tallies {
    const monitors = new Map<string, Tally>()
    for (const [id, tally] of this.#tallies) {
      if (monitors.size >= limit) break
      const { monitor, sample } = this.#samples.get(tally) ?? {}
      if (monitor !== undefined) tally.sample = sampleText(monitor, sample!)
      monitors.set(id, tally)
      this.#tallies.delete(id)
    }
    return { monitors, isPartial: this.#tallies.size > 0 }
  }

  committed(uncounted: ReadonlyArray<NewMatch>, now: number): void {
    this.#isAhead = false
    for (const match of uncounted) tallyMatch(this.#tallies, match, now)
  }
}
