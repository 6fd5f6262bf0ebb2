import { Array as Arr, Effect, type Tracer } from "effect"
import { digestId } from "../../model/sink-event.ts"
import type { Digest } from "../../storage/storage.ts"
import type { Draining } from "./draining.ts"
import type { WorkItem } from "./work-item.ts"

/** The rows of one envelope: a single row, or the rows of a digest in `seq` order. */
export interface Unit {
  readonly items: ReadonlyArray<WorkItem>
  /** Attempts that are not stored yet, including those of the digest that it was split from. */
  attempts: number
  /** What must be stored before it is sent: nothing, the offered state, or that state together with a new digest id. */
  write: "nothing" | "offered" | "digest"
}

/** The most that is offered to `deliverMany` at once. A digest counts as one row, and the last row may exceed the bytes. */
export const MAX_BACKLOG = { rows: 10_000, bytes: 16 * 2 ** 20 }

const isOffered = ({ row }: WorkItem): boolean => row.state === "offered"

const unitOf = (items: ReadonlyArray<WorkItem>): Unit => ({
  items,
  attempts: 0,
  write: items.every(isOffered) ? "nothing" : "offered",
})

/** Groups items into units. The items of a digest form one unit at the position of the first, even if not adjacent. */
export const toUnits = (items: ReadonlyArray<WorkItem>): Array<Unit> => {
  const units: Array<Array<WorkItem>> = []
  const digests = new Map<string, Array<WorkItem>>()
  for (const item of items) {
    const { digest } = item.row
    const members = digest === null ? undefined : digests.get(digest)
    if (members === undefined) {
      const unit = [item]
      units.push(unit)
      if (digest !== null) digests.set(digest, unit)
    } else members.push(item)
  }
  return units.map(unitOf)
}

/** The unit for collected matches: a digest, or a plain match if there is only one. */
export const unitOfDigest = (items: ReadonlyArray<WorkItem>): Unit => ({
  items,
  attempts: 0,
  write: items.length === 1 ? "offered" : "digest",
})

/** Some rows of a digest, as a digest of their own. It inherits the attempts. */
export const partOf = ({ attempts }: Unit, items: ReadonlyArray<WorkItem>): Unit => ({
  items,
  attempts,
  write: "digest",
})

/** Splits a digest that is too large. */
export const halvesOf = (unit: Unit): ReadonlyArray<Unit> => {
  const middle = Math.ceil(unit.items.length / 2)
  return [unit.items.slice(0, middle), unit.items.slice(middle)].map((half) => partOf(unit, half))
}

export const isRetraction = ({ items }: Unit): boolean => items[0]!.row.kind === "retracted"

/** The attempts that earlier workers have made at a unit, as its rows record them. */
export const storedAttemptsOf = ({ items }: Unit): number =>
  items.reduce((most, { row }) => Math.max(most, row.attempts), 0)

/** The distinct spans in which its rows were written. */
export const spansOf = ({ items }: Unit): ReadonlyArray<Tracer.AnySpan> => [
  ...new Set(items.flatMap(({ span }) => span ?? [])),
]

/** Removes the rows that a drain skips; null if none remain. */
export const withoutSkipped = (unit: Unit, draining: Draining): Unit | null => {
  if (!draining.isBegun) return unit
  const items = unit.items.filter(({ row }) => !draining.skips(row.cursor))
  if (items.length === unit.items.length) return unit
  return items.length === 0 ? null : { ...unit, items }
}

/** The most rows that are offered in one transaction. */
const OFFER = 256

/** The writes that must precede sending the units, split into transactions of a few ms. */
export const offersOf = (
  units: ReadonlyArray<Unit>,
): ReadonlyArray<{ readonly offered: ReadonlyArray<number>; readonly digests: ReadonlyArray<Digest> }> => {
  const offered: Array<number> = []
  const digests: Array<Digest> = []
  for (const { items, write } of units) {
    if (write === "offered") for (const item of items) if (!isOffered(item)) offered.push(item.row.seq)
    if (write === "digest") digests.push({ digest: idOf(items), seqs: items.map(({ row }) => row.seq) })
  }
  return [
    ...Arr.chunksOf(offered, OFFER).map((piece) => ({ offered: piece, digests: [] })),
    ...digests.flatMap(({ digest, seqs }) =>
      Arr.chunksOf(seqs, OFFER).map((piece) => ({ offered: [], digests: [{ digest, seqs: piece }] })),
    ),
  ]
}

const idOf = (items: ReadonlyArray<WorkItem>): string => digestId(items.map(({ row }) => row))

/** Describes a unit for the log. */
export const nameOf = ({ items }: Unit): string => {
  if (items.length > 1) return `delivery of a digest of ${items.length} matches`
  return items[0]!.row.kind === "match" ? "delivery" : "retraction"
}

/** Adds the sink and the unit's match to log lines. */
export const annotateWithUnit = (sink: string, { items }: Unit) => {
  const { monitor, matchId } = items[0]!.row
  return Effect.annotateLogs(items.length === 1 ? { sink, monitor, match: matchId } : { sink, firstMatch: matchId })
}
