import type { Unit } from "./unit.ts"
import { byUrgency, type Queued, type UrgencyOf, withoutPayloads } from "./urgency.ts"

/** The most rows that are looked at in advance. They take about 20 MB. */
const MAX_ROWS = 100_000

/** The units of a stored backlog that were read in search of urgent ones, in the order of sending. It holds no payloads. */
export class LookAhead {
  #units: Array<Queued> = []
  #rows = 0
  /** The number of rows of each monitor, which mostly spares a search. */
  readonly #monitors = new Map<string, number>()

  get units(): ReadonlyArray<Queued> {
    return this.#units
  }

  get isEmpty(): boolean {
    return this.#rows === 0
  }

  get isFull(): boolean {
    return this.#rows >= MAX_ROWS
  }

  add(unit: Unit): void {
    this.#units.push(withoutPayloads(unit))
    this.#count(unit, 1)
  }

  /** Removes the first units. */
  drop(count: number): void {
    for (const unit of this.#units.splice(0, count)) this.#count(unit, -1)
  }

  /** Moves the units above this urgency to the front, and returns their number. */
  promote(urgencyOf: UrgencyOf, urgency: number): number {
    if (![...this.#monitors.keys()].some((monitor) => urgencyOf(monitor) > urgency)) return 0
    const { sorted, above } = byUrgency(this.#units, urgencyOf, urgency)
    this.#units = sorted
    return above
  }

  #count({ items }: Queued, change: 1 | -1): void {
    this.#rows += change * items.length
    for (const { row } of items) {
      const rows = (this.#monitors.get(row.monitor) ?? 0) + change
      if (rows === 0) this.#monitors.delete(row.monitor)
      else this.#monitors.set(row.monitor, rows)
    }
  }
}
