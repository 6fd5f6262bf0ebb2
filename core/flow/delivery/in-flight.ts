import { Effect, Latch } from "effect"
import { alertOf, followsFiring } from "./envelope.ts"
import { isRetraction, type Unit } from "./unit.ts"

/**
 * The units that a worker is delivering concurrently. Matches may overlap, and so may retractions of different matches.
 * A retraction never overlaps with a match: it waits for earlier matches, and later matches wait for it. A resolution
 * and its retraction wait for the earlier deliveries of their alert, whose receipts they need. So does a reminder. They take a place meanwhile,
 * so that later units can pass them.
 */
export class InFlight {
  /** The units in flight, each with a latch that opens when its delivery ends. */
  readonly #units = new Map<Unit, Latch.Latch>()
  readonly #ended = Latch.makeUnsafe(true)

  get isEmpty(): boolean {
    return this.#units.size === 0
  }

  #mayBegin(unit: Unit, limit: number): boolean {
    if (this.#units.size >= limit) return false
    const [other] = this.#units.keys()
    if (other === undefined) return true
    if (isRetraction(unit) !== isRetraction(other)) return false
    return !isRetraction(unit) || !this.#units.keys().some((each) => isOfSameMatch(each, unit))
  }

  /**
   * Waits for the other units in flight of the alerts that this unit resolves or reminds of. Call it before the next
   * unit begins.
   */
  afterItsAlert(unit: Unit): Effect.Effect<void> {
    if (!unit.items.some(({ row }) => followsFiring(row))) return Effect.void
    const alerts = new Set(unit.items.map(({ row }) => alertOf(row)?.id))
    const earlier = [...this.#units].filter(
      ([other]) => other !== unit && other.items.some(({ row }) => alerts.has(alertOf(row)?.id ?? row.matchId)),
    )
    return Effect.forEach(earlier, ([, ended]) => ended.await, { discard: true })
  }

  /** Waits until the unit may start, then registers it. */
  begin(unit: Unit, limit: () => number): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.#mayBegin(unit, limit())) {
        this.#units.set(unit, Latch.makeUnsafe(false))
        return Effect.void
      }
      return Effect.andThen(this.#next(), this.begin(unit, limit))
    })
  }

  end(unit: Unit): void {
    const ended = this.#units.get(unit)
    this.#units.delete(unit)
    ended?.openUnsafe()
    this.#ended.openUnsafe()
  }

  untilNone(): Effect.Effect<void> {
    return Effect.suspend(() => (this.isEmpty ? Effect.void : Effect.andThen(this.#next(), this.untilNone())))
  }

  /**
   * Waits for the next unit to end. The latch must close in the same step as the caller's check: the scheduler can
   * suspend a fiber between two steps, and an end in that gap would be missed.
   */
  #next(): Effect.Effect<void> {
    this.#ended.closeUnsafe()
    return this.#ended.await
  }
}

const isOfSameMatch = (a: Unit, b: Unit): boolean => a.items[0]!.row.matchId === b.items[0]!.row.matchId
