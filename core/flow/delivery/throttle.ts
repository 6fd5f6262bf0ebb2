import { Effect } from "effect"
import { Signal } from "../../base/signal.ts"
import type { Throttle } from "../../model/policy.ts"
import type { Match } from "../../model/sink-event.ts"
import { letterReason } from "../../storage/letter-reason.ts"
import { isRetraction, type Unit } from "./unit.ts"

export const isResolvedByChange = (payload: string): boolean =>
  payload.includes('"reason"') && (JSON.parse(payload) as Match).alert?.reason !== undefined

/**
 * Whether a unit counts towards the throttle. Retractions do not, and nor do the resolutions that a change of a monitor
 * causes for all its alerts at once. Both only undo what was sent.
 */
export const throttleApplies = (unit: Unit): boolean =>
  !isRetraction(unit) && !unit.items.some(({ row }) => isResolvedByChange(row.payload))

/** Admitted deliveries that have not ended. The unused part is given back. */
export interface Reservation {
  left: number
}

/**
 * Counts deliveries of matches to one sink in fixed windows. A window opens with the first delivery that it admits, and
 * does not count as opened if all of them fail. Deliveries in flight at the end of a window count towards the next one,
 * so no window has more successes than allowed. Times are in ms.
 *
 * The count is not stored, so a restart, a rewind or a change of the sink's buffer clears it.
 */
export class ThrottleWindow {
  #openedAt = 0
  /** Deliveries that succeeded in the window. */
  #spent = 0
  /** Deliveries in flight, from any window. */
  #reserved = 0
  readonly #changed = new Signal()

  readonly none: Reservation = { left: 0 }

  #isOver({ windowMs }: Throttle, now: number): boolean {
    // A clock that was set back must not make the window longer.
    return this.#spent + this.#reserved === 0 || now - this.#openedAt >= windowMs || now < this.#openedAt
  }

  #open(throttle: Throttle, now: number): void {
    if (!this.#isOver(throttle, now)) return
    this.#openedAt = now
    this.#spent = 0
  }

  /** How many deliveries may begin now. */
  left(throttle: Throttle, now: number): number {
    const spent = this.#isOver(throttle, now) ? 0 : this.#spent
    return Math.max(0, throttle.maxDeliveries - spent - this.#reserved)
  }

  /** The longest wait until a delivery may begin. Infinite if only the end of a delivery in flight can make room. */
  waitMs(throttle: Throttle, now: number): number {
    if (this.left(throttle, now) > 0) return 0
    return this.#isOver(throttle, now) ? Number.POSITIVE_INFINITY : this.#openedAt + throttle.windowMs - now
  }

  /** Completes when the next delivery in flight ends. Read it before calling `waitMs`. */
  get changed(): Effect.Effect<void> {
    return this.#changed.next
  }

  /** Admits deliveries. The caller must not exceed `left`. */
  reserve(throttle: Throttle, deliveries: number, now: number): Reservation {
    this.#open(throttle, now)
    this.#reserved += deliveries
    return { left: deliveries }
  }

  /** Counts a success in the current window. */
  spend(throttle: Throttle, reservation: Reservation, now: number): void {
    this.#open(throttle, now)
    reservation.left--
    this.#reserved--
    this.#spent++
    this.#changed.notify()
  }

  /** Releases the deliveries that failed or were not made. */
  giveBack(reservation: Reservation): void {
    if (reservation.left === 0) return
    this.#reserved -= reservation.left
    reservation.left = 0
    this.#changed.notify()
  }
}

/** The dead-letter reason for a throttled match. */
export const throttledReason = ({ maxDeliveries, windowMs }: Throttle): string =>
  letterReason.throttled(
    `policy allows ${maxDeliveries} deliveries per ${windowMs}ms; replay this dead letter to deliver it`,
  )
