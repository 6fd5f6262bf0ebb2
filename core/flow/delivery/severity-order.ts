/*
 * Lets severe deliveries overtake milder ones on their way to a *destination*: a sink that people read, such as a chat or
 * a pager. Its rate is low, so a backlog could delay a critical alert for minutes.
 *
 * For example, 600 `info` matches wait for a chat that takes one message a second. A `critical` match that arrives then is
 * the next to be sent, instead of waiting ten minutes. urgency.ts has the order itself.
 */
import { Effect } from "effect"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { Intake } from "./intake.ts"
import type { Queue } from "./run.ts"
import { byUrgency, URGENCY, type UrgencyOf, urgencyOfUnit } from "./urgency.ts"

interface SeverityOrderOptions {
  readonly intake: Intake<NetworkFault>
  readonly urgencyOf: UrgencyOf
  /** Whether severe units may go first at the moment. */
  readonly isEnabled: () => boolean
  /** The most rows that are taken from the intake at once. */
  readonly maxRows: number
}

/** Makes the part of a worker's `Queue` that orders units by severity. */
export const makeSeverityOrder = ({
  intake,
  urgencyOf,
  isEnabled,
  maxRows,
}: SeverityOrderOptions): Pick<Queue, "overtake" | "countSevere"> => ({
  overtake: (run) => {
    if (!isEnabled() || run.next === run.units.length) return null
    const nextUrgency = urgencyOfUnit(run.units[run.next]!, urgencyOf)
    if (nextUrgency === URGENCY.critical) return null

    return Effect.map(intake.promote(urgencyOf, nextUrgency), (promoted) => {
      if (promoted > 0) run.append(intake.take(Math.min(promoted, maxRows)))
      const unsent = run.units.slice(run.next)
      const hasMoreSevere = unsent.some((unit) => urgencyOfUnit(unit, urgencyOf) > nextUrgency)
      if (hasMoreSevere) run.continueWith(byUrgency(unsent, urgencyOf, nextUrgency).sorted)
      return hasMoreSevere
    })
  },

  countSevere: (units) => {
    if (!isEnabled()) return units.length
    const firstUrgency = urgencyOfUnit(units[0]!, urgencyOf)
    const firstMilder = units.findIndex((unit) => urgencyOfUnit(unit, urgencyOf) < firstUrgency)
    return firstMilder === -1 ? units.length : firstMilder
  },
})
