/* The order in which a destination gets its backlog. */
import type { Severity } from "../../model/message.ts"
import type { DeliveryRow } from "../../storage/storage.ts"
import type { Unit } from "./unit.ts"

export const URGENCY = { info: 0, warning: 1, critical: 2 } satisfies Record<Severity, number>

export type UrgencyOf = (monitor: string) => number

/** The part of a unit that decides its place in the queue. */
export interface Queued {
  readonly items: ReadonlyArray<{ readonly row: Pick<DeliveryRow, "seq" | "monitor" | "kind"> }>
}

export const withoutPayloads = ({ items }: Unit): Queued => ({
  items: items.map(({ row: { seq, monitor, kind } }) => ({ row: { seq, monitor, kind } })),
})

/**
 * The highest urgency among a unit's rows. A retraction has the highest of all, because it must arrive before the
 * matches of the new fork.
 */
export const urgencyOfUnit = ({ items }: Queued, urgencyOf: UrgencyOf): number =>
  items.reduce(
    (most, { row }) => Math.max(most, row.kind === "retracted" ? URGENCY.critical : urgencyOf(row.monitor)),
    0,
  )

/**
 * Sorts the most urgent first, and counts those above `urgency`. The units of a monitor keep their order, and so do those of
 * each match and alert: a digest of several monitors lends its urgency to the units that must precede it.
 * While urgent units arrive faster than they are sent, the others wait, and with a `MEMORY` buffer so does the checkpoint.
 */
export const byUrgency = <A extends Queued>(units: ReadonlyArray<A>, urgencyOf: UrgencyOf, urgency: number) => {
  const lent = new Map<string, number>()
  const effective: UrgencyOf = (monitor) => lent.get(monitor) ?? urgencyOf(monitor)
  const levels = Object.values(URGENCY).map((): Array<A> => [])
  for (const unit of units.toReversed()) {
    const level = urgencyOfUnit(unit, effective)
    for (const { row } of unit.items) lent.set(row.monitor, level)
    levels[level]!.push(unit)
  }
  return { sorted: levels.flat().toReversed(), above: levels.slice(urgency + 1).flat().length }
}
