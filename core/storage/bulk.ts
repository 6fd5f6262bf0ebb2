import type { GatedMatch, GateHit } from "../rules/gates/evaluation.ts"
import type { Cursor } from "../model/cursor.ts"
import type { Anchor } from "../plugin/contract/source.ts"
import type { EventTerms, NewEvent } from "./events.ts"
import type { CommittedRows, NewDelivery } from "./committed-rows.ts"
import type { BulkCall, Writes } from "./queries.ts"

/** The delivery of a retraction, before it gets its `seq`. */
export interface NewRetraction extends Pick<NewDelivery, "sink" | "pk" | "cursor"> {
  readonly state: "pending" | "delivered"
}

/** A hit to store. `kept` is the cursor of the newest member of the emission that consumed it. */
export interface NewHit {
  readonly pk: number
  readonly match: GatedMatch
  kept: Cursor | null
}

/** The stored hits of one key of a gate, with event times `from` to `to`. */
export interface HitRange {
  readonly monitor: string
  readonly revision: string
  readonly key: string
  readonly consumed: 0 | 1
  readonly from: number
  readonly to: number
  /**
   * For a `sum` gate: how far the new hits stay below its limit. The stored hits may be left out if their amounts add
   * up to no more than this.
   */
  readonly remaining: bigint | null
}

export interface BulkInserts {
  /** Allocates `count` increasing numbers, and returns a function that gives the next. */
  readonly takeNumbers: (name: "match" | "delivery" | "died" | "hit", count: number) => () => number
  /** Stores anchors, replacing those of the same primaries. Of several for one primary, the last counts. */
  readonly putAnchors: (anchors: ReadonlyArray<Anchor>) => void
  readonly addMatches: (rows: Pick<CommittedRows, "matches" | "deliveries">, lateness: number, now: number) => void
  readonly addRetractions: (rows: ReadonlyArray<NewRetraction>, now: number) => void
  /** Writes the events of matches, with a delivery for each action that subscribes to the monitor. */
  readonly addEvents: (events: ReadonlyArray<NewEvent>, terms: Partial<EventTerms>, now: number) => void
  /** Writes retraction events for the actions that received each match. Skips matches without an event. */
  readonly retractEvents: (pks: ReadonlyArray<number>, terms: EventTerms, now: number) => void
  /** Wakes the runner of the actions when the transaction has committed. Writing an event does that too. */
  readonly wakeActions: () => void
}

export interface BulkHits {
  /** Keeps the hits that are not stored yet. */
  readonly unstoredHits: (hits: ReadonlyArray<GatedMatch>) => ReadonlyArray<GatedMatch>
  readonly hitsIn: (ranges: ReadonlyArray<HitRange>) => ReadonlyArray<ReadonlyArray<GateHit>>
  readonly addHits: (hits: ReadonlyArray<NewHit>) => void
  /** Marks stored hits as consumed at a cursor, and returns a function that gives their payloads. */
  readonly consumeHits: (kept: ReadonlyMap<number, Cursor>) => (pk: number) => string
}

/**
 * The work on many rows of a network that each database does in its own way: SQLite binds as few values as it can, and
 * PostgreSQL makes as few round trips.
 */
export interface Bulk extends BulkInserts, BulkHits {}

export function* bulk<Name extends keyof Bulk>(
  name: Name,
  ...values: Parameters<Bulk[Name]>
): Writes<ReturnType<Bulk[Name]>> {
  return (yield { method: "bulk", name, values }) as ReturnType<Bulk[Name]>
}

/** Answers a call with one database's implementation. */
export const callBulk = <A>(members: Record<keyof Bulk, (...values: never) => A>, { name, values }: BulkCall): A =>
  Reflect.apply(members[name as keyof Bulk], members, values)
