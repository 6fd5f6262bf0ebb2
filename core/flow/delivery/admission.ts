import type { Throttle } from "../../model/policy.ts"
import { type Reservation, throttleApplies, type ThrottleWindow } from "./throttle.ts"
import type { Unit } from "./unit.ts"

/** The throttle's permission to send the units before `end` now, with the reservation that they use up. */
export interface Admission {
  end: number
  readonly throttle: Throttle | null
  reservation: Reservation
}

/** Admits as many units from `next` on as the throttle allows; null if none. */
export const admit = (
  window: ThrottleWindow,
  throttle: Throttle | null,
  { units, next }: { readonly units: ReadonlyArray<Unit>; readonly next: number },
  now: number,
): Admission | null => {
  if (throttle === null) return { end: units.length, throttle, reservation: window.none }
  const left = window.left(throttle, now)
  let end = next
  let matches = 0
  for (; end < units.length; end++) {
    if (!throttleApplies(units[end]!)) continue
    if (matches === left) break
    matches++
  }
  if (end === next) return null
  return { end, throttle, reservation: matches === 0 ? window.none : window.reserve(throttle, matches, now) }
}

/** Whether the unit at `place` is admitted. It extends the admission by that unit if the throttle allows it. */
export const admits = (
  window: ThrottleWindow,
  admission: Admission,
  units: ReadonlyArray<Unit>,
  place: number,
  now: number,
): boolean => {
  const { end, throttle, reservation } = admission
  if (place < end) return true
  if (throttle !== null && throttleApplies(units[place]!)) {
    if (window.left(throttle, now) === 0) return false
    admission.reservation = { left: reservation.left + window.reserve(throttle, 1, now).left }
  }
  admission.end++
  return true
}
