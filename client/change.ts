/* These types repeat some of the runtime's, so that a program can use the client without Effect's declarations. */

/** A place in a network, ordered by `primary`, then `secondary`. On a chain, `primary` is the block number. */
export interface Cursor {
  readonly primary: number
  readonly secondary: number
}

/**
 * Says that a match of an `edge` or `absence` gate begins or ends an alert, or is a reminder of it.
 * A resolution is a match of its own, so it comes as an `apply`, not as a `revert`. An alert is open while you hold the
 * match that fired it, and no resolution with the same `id`.
 */
export interface Alert {
  readonly status: "firing" | "resolved"
  /** The value of the gate's `by`; empty without one. */
  readonly key: string
  /** When the predicate began to hold, or the absence began, in seconds since 1970. */
  readonly since: number
  /** The id of the firing match. */
  readonly id: string
  /** Set if the match says that the alert still fires. It counts from 1. */
  readonly reminder?: number
  /** Set if that reminder has a new event. */
  readonly update?: true
  /** Set if something other than an event resolved it, such as `monitor_edited`. */
  readonly reason?: string
}

/** An event as JSON, with large integers as decimal strings. Its fields depend on the monitor's selector. */
export type AnyEvent = any

/** An event's type as it arrives. A typed monitor's amounts are `bigint` in the runtime, but text in JSON. */
type AsJson<Value> = Value extends bigint
  ? string
  : Value extends string | number | boolean | null | undefined
    ? Value
    : unknown extends Value
      ? Value
      : { [Key in keyof Value]: AsJson<Value[Key]> }

/** An event that a monitor has matched, as a consumer gets it. `Event` is the type of the monitor's events. */
export interface Match<Event = AnyEvent> {
  /** The match's id. It is the same whenever the same monitor matches the same event. */
  readonly id: string
  readonly monitor: string
  readonly network: string
  /**
   * Where it was found. Store it with `network`: a reset names the matches to undo by these two. The matches that a
   * `threshold` gate sends together all have the cursor of the last one, so that a reset undoes all of them or none.
   */
  readonly cursor: Cursor
  readonly event: AsJson<Event>
  /** The id of the payment that the match reports, if its selector includes `payment`. Other matches may report it too. */
  readonly payment_id?: string
  readonly alert?: Alert
  /** For a `sum` gate: the total as a decimal string, and the number of hits in it. */
  readonly sum?: string
  readonly count?: number
}

/**
 * What a consumer must do to stay equal to the chain: count a match, undo one, or undo all matches of a network whose
 * cursor is after `after`. After a reset, those that still hold are applied again.
 */
export type Change<Event = AnyEvent> =
  | { readonly type: "apply"; readonly match: Match<Event> }
  | { readonly type: "revert"; readonly matchId: string }
  | { readonly type: "reset"; readonly network: string; readonly after: Cursor }

/** Whether `a` comes after `b`. A reset undoes a match of its network if `isAfter(match.cursor, reset.after)`. */
export const isAfter = (a: Cursor, b: Cursor): boolean => (a.primary - b.primary || a.secondary - b.secondary) > 0
