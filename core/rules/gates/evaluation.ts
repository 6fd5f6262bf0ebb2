import { compareCursors, type Cursor } from "../../model/cursor.ts"
import { windowOf } from "../../model/gate.ts"
import type { Gate } from "../../model/policy.ts"
import { encodePayload, type Match } from "../../model/sink-event.ts"
import type { NewMatch } from "./emission.ts"

/** A hit of a gated monitor, before it is stored. */
export type GatedMatch = NewMatch & Required<Pick<NewMatch, "gate">> & { readonly time: number }

export const isGated = (match: NewMatch): match is GatedMatch =>
  match.gate !== undefined && match.failure === undefined && match.time !== null

/** The key of the session that a hit belongs to. */
export const sessionOf = ({ monitor, revision, gate: { key } }: GatedMatch): string =>
  JSON.stringify([monitor, revision, key])

/** The part of a hit that a session needs. */
export interface GateHit {
  /** The key of its row. */
  readonly pk: number
  readonly id: string
  readonly cursor: Cursor
  /** Event time, in ms since 1970. */
  readonly time: number
  /** What the hit adds to the total of a `sum` gate. */
  readonly amount?: bigint | undefined
  /** The hit's value of the gate's `distinct` expression. */
  readonly value?: string | undefined
}

export const newHit = (pk: number, { id, cursor, time, gate }: GatedMatch): GateHit => ({
  pk,
  id,
  cursor,
  time,
  amount: gate.amount,
  value: gate.value,
})

/** Evaluates a gate for the hits of one key within one transaction. The caller reads and writes the rows. */
export interface GateSession {
  /**
   * Adds a hit. Returns the hits that it consumes by completing an emission, in cursor order. Otherwise the hit is `held`
   * (store it) or `discarded` (do not).
   */
  readonly add: (hit: GateHit) => ReadonlyArray<GateHit> | "held" | "discarded"
  /**
   * Held hits that are no longer needed, by `pk`. Store each as consumed at its cursor here, so that a rollback of the
   * hit that took its place holds it again.
   */
  readonly replaced?: ReadonlyMap<number, Cursor>
}

const inOrder = (a: GateHit, b: GateHit): number =>
  compareCursors(a.cursor, b.cursor) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0)

/** The hits that count: with `distinct`, the last of each value. */
const counted = (hits: ReadonlyArray<GateHit>): ReadonlyArray<GateHit> => {
  if (hits[0]?.value === undefined) return hits
  const last = new Map(hits.map((hit) => [hit.value, hit]))
  return hits.filter((hit) => last.get(hit.value) === hit)
}

/**
 * Finds hits of which at least `count` count, including the last one, whose times fit in the window. Picks the earliest such window.
 * @param hits in cursor order
 */
const enough = (
  hits: ReadonlyArray<GateHit>,
  { count, windowMs }: Gate & { readonly type: "threshold" },
): ReadonlyArray<GateHit> | null => {
  const newest = hits.at(-1)!.time
  const near = hits.filter(({ time }) => Math.abs(newest - time) <= windowMs)
  if (near.length < count || counted(near).length < count) return null
  if (near.every(({ time }) => time <= newest)) return near
  // Times are not monotonic, so the hits on both sides of the newest may span more than the window.
  const times = near.map(({ time }) => time).toSorted((a, b) => a - b)
  const windowFrom = (from: number) => near.filter(({ time }) => from <= time && time - from <= windowMs)
  const from = times.find(
    (time, i) =>
      time <= newest && times[i + count - 1]! - time <= windowMs && counted(windowFrom(time)).length >= count,
  )
  return from === undefined ? null : windowFrom(from)
}

/**
 * Finds a hit between two others that span at most the window. Every window that has it has one of those too, so not even
 * a late hit needs it. Without such hits, a value has at most two in any window. Its row stays until it is pruned, so that
 * it is recognised if it is read again.
 * @param hits of one value, in cursor order
 */
const spareAmong = (hits: ReadonlyArray<GateHit>, windowMs: number): number =>
  hits.findIndex(({ time }, i) => {
    const before = hits[i - 1]?.time ?? NaN
    const after = hits[i + 1]?.time ?? NaN
    return before <= time && time <= after && after - before <= windowMs
  })

/**
 * `threshold`: a hit is counted with the earlier unconsumed hits. When `count` of them fit in the window, they become
 * one emission. A late hit is inserted at its cursor, so it may complete the count of a later held hit.
 * @param held the unconsumed hits, in any order
 */
const threshold = (gate: Gate & { readonly type: "threshold" }, held: ReadonlyArray<GateHit>): GateSession => {
  let open = held.toSorted(inOrder)
  const replaced = new Map<number, Cursor>()
  const dropSpare = (value: string): void => {
    const same = open.filter((hit) => hit.value === value)
    const at = spareAmong(same, gate.windowMs)
    if (at === -1) return
    replaced.set(same[at]!.pk, same[at + 1]!.cursor)
    open.splice(open.indexOf(same[at]!), 1)
    dropSpare(value)
  }
  return {
    replaced,
    add: (hit) => {
      const at = open.findLastIndex((earlier) => inOrder(earlier, hit) < 0) + 1
      open.splice(at, 0, hit)
      for (let i = at; i < open.length; i++) {
        const members = enough(open.slice(0, i + 1), gate)
        if (members === null) continue
        const consumed = new Set(members)
        open = open.filter((other) => !consumed.has(other))
        return members
      }
      if (hit.value !== undefined) dropSpare(hit.value)
      return "held"
    },
  }
}

/**
 * `max_once`: a hit passes and opens a window at its time. Hits inside an open window are discarded.
 * @param openers hits that opened a window
 */
const maxOnce = (windowMs: number, openers: ReadonlyArray<GateHit>): GateSession => {
  const opened = openers.map(({ time }) => time)
  return {
    add: (hit) => {
      if (opened.some((time) => time <= hit.time && hit.time < time + windowMs)) return "discarded"
      opened.push(hit.time)
      return [hit]
    },
  }
}

const totalOf = (hits: ReadonlyArray<GateHit>): bigint => hits.reduce((total, { amount }) => total + amount!, 0n)

/**
 * `sum`: a hit is added to the earlier unconsumed hits within the window. If the total exceeds the limit, all of them are
 * consumed. A late hit is inserted at its cursor, so a later held hit may be the one that exceeds it.
 * @param held the unconsumed hits, in any order
 */
const sum = (above: bigint, windowMs: number, held: ReadonlyArray<GateHit>): GateSession => {
  const open = held.toSorted((a, b) => compareCursors(a.cursor, b.cursor) || a.pk - b.pk)
  /** A window that slides over `open`, from `first` up to but not including `end`. */
  let first = 0
  let end = 0
  let total = 0n
  return {
    add: (hit) => {
      const at = open.findLastIndex(({ cursor }) => compareCursors(cursor, hit.cursor) <= 0) + 1
      open.splice(at, 0, hit)
      if (at < end) [first, end, total] = [0, 0, 0n]
      while (end < open.length) {
        const newest = open[end++]!
        total += newest.amount!
        while (newest.time - open[first]!.time > windowMs) total -= open[first++]!.amount!
        if (total <= above || end <= at) continue
        const members = open.splice(first, end - first)
        ;[first, end, total] = [0, 0, 0n]
        return members
      }
      return "held"
    },
  }
}

/** The matches that consumed hits become: those that count, or for a `sum` the last one with the total. */
export const matchesOf = (
  { type }: Gate,
  consumed: ReadonlyArray<GateHit>,
  toMatch: (hit: GateHit) => NewMatch,
): ReadonlyArray<NewMatch> => {
  if (type !== "sum") return counted(consumed).map(toMatch)
  // Without `event`, deliveries read the whole payload.
  const { event: _, payload, ...match } = toMatch(consumed.at(-1)!)
  const total = { sum: String(totalOf(consumed)), count: consumed.length }
  return [{ ...match, payload: encodePayload({ ...(JSON.parse(payload) as Match), ...total }) }]
}

/**
 * Creates the session of a key.
 * @param recorded the stored hits within `reachOf`: window openers for `max_once`, otherwise held hits
 */
export const gateSession = (gate: Gate, recorded: ReadonlyArray<GateHit>): GateSession => {
  if (gate.type === "threshold") return threshold(gate, recorded)
  return gate.type === "sum" ? sum(BigInt(gate.above), windowOf(gate), recorded) : maxOnce(windowOf(gate), recorded)
}

/** The inclusive range of event times in which stored hits can affect hits with these times. */
export const reachOf = (gate: Gate, times: ReadonlyArray<number>): { readonly from: number; readonly to: number } => {
  const first = Math.min(...times)
  const last = Math.max(...times)
  // A late hit may complete the count of a later hit, which has a window of its own.
  const windows = gate.type === "threshold" ? 2 : 1
  return { from: first - windows * windowOf(gate), to: last + windows * windowOf(gate) }
}

/**
 * For a `sum`, the total that the stored hits may have without any of these hits exceeding the limit; otherwise null. Up
 * to that total the stored hits need not be read, and the database adds them up much faster than it returns them.
 */
export const remainingOf = (hits: ReadonlyArray<GatedMatch>): bigint | null => {
  const { gate } = hits[0]!.gate
  return gate.type === "sum" ? hits.reduce((remaining, hit) => remaining - hit.gate.amount!, BigInt(gate.above)) : null
}
