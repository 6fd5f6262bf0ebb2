/*
 * Evaluates one monitor's predicate and gate expressions on one event. matcher.ts turns the result into a match or an
 * observation. Nothing here knows earlier events: a gate's counts and alerts are applied later, at the commit.
 *
 *   the monitor's gate         the predicate is true       the predicate is false
 *   none                       a hit                       a miss
 *   `edge`                     the signal `fire`           the signal `resolve`, or a miss if `resolves` is false
 *   `absence`                  the signal `restart`        a miss
 *   ... if `opens` is true     the signal `open`           the signal `open`
 *   ... if `opens` is false    the signal `close`          a miss
 *   any other, such as `sum`   a hit with its gate's key   a miss
 *
 * For example, an `edge` gate has the predicate `health < 100` and `resolves: health > 110`. A health of 95 gives `fire`,
 * 105 is a miss, which leaves the alert as it is, and 120 gives `resolve`.
 *
 * An expression that cannot be evaluated gives a failure, never a miss, because a miss would hide the event.
 */
import { type Fields, unreadOf } from "../../model/fields.ts"
import { expectsKeys, isAlertGate } from "../../model/gate.ts"
import type { CompiledGate, Observation } from "../../rules/gates/observation.ts"
import { type CompiledPredicate, PredicateFailure } from "../../rules/predicate/predicate.ts"
import type { NewMatch } from "../../storage/storage.ts"
import type { Findings } from "./findings.ts"

/** The compiled expressions of a monitor. */
export interface MonitorExpressions {
  readonly predicate: CompiledPredicate | null
  readonly gate: CompiledGate | null
  /** Tests an event with unread fields against the lists of the predicate, which its source cannot do. */
  readonly mayMatch?: ((fields: Fields) => boolean) | undefined
}

/** Why a monitor could not be evaluated for an event. */
export interface EvaluationFailure {
  /** The field of the monitor that failed. */
  readonly path: "selector" | "predicate" | "gate" | `gate.${"by" | "distinct" | "of" | "opens" | "resolves"}`
  readonly reason: string
}

/** The event does not concern the monitor. */
interface Miss {
  readonly _tag: "Miss"
}

/** The predicate is true. If the monitor has a gate, that decides at the commit whether the hit becomes a match. */
export interface Hit extends Pick<NewMatch, "gate"> {
  readonly _tag: "Hit"
}

/** The event may start or end an alert of an `edge` or `absence` gate. */
export interface Signal extends Pick<Observation, "signal" | "key" | "time"> {
  readonly _tag: "Signal"
}

/** It is unknown whether the event is a hit. */
export interface Failure extends EvaluationFailure {
  readonly _tag: "Failure"
}

export type Evaluation = Miss | Hit | Signal | Failure

// The two usual results are constants, so that they cost no allocation for each event.
const MISS: Miss = { _tag: "Miss" }
const HIT_WITHOUT_GATE: Hit = { _tag: "Hit" }

/** What an event means to an `edge` or `absence` gate. Null if it means nothing, and for other gates. */
const signalOf = (
  { gate, resolves, opens }: CompiledGate,
  isHit: boolean,
  fields: Fields,
): Observation["signal"] | null => {
  if (gate.type === "edge") {
    if (isHit) return "fire"
    const isResolved = resolves?.(fields) ?? true
    return isResolved ? "resolve" : null
  }
  if (gate.type !== "absence") return null
  if (opens === undefined) return isHit ? "restart" : null
  if (opens(fields)) return "open"
  return isHit ? "close" : null
}

/** Evaluates a monitor on an event. `time` is the event's, which every gate needs. */
export const evaluate = (
  { predicate, mayMatch, gate }: MonitorExpressions,
  fields: Fields,
  time: number | null,
): Evaluation => {
  // The source could not read some fields, as when a call that provides them has failed.
  const unreadReason = unreadOf(fields)
  if (unreadReason !== undefined) {
    const isRuledOut = mayMatch?.(fields) === false
    return isRuledOut ? MISS : { _tag: "Failure", path: "selector", reason: unreadReason }
  }

  // `path` names the expression that runs next. One `try` then serves them all, without a closure for each.
  let path: EvaluationFailure["path"] = "predicate"
  try {
    const isHit = predicate === null || predicate.evaluate(fields)
    if (gate === null) return isHit ? HIT_WITHOUT_GATE : MISS

    path = gate.gate.type === "edge" ? "gate.resolves" : "gate.opens"
    const signal = signalOf(gate, isHit, fields)
    if (!isHit && signal === null) return MISS
    if (time === null) return { _tag: "Failure", path: "gate", reason: "the event has no time" }

    path = "gate.by"
    const key = gate.keyOf(fields)
    if (signal !== null) return { _tag: "Signal", signal, key, time }

    path = "gate.distinct"
    const value = gate.distinctOf?.(fields)
    path = "gate.of"
    const amount = gate.amountOf?.(fields)
    return { _tag: "Hit", gate: { gate: gate.gate, key, value, amount } }
  } catch (error) {
    if (!(error instanceof PredicateFailure)) throw error
    return { _tag: "Failure", path, reason: error.message }
  }
}

/**
 * Evaluates a departure: the event that says that a sampled member, such as a borrower who has repaid, has no more
 * samples. It gives the signal `leave`, which ends the member's alert, or a miss if there can be no such alert.
 */
export const evaluateDeparture = ({ gate }: MonitorExpressions, fields: Fields, time: number | null): Evaluation => {
  if (gate === null || time === null || !isAlertGate(gate.gate)) return MISS
  // This gate knows in advance which keys it expects, as from the list in `keys`. A departure does not change those.
  if (expectsKeys(gate.gate)) return MISS
  try {
    return { _tag: "Signal", signal: "leave", key: gate.keyOf(fields), time }
  } catch (error) {
    if (!(error instanceof PredicateFailure)) throw error
    return MISS
  }
}

/** Whether a result counts as a hit of the monitor. Every signal does, except `resolve` and `open`. */
export const countsAsHit = (evaluation: Evaluation): boolean => {
  if (evaluation._tag === "Signal") return evaluation.signal !== "resolve" && evaluation.signal !== "open"
  return evaluation._tag === "Hit"
}

/** The further conditions of a gate that fires, with the names that they have in a definition. */
const CONDITION_NAMES = { repeatWhen: "repeat_when", criticalWhen: "critical_when" }

/**
 * Evaluates a gate's `repeat_when` or `critical_when`, and returns false if the gate lacks it. A failure is shown as a
 * warning and counts as true, so that it neither keeps an alert from firing nor hides an update.
 */
export const gateConditionHolds = (
  condition: keyof typeof CONDITION_NAMES,
  gate: CompiledGate,
  fields: Fields,
  findings: Findings,
): boolean => {
  try {
    return gate[condition]?.(fields) === true
  } catch (error) {
    if (!(error instanceof PredicateFailure)) throw error
    findings.note(condition, {
      level: "warning",
      problem: `gate.${CONDITION_NAMES[condition]} failed, and counted as true: ${error.message}`,
    })
    return true
  }
}
