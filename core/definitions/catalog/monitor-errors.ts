/* What is wrong with a monitor, as records. Its faults and its `error` derive from them. */
import { Result } from "effect"
import { type StandingFinding, shownTexts } from "../../flow/pipeline/findings.ts"
import { codeOf, mayBeStreak, type SkippedStatus, skippedText } from "../../flow/pipeline/skipped.ts"
import { undecodableText } from "../../flow/pipeline/undecodable.ts"
import { CAUSES, type FaultCode } from "../../model/causes.ts"
import { problemText } from "../../model/problem.ts"
import type { Finding } from "../../plugin/contract/source.ts"
import type { MonitorEntry } from "./catalog.ts"

export interface MonitorProblem {
  readonly code: FaultCode
  /** Tells this problem from the monitor's others with the same code. It stays the same while the text changes. */
  readonly subject: string
  readonly text: string
  /** In ms since 1970, if it is known. */
  readonly since: number | null
  /** The blocks concerned, if the problem is a gap. */
  readonly blocks?: { readonly from: number; readonly to: number }
}

/** Joins distinct texts; null if there are none. */
export const joined = (texts: ReadonlyArray<string | null | undefined>): string | null =>
  [...new Set(texts)].filter((text) => text != null).join("; ") || null

/**
 * How many of a monitor's findings become a problem each. The rest share one, since there can be one for each address.
 */
const SEPARATE_FINDINGS = 20

/** By level: the code of a finding, and that of one about events that wait. */
const FINDING_CODES = {
  error: ["selector_failing", "events_overdue"],
  warning: ["monitor_warning", "events_waiting"],
} as const

const withCode =
  (code: FaultCode) =>
  ({ subject, text, since, isOfService }: StandingFinding): MonitorProblem => ({
    code: isOfService ? "service_unread" : code,
    subject,
    text,
    since,
  })

export const ofFindings = (
  level: Finding["level"],
  all: ReadonlyArray<StandingFinding>,
): ReadonlyArray<MonitorProblem> => {
  const [code, waitCode] = FINDING_CODES[level]
  const waits = all.filter(({ isWait }) => isWait)
  const found = all.filter(({ isWait }) => !isWait)
  const text = joined(shownTexts(found.slice(SEPARATE_FINDINGS)))
  const rest = text === null ? [] : [{ subject: "", text, since: null }]
  return [...waits.map(withCode(waitCode)), ...[...found.slice(0, SEPARATE_FINDINGS), ...rest].map(withCode(code))]
}

const ofSkipped = (
  { ranges, whileDisabled, streak, noun }: SkippedStatus,
  samples: boolean | undefined,
): ReadonlyArray<MonitorProblem> => {
  const gaps = [...ranges, ...whileDisabled].flatMap((range): ReadonlyArray<MonitorProblem> => {
    const { from, to, since = null } = range
    if (streak !== null && mayBeStreak(range) && from >= streak.from) return []
    const code = codeOf(range, samples)
    // Lost events are news each time. A node that loses a sample now and then is one problem.
    const subject = code === "samples_skipped" ? "" : `${since ?? from}`
    return [{ code, subject, text: skippedText(range, noun), since, blocks: { from, to } }]
  })
  if (streak === null) return gaps
  const current = ranges.filter(({ to }) => to >= streak.from)
  const text = joined(current.map((range) => skippedText(range, noun)))
  const code = current.some((range) => range.code === "unserved") ? "blocks_unserved" : "blocks_skipping"
  return text === null ? gaps : [{ code, subject: "", text, since: streak.since }, ...gaps]
}

const ofUndecodable = ({ undecodable: ranges, noun }: SkippedStatus): ReadonlyArray<MonitorProblem> => {
  const text = undecodableText(ranges, noun)
  if (text === null) return []
  const since = Math.min(...ranges.map((range) => range.since ?? 0))
  const blocks = { from: ranges[0]!.from, to: ranges.at(-1)!.to }
  return [{ code: codeOf(ranges[0]!, false), subject: "", text, since, blocks }]
}

const ofPredicate = ({ error: text }: MonitorEntry, since: number | null): ReadonlyArray<MonitorProblem> =>
  text === null ? [] : [{ code: since === null ? "events_unjudged" : "predicate_failing", subject: "", text, since }]

/** Why a monitor misses events, or has missed some. A normal wait is no problem. */
export const problemsOf = (entry: MonitorEntry): ReadonlyArray<MonitorProblem> => {
  const { active } = entry
  if (Result.isFailure(active)) {
    return [{ code: "monitor_invalid", subject: "", text: joined(errorsWithoutWaits(entry))!, since: null }]
  }
  const { findings, skipped, lists, samples } = active.success.compiled
  return [
    ...ofPredicate(entry, findings.failingSince),
    ...ofFindings("error", findings.at("error")),
    ...ofUndecodable(skipped),
    ...ofSkipped(skipped, samples),
    ...Array.from(lists?.errors ?? [], ([subject, text]) => ({
      code: "list_unread" as const,
      subject,
      text,
      since: null,
    })),
  ]
}

/** The texts of a monitor's errors, each cause once, without its normal waits. */
export const errorsWithoutWaits = ({ active, suspended, error }: MonitorEntry): ReadonlyArray<string> => {
  if (Result.isFailure(active)) return active.failure.map(problemText).concat(suspended?.skipped.error ?? [])
  const { findings, skipped, lists } = active.success.compiled
  // The source may have reported the cause of a dead letter or a skip while it still retried.
  const found = findings.problems("error").filter((text) => ![error, skipped.error].some((one) => one?.endsWith(text)))
  return [error, ...found, skipped.error, ...(lists?.errors.values() ?? [])].filter((text) => text !== null)
}

/** A monitor's `error`: why it misses events, and what it waits for. */
export const errorOf = (entry: MonitorEntry): string | null =>
  joined([entry.waitsFor, ...errorsWithoutWaits(entry), Result.getOrUndefined(entry.active)?.compiled.lists?.searching])

/** Whether its `error` tells only of a normal wait. */
export const onlyWaits = (entry: MonitorEntry): boolean =>
  errorOf(entry) !== null && errorsWithoutWaits(entry).length === 0

export interface MonitorError {
  readonly monitor: string
  readonly error: string
  /**
   * Set if the monitor has missed events, but works now.
   *
   * @internal
   */
  readonly isPast?: true
}

/** The enabled monitors that miss events. */
export const errorsByNetwork = (monitors: Iterable<MonitorEntry>): ReadonlyMap<string, ReadonlyArray<MonitorError>> => {
  const byNetwork = new Map<string, Array<MonitorError>>()
  for (const entry of monitors) {
    const { id: monitor, network, enabled } = entry.stored.definition
    const error = enabled ? joined(errorsWithoutWaits(entry)) : null
    if (error === null) continue
    const isPast = problemsOf(entry).every(({ code }) => CAUSES[code].severity === "warning")
    byNetwork.getOrInsert(network, []).push({ monitor, error, ...(isPast && { isPast }) })
  }
  return byNetwork
}
