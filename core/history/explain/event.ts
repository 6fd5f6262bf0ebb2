import { Effect } from "effect"
import { errorText } from "../../base/error-text.ts"
import { isGated } from "../../rules/gates/evaluation.ts"
import { type Fields, hasDeparted, type JsonObject } from "../../model/fields.ts"
import { failureText, type MatchReport, matchEvents } from "../../flow/pipeline/matcher.ts"
import type { SourceEvent } from "../../plugin/contract/source.ts"
import type { Comparison } from "../../rules/predicate/explain-comparisons.ts"
import type { StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import { type Finding, reasonText, sentences } from "./explanation.ts"
import { explainHit, explainObservation } from "./gates.ts"
import { type Explained, type History } from "./history.ts"
import { explainMissing, explainStored } from "./matched.ts"
import { explainWithheld } from "./set-aside.ts"
import { whyUnlisted } from "./unlisted.ts"

/** A selected event, and what the matcher makes of it. */
export interface Evaluated {
  readonly source: SourceEvent
  readonly fields: Fields
  readonly event: JsonObject
  readonly id: string
  readonly report: MatchReport
}

const MAX_COMPARISONS = 20

const DEPARTED =
  "The member has left since the last sample, so it is not read here. That ends its alert, if it has one. These are its last values."

/**
 * Runs the matcher on one event. Returns null if a list of the selector does not hold the event, and the reason if the
 * event does not decode.
 */
export const evaluate = (
  { definition, compiled, sinks }: Explained,
  source: SourceEvent,
): Evaluated | string | null => {
  try {
    const fields = source.fields()
    if (compiled.lists?.selects(fields, source.cursor.primary) === false) return null
    const event = compiled.render(fields)
    const id = compiled.matchId(source.cursor, source.index, fields)
    const report = matchEvents(definition.network, new Map([[compiled.id, compiled]]), () => sinks, [source], null)
    return { source, fields, event, id, report }
  } catch (error) {
    return reasonText(errorText(error))
  }
}

/** Whether the predicate is false, and no gate makes anything of that but a resolution. */
export const isMiss = ({ report: { matches, failures, observations } }: Evaluated): boolean =>
  matches.length + failures.length === 0 && observations.every(({ signal }) => signal === "resolve")

const comparisonText = ({ source, value, failure, operands }: Comparison): string => {
  const known = operands.filter((operand) => operand.value !== null)
  const values = [...new Set(known.map((operand) => `${operand.source} is ${operand.value}`))]
  const result = failure === null ? `is ${value}` : "fails"
  return `\`${source}\` ${result}${values.length === 0 ? "" : ` (${values.join(", ")})`}`
}

export const comparisonsText = (
  { compiled: { predicate, lists } }: Explained,
  { fields, source }: Evaluated,
): string => {
  lists?.selects(fields, source.cursor.primary)
  const { first, count } = predicate!.comparisons(fields, MAX_COMPARISONS)
  return [...first.map(comparisonText), ...(count > first.length ? [`and ${count - first.length} more`] : [])].join(
    "; ",
  )
}

/**
 * Explains one selected event. A stored match takes precedence over today's result, because the monitor or its lists
 * may have been different when the event was read.
 */
export const explainEvent = Effect.fnUntraced(function* (
  monitor: Explained,
  history: History,
  evaluated: Evaluated,
): Effect.fn.Return<Finding, StorageError, Storage> {
  const { compiled } = monitor
  const { id, source, report } = evaluated
  const stored = history.matches.find((match) => match.id === id)
  const [failure] = report.failures
  const [match] = report.matches
  const [observation] = report.observations
  // A read may have worked at the time, but an expression fails whenever it runs.
  const hasFailed = failure !== undefined && failure.path !== "selector" && stored?.revision === compiled.matchRevision
  const past = stored && (yield* explainStored(monitor, stored, history.mayLack.deliveries, hasFailed))

  if (failure !== undefined) {
    const reason = reasonText(failureText(failure))
    const what = { selector: "Its details cannot be read", predicate: "The predicate fails" }[failure.path as string]
    const text = sentences(
      `${what ?? "The gate fails"}: ${reason}.`,
      failure.path === "predicate" && `${comparisonsText(monitor, evaluated)}.`,
      report.sampled.size > 0 && "Such a sample is skipped.",
      past?.text,
    )
    return { ...past, verdict: past?.verdict ?? "PREDICATE_FAILED", text }
  }
  if (past !== undefined && !stored!.isRetracted) return past
  const withheld = yield* explainWithheld(monitor, evaluated.event)
  if (withheld !== null) return { ...past, verdict: isMiss(evaluated) ? "PREDICATE_FALSE" : "MATCHED", text: withheld }

  const unseen =
    history.unseenAt(source.cursor) ?? (yield* whyUnlisted(monitor, evaluated.fields, source.cursor.primary))
  const ofEvent: History = { ...history, unseenAt: () => unseen }
  const now = yield* Effect.suspend((): Effect.Effect<Finding, StorageError, Storage> => {
    if (hasDeparted(evaluated.fields)) return Effect.succeed({ verdict: "NOT_SELECTED", text: DEPARTED })
    if (isMiss(evaluated)) {
      const usesList = compiled.lists?.uses.some(({ path }) => path === "predicate")
      const keepsMined = source.cursor.primary <= (compiled.lists?.timeline.heads?.lastHead ?? -1)
      const text = sentences(
        `The predicate is false: ${comparisonsText(monitor, evaluated)}.`,
        usesList && "Lists count as they are now.",
        usesList && keepsMined && "A removed recipient or sender still counts in the blocks that were unread then.",
      )
      return Effect.succeed({ verdict: "PREDICATE_FALSE", text })
    }
    if (observation !== undefined) return explainObservation(monitor, ofEvent, observation, id)
    if (isGated(match!)) return explainHit(monitor, ofEvent, match)
    return Effect.succeed(explainMissing(monitor, ofEvent, source.cursor))
  })
  return past === undefined ? now : { ...past, verdict: now.verdict, text: `${past.text} As it is now: ${now.text}` }
})
