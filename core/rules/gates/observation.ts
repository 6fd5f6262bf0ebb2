/* What the rules of a gate are given. */
import type { Cursor } from "../../model/cursor.ts"
import type { Fields, JsonObject } from "../../model/fields.ts"
import type { Gate } from "../../model/policy.ts"
import type { Problem } from "../../model/problem.ts"

/** The compiled expressions of a gate. They throw `PredicateFailure`. */
export interface GateExpressions {
  readonly keyOf: (fields: Fields) => string
  /** Shows a key as events show its value. */
  readonly formatKey: (key: string) => string
  /** The key that a person means by a text. Null if no event can have it. */
  readonly parseKey: (text: string) => string | null
  readonly resolves: ((fields: Fields) => boolean) | undefined
  readonly repeatWhen: ((fields: Fields) => boolean) | undefined
  readonly criticalWhen: ((fields: Fields) => boolean) | undefined
  readonly opens: ((fields: Fields) => boolean) | undefined
  readonly amountOf: ((fields: Fields) => bigint) | undefined
  readonly distinctOf: ((fields: Fields) => string) | undefined
  readonly warnings: ReadonlyArray<string>
  readonly tolerated?: ReadonlyArray<Problem>
}

export interface CompiledGate extends GateExpressions {
  readonly gate: Gate
  readonly windowMs: number
}

/** An event that may change the state of a key of an `edge` or `absence` gate. */
export interface Observation {
  readonly monitor: string
  readonly key: string
  /**
   * `fire` and `resolve` are for `edge`, `restart` is a hit of `absence`, and `open` and `close` are for `opens`. `leave` is
   * the departure of a member.
   */
  readonly signal: "fire" | "resolve" | "restart" | "open" | "close" | "leave"
  /** For the signal `fire`: whether the event updates an alert that fires already. */
  readonly isUpdate: boolean
  /** For the signal `fire`: whether the event makes the alert critical. */
  readonly isCritical?: boolean
  readonly cursor: Cursor
  readonly time: number
  /**
   * Makes the event's match id and JSON, which few observations need. On failure it returns null, and the event counts
   * as `undecodable`.
   */
  readonly show: () => { readonly id: string; readonly event: JsonObject } | null
}

/** The lists that limit the keys of a gate. */
export interface KeyLists {
  /** Tests the list in the gate's `keys`, or else the one to which the selector limits the field in `by`. */
  readonly hasKey: (key: string) => boolean
  /** Tests the selector's other lists. Once they drop a firing or opening event, its counterpart may never come. */
  readonly hasEvent: (event: JsonObject) => boolean
  /** Whether a key has left after a version, even if it is back. */
  readonly wasRemovedAfter: (key: string, version: number) => boolean
  /** Whether a value of an event has left one of the other lists after a version. */
  readonly wasEventRemovedAfter: (event: JsonObject, version: number) => boolean
  /** Whether the key of an observation, or a value of an event that would start an alert, has left since its primary. */
  readonly wasRemovedSince: (observation: Observation) => boolean
  readonly version: () => number
  /** The keys that may have joined or left after a version. */
  readonly changedKeys: (version: number) => Iterable<string>
  /** Whether `hasEvent` may have become false for an event after a version. */
  readonly dropsEvents: (version: number) => boolean
}
