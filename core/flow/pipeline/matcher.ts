import { shortened } from "../../base/text.ts"
import type { PositionNoun } from "../../model/position-noun.ts"
import { thrownText } from "../../plugin/guard/place.ts"
import type { CompiledGate, Observation } from "../../rules/gates/observation.ts"
import type { MonitorLists } from "../lists/monitor-lists.ts"
import { type Cursor, isAfter } from "../../model/cursor.ts"
import { type Fields, hasDeparted, type JsonObject, unreadOf } from "../../model/fields.ts"
import { expectsKeys, isAlertGate } from "../../model/gate.ts"
import type { Problem } from "../../model/problem.ts"
import { incidentKey } from "../../model/incident.ts"
import { encodePayload } from "../../model/sink-event.ts"
import { checked, object, WrongResult } from "../../plugin/guard/shape.ts"
import type { SourceEvent } from "../../plugin/contract/source.ts"
import { type CompiledPredicate, PredicateFailure } from "../../rules/predicate/predicate.ts"
import type { NewMatch } from "../../storage/storage.ts"
import { letterReason } from "../../storage/letter-reason.ts"
import type { Findings } from "./findings.ts"
import type { SkippedStatus } from "./skipped.ts"
import type { Plotted } from "./values/plotted.ts"

/** A monitor as the pipeline runs it: compiled once for each of its revisions. */
export interface CompiledMonitor {
  readonly id: string
  readonly matchRevision: string
  readonly predicate: CompiledPredicate | null
  readonly gate: CompiledGate | null
  /** The problems with which it runs. The API refuses them in a new or changed monitor. */
  readonly tolerated?: ReadonlyArray<Problem>
  /** Whether its events are samples. */
  readonly samples?: boolean | undefined
  /** Whether an event whose `fields` throws only looks like one of its own. */
  readonly hasLookalikes?: boolean | undefined
  /** Whether its selector, and not its plugin, says how events are decoded. */
  readonly isDecodedBySelector?: boolean | undefined
  /** Whether its source can read an event again. */
  readonly isResumable: boolean
  /** Whether texts call its primaries blocks. */
  readonly isChain: boolean
  /** The numbers of its samples that are plotted. Undefined if it has none. */
  readonly plotted?: Plotted | undefined
  /** The lists that it uses. Undefined if it uses none. */
  readonly lists?: MonitorLists | undefined
  /** Tests an event with unread fields against the lists of the predicate, which its source cannot do. */
  readonly mayMatch?: ((fields: Fields) => boolean) | undefined
  readonly render: (fields: Fields) => JsonObject
  readonly matchId: (cursor: Cursor, index: number, fields: Fields) => string
  /** Reads the id of an event's payment. Missing if the selector declares no payments. */
  readonly paymentId?: (fields: Fields) => string | undefined
  /** The path of the field that `paymentId` reads. */
  readonly paymentIdPath?: string
  readonly findings: Findings
  readonly skipped: SkippedStatus
}

/** A monitor's current sinks; null if it was deleted or disabled. */
export type SinksOf = (monitor: string) => ReadonlyArray<string> | null

/** An event that a monitor's selector found. */
export interface Sighting {
  readonly monitor: CompiledMonitor
  readonly cursor: Cursor
  readonly time: number | null
  readonly isHit: boolean
  /** Its fields, if it is a sample that could be read. */
  readonly sample: Fields | null
}

/** An event that did not decode. */
export interface UndecodableEvent {
  readonly primary: number
  /** What texts call that primary. */
  readonly noun: PositionNoun
  readonly reason: string
  /** The monitors that may have lost a match with it. */
  readonly monitors: ReadonlyArray<CompiledMonitor>
  readonly isSample: boolean
}

export interface MatchReport {
  /** Every event that a selector found, in cursor order. */
  readonly sightings: Array<Sighting>
  readonly matches: Array<NewMatch>
  readonly observations: Array<Observation>
  readonly undecodable: Array<UndecodableEvent>
  /** Predicates and gates that could not be evaluated. */
  readonly failures: Array<MatchFailure & { readonly cursor: Cursor }>
  /** The monitors that saw a sample. */
  readonly sampled: Set<string>
  /** The failing monitors that were given an event. */
  readonly retried: Set<CompiledMonitor>
  /** The monitors that have repeated a match of another monitor for the first time. */
  readonly repetitions: Map<CompiledMonitor, { readonly primary: number; readonly reason: string }>
}

/** Why a monitor could not be evaluated for an event. */
export interface MatchFailure {
  readonly monitor: string
  /** The field of the monitor that failed. */
  readonly path: "selector" | "predicate" | "gate" | `gate.${"by" | "distinct" | "of" | "opens" | "resolves"}`
  readonly reason: string
}

/** The text that is shown as the monitor's error. */
export const failureText = ({ path, reason }: Omit<MatchFailure, "monitor">): string =>
  path === "predicate" || path === "selector" ? reason : `${path}: ${reason}`

/** The dead-letter reason. The failures of a gate's expressions also have the `predicate` prefix. */
const deadReason = (failure: Omit<MatchFailure, "monitor">): string => {
  if (failure.path === "selector") return letterReason.permanent(failure.reason)
  return failure.path === "gate" ? letterReason.gate(failure.reason) : letterReason.predicate(failureText(failure))
}

/** A hit, with its gate if there is one, an observation, or a failure. */
type Evaluation = Pick<NewMatch, "gate"> | Pick<Observation, "signal" | "key" | "time"> | Omit<MatchFailure, "monitor">

const signalOf = (
  { gate, resolves, opens }: CompiledGate,
  isHit: boolean,
  fields: Fields,
): Observation["signal"] | null => {
  if (gate.type === "edge") return isHit ? "fire" : (resolves?.(fields) ?? true) ? "resolve" : null
  if (gate.type !== "absence") return null
  if (opens === undefined) return isHit ? "restart" : null
  return opens(fields) ? "open" : isHit ? "close" : null
}

/** The longest reason that is kept for an event that did not decode. A plugin's error may quote the whole event. */
const MAX_REASON = 500

/**
 * Skips an event that does not decode. A plugin that breaks its contract would lose them all, so it stops its network.
 *
 * @param failed `fields` if that function threw, and `kinds` if a value does not have the kind that the selector declares
 */
const skip = (
  event: SourceEvent,
  selecting: ReadonlyArray<CompiledMonitor>,
  failed: "fields" | "kinds",
  error: unknown,
): UndecodableEvent => {
  if (error instanceof WrongResult) throw error
  const reason = shortened(thrownText(error), MAX_REASON)
  const monitors = selecting.filter(({ hasLookalikes }) => failed === "kinds" || hasLookalikes !== true)
  const isSample = event.sample === true || selecting[0]!.samples === true
  // No lasting record tells of a lookalike or of a sample, so the monitor shows them for as long as the process runs.
  const level = failed === "fields" ? "warning" : "error"
  for (const monitor of selecting)
    if (isSample || (failed === "fields" && monitor.hasLookalikes === true))
      monitor.findings.note(`fields ${level}`, { level, problem: `an event was skipped: ${reason}` })
  return { primary: event.cursor.primary, noun: selecting[0]!.skipped.noun, reason, monitors, isSample }
}

const show = (monitor: CompiledMonitor, event: SourceEvent, fields: Fields, report: MatchReport) => {
  try {
    return { id: monitor.matchId(event.cursor, event.index, fields), event: monitor.render(fields) }
  } catch (error) {
    report.undecodable.push(skip(event, [monitor], "kinds", error))
    return null
  }
}

const evaluate = (
  { predicate, mayMatch, gate }: CompiledMonitor,
  fields: Fields,
  time: number | null,
): Evaluation | null => {
  const unread = unreadOf(fields)
  if (unread !== undefined) return mayMatch?.(fields) === false ? null : { path: "selector", reason: unread }
  let path: MatchFailure["path"] = "predicate"
  try {
    const isHit = predicate === null || predicate.evaluate(fields)
    if (gate === null) return isHit ? PLAIN : null
    path = gate.gate.type === "edge" ? "gate.resolves" : "gate.opens"
    const signal = signalOf(gate, isHit, fields)
    if (!isHit && signal === null) return null
    if (time === null) return { path: "gate", reason: "the event has no time" }
    path = "gate.by"
    const key = gate.keyOf(fields)
    if (signal !== null) return { signal, key, time }
    path = "gate.distinct"
    const value = gate.distinctOf?.(fields)
    path = "gate.of"
    return { gate: { gate: gate.gate, key, value, amount: gate.amountOf?.(fields) } }
  } catch (error) {
    if (!(error instanceof PredicateFailure)) throw error
    return { path, reason: error.message }
  }
}

const PLAIN: Evaluation = {}

const WRITTEN = { repeatWhen: "repeat_when", criticalWhen: "critical_when" }

/**
 * Evaluates a gate's `repeat_when` or `critical_when`. A failure is reported and counts as true, so that it neither
 * keeps an alert from firing nor hides news.
 */
const holds = (key: keyof typeof WRITTEN, { gate, findings }: CompiledMonitor, fields: Fields): boolean => {
  try {
    return gate![key]?.(fields) === true
  } catch (error) {
    if (!(error instanceof PredicateFailure)) throw error
    findings.note(key, {
      level: "warning",
      problem: `gate.${WRITTEN[key]} failed, and counted as true: ${error.message}`,
    })
    return true
  }
}

/**
 * The observation that a sampled member has left. Null if the member can have no alert that depends on its samples. The
 * list in `keys` says itself who is expected.
 */
const leaving = ({ gate }: CompiledMonitor, fields: Fields, time: number | null): Evaluation | null => {
  if (gate === null || time === null || !isAlertGate(gate.gate) || expectsKeys(gate.gate)) return null
  try {
    return { signal: "leave", key: gate.keyOf(fields), time }
  } catch (error) {
    if (!(error instanceof PredicateFailure)) throw error
    return null
  }
}

const isHitIn = (verdict: Evaluation | null): boolean =>
  verdict !== null && !("path" in verdict) && !("signal" in verdict && ["resolve", "open"].includes(verdict.signal))

const noteRepetition = (monitor: CompiledMonitor, fields: Fields, { primary }: Cursor, report: MatchReport): void => {
  const { findings } = monitor
  const reason = findings.firstRepetition === null ? findings.repetitionIn?.(fields) : null
  if (reason != null && !report.repetitions.has(monitor)) report.repetitions.set(monitor, { primary, reason })
}

/** The sightings of events after a cursor that the source has dropped, because the predicate is false for them. */
export const missesOf = (
  monitors: ReadonlyMap<string, CompiledMonitor>,
  ruledOut: ReadonlyArray<SourceEvent>,
  after: Cursor | null,
): Array<Sighting> =>
  ruledOut.flatMap(({ cursor, time, interests, fields }) =>
    interests.flatMap((interest) => {
      const monitor = monitors.get(interest)
      if (monitor === undefined || (after !== null && !isAfter(cursor, after))) return []
      const isSelected = monitor.lists?.selects(fields(), cursor.primary) !== false
      return isSelected ? [{ monitor, cursor, time, isHit: false, sample: null }] : []
    }),
  )

export const emptyReport = (): MatchReport => ({
  sightings: [],
  matches: [],
  observations: [],
  undecodable: [],
  failures: [],
  sampled: new Set(),
  retried: new Set(),
  repetitions: new Map(),
})

/**
 * Matches events against the monitors of one version. An event that does not decode is skipped and reported. A failing
 * predicate or gate key never counts as false: the event is committed with the failure, unless it is a sample.
 *
 * @param after events at or before this cursor were already processed and are skipped
 * @param isCritical only critical matches belong to an incident
 * @param report is added to, and returned
 */
export const matchEvents = (
  network: string,
  monitors: ReadonlyMap<string, CompiledMonitor>,
  sinksOf: SinksOf,
  events: ReadonlyArray<SourceEvent>,
  after: Cursor | null,
  isCritical: (monitor: string) => boolean = () => false,
  report = emptyReport(),
): MatchReport => {
  // Events are ordered, so only a prefix is skipped.
  const first = after === null ? 0 : events.findIndex(({ cursor }) => isAfter(cursor, after))
  if (first === -1) return report
  for (const event of first === 0 ? events : events.slice(first)) {
    let fields: Fields | undefined
    for (const interest of event.interests) {
      const monitor = monitors.get(interest)
      if (monitor === undefined) continue
      if (fields === undefined) {
        try {
          fields = checked("the result of fields", object, event.fields())
        } catch (error) {
          const selecting = event.interests.flatMap((id) => monitors.get(id) ?? [])
          report.undecodable.push(skip(event, selecting, "fields", error))
          break
        }
      }
      if (monitor.lists?.selects(fields, event.cursor.primary) === false) continue
      const isSample = monitor.samples === true || event.sample === true
      const isDeparture = hasDeparted(fields)
      const verdict = (isDeparture ? leaving : evaluate)(monitor, fields, event.time)
      if (!isDeparture) {
        if (isSample) report.sampled.add(monitor.id)
        const sample = isSample && unreadOf(fields) === undefined ? fields : null
        report.sightings.push({ monitor, cursor: event.cursor, time: event.time, isHit: isHitIn(verdict), sample })
      }
      if (isSample && !isDeparture) monitor.skipped.noteRead(event.cursor.primary)
      if (monitor.findings.failingSince !== null) report.retried.add(monitor)
      if (verdict === null) continue
      const failure = "path" in verdict ? { monitor: monitor.id, cursor: event.cursor, ...verdict } : null
      if (failure !== null && isSample) {
        report.failures.push(failure)
        continue
      }
      const sinks = sinksOf(monitor.id)
      if (sinks === null) continue
      if (isHitIn(verdict)) noteRepetition(monitor, fields, event.cursor, report)
      if ("signal" in verdict) {
        const lazily = show.bind(null, monitor, event, fields, report)
        const isUpdate = verdict.signal === "fire" && holds("repeatWhen", monitor, fields)
        const isCritical = verdict.signal === "fire" && holds("criticalWhen", monitor, fields)
        const { cursor } = event
        report.observations.push({ monitor: monitor.id, cursor, show: lazily, isUpdate, isCritical, ...verdict })
        continue
      }
      const shown = show(monitor, event, fields, report)
      // An event that does not decode becomes no dead letter, so its record is all that tells of it.
      if (shown === null) continue
      if (failure !== null) report.failures.push(failure)
      const gate = "gate" in verdict ? verdict.gate?.gate : undefined
      const name = gate !== undefined && "incident" in gate && isCritical(monitor.id) ? gate.incident : undefined
      const incident = name && incidentKey(network, name, event.cursor.primary)
      // A total is no payment, although it shows the event of its last hit.
      const paymentId = monitor.gate?.gate.type === "sum" ? undefined : monitor.paymentId?.(fields)
      report.matches.push({
        id: shown.id,
        monitor: monitor.id,
        revision: monitor.matchRevision,
        cursor: event.cursor,
        time: event.time,
        payload: encodePayload({
          id: shown.id,
          monitor: monitor.id,
          network,
          event: shown.event,
          ...(paymentId && { payment_id: paymentId }),
          ...(incident && { incident }),
        }),
        // Without `event`, deliveries read the whole payload.
        event: incident === undefined && paymentId === undefined ? shown.event : undefined,
        sinks,
        ...("path" in verdict ? { failure: deadReason(verdict) } : verdict),
      })
    }
  }
  return report
}
