import { type Cursor, isAfter } from "../model/cursor.ts"
import { type Fields, type JsonObject, unreadOf } from "../model/fields.ts"
import type { Gate } from "../model/policy.ts"
import { encodePayload } from "../model/sink-event.ts"
import type { SourceEvent } from "../plugin/source.ts"
import type { CompiledKey } from "../predicate/key.ts"
import { type CompiledPredicate, PredicateFailure } from "../predicate/predicate.ts"
import type { NewMatch } from "../storage/storage.ts"
import type { DecodingStatus } from "./decoding-status.ts"
import type { SkippedStatus } from "./skipped.ts"

/** A monitor as the pipeline runs it: compiled once for each of its revisions. */
export interface CompiledMonitor {
  readonly id: string
  readonly matchRevision: string
  readonly predicate: CompiledPredicate | null
  readonly gate: CompiledGate | null
  /** Whether its events are samples. */
  readonly samples?: boolean | undefined
  readonly render: (fields: Fields) => JsonObject
  readonly matchId: (cursor: Cursor, index: number, fields: Fields) => string
  readonly decoding: DecodingStatus
  readonly skipped: SkippedStatus
}

/** A gate with its key function. Each key has its own count or window. */
export interface CompiledGate extends CompiledKey {
  readonly gate: Gate
}

/** A monitor's current sinks; null if it was deleted or disabled. */
export type SinksOf = (monitor: string) => ReadonlyArray<string> | null

export interface MatchReport {
  readonly matches: Array<NewMatch>
  /** Events that did not decode, one reason each at most. */
  readonly undecodable: Array<string>
  /** Predicates and gates that could not be evaluated. */
  readonly failures: Array<MatchFailure>
  /** The monitors that saw a sample. */
  readonly sampled: Set<string>
}

/** Why a monitor could not be evaluated for an event. */
export interface MatchFailure {
  readonly monitor: string
  /** The field of the monitor that failed. */
  readonly path: "selector" | "predicate" | "gate" | "gate.by"
  readonly reason: string
}

const describe = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** The text that is shown as the monitor's error. */
export const failureText = ({ path, reason }: Omit<MatchFailure, "monitor">): string =>
  path === "predicate" || path === "selector" ? reason : `${path}: ${reason}`

/** The dead-letter reason. A gate's key is an expression, so its failures also have the `predicate` prefix. */
const deadReason = (failure: Omit<MatchFailure, "monitor">): string =>
  `permanent: ${failure.path === "gate" || failure.path === "selector" ? "" : "predicate: "}${failureText(failure)}`

/** A hit, with its gate if there is one, or a failure. Both are minted. */
type Verdict = Pick<NewMatch, "gate"> | Omit<MatchFailure, "monitor">

const evaluate = ({ predicate, gate }: CompiledMonitor, fields: Fields, time: number | null): Verdict | null => {
  const unread = unreadOf(fields)
  if (unread !== undefined) return { path: "selector", reason: unread }
  let path: MatchFailure["path"] = "predicate"
  try {
    if (predicate !== null && !predicate.evaluate(fields)) return null
    if (gate === null) return PLAIN
    if (time === null) return { path: "gate", reason: "the event has no time" }
    path = "gate.by"
    return { gate: { gate: gate.gate, key: gate.keyOf(fields) } }
  } catch (error) {
    if (!(error instanceof PredicateFailure)) throw error
    return { path, reason: error.message }
  }
}

const PLAIN: Verdict = {}

/**
 * Matches events against the monitors of one version. An event that does not decode is skipped and reported. A failing
 * predicate or gate key never counts as false: the event is minted with the failure, unless it is a sample.
 *
 * @param after events at or before this cursor were already processed and are skipped
 */
export const matchEvents = (
  network: string,
  monitors: ReadonlyMap<string, CompiledMonitor>,
  sinksOf: SinksOf,
  events: ReadonlyArray<SourceEvent>,
  after: Cursor | null,
): MatchReport => {
  const report: MatchReport = { matches: [], undecodable: [], failures: [], sampled: new Set() }
  // Events are ordered, so only a prefix is skipped.
  const first = after === null ? 0 : events.findIndex(({ cursor }) => isAfter(cursor, after))
  if (first === -1) return report
  for (const event of first === 0 ? events : events.slice(first)) {
    let fields: Fields | undefined
    const skip = (error: unknown) => report.undecodable.push(describe(error))
    for (const interest of event.interests) {
      const monitor = monitors.get(interest)
      if (monitor === undefined) continue
      if (fields === undefined) {
        try {
          fields = event.fields()
        } catch (error) {
          skip(error)
          break
        }
      }
      if (monitor.samples === true) report.sampled.add(monitor.id)
      const verdict = evaluate(monitor, fields, event.time)
      if (verdict === null) continue
      if ("path" in verdict) {
        report.failures.push({ monitor: monitor.id, ...verdict })
        if (monitor.samples === true) continue
      }
      const sinks = sinksOf(monitor.id)
      if (sinks === null) continue
      try {
        const id = monitor.matchId(event.cursor, event.index, fields)
        const rendered = monitor.render(fields)
        report.matches.push({
          id,
          monitor: monitor.id,
          revision: monitor.matchRevision,
          cursor: event.cursor,
          time: event.time,
          payload: encodePayload({ id, monitor: monitor.id, network, event: rendered }),
          event: rendered,
          sinks,
          ...("path" in verdict ? { failure: deadReason(verdict) } : verdict),
        })
      } catch (error) {
        // The fields do not have the types that the selector declares.
        skip(error)
      }
    }
  }
  return report
}
