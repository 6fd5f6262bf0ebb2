import { Effect } from "effect"
import type { Provenance } from "../../model/former-revision.ts"
import { type Message, messageVariable, type Severity } from "../../model/message.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { Alert, Match } from "../../model/sink-event.ts"
import { fitsMonitor, type MatchOrigin, renderMessage } from "./render.ts"
import { SentenceTemplate } from "./sentence.ts"
import { templateOf } from "./words.ts"

export interface MessageOptions {
  /** Whether a reorg has removed the matches. */
  readonly retracted?: boolean
  /** Whether they were made up to test a sink. */
  readonly test?: boolean
  /** Replaces the stored monitor, for the matches of one that is being tested. */
  readonly monitor?: MonitorDefinition | undefined
  /** The provenance of the last match. Without it, the match is looked up if its monitor has changed. */
  readonly provenance?: Provenance
  /** The life to look up; the newest by default. */
  readonly life?: number | undefined
}

/** Renders matches for people, each by the revision of its monitor that made it. Nothing is rendered until it is asked for. */
export interface Messages {
  /**
   * The message of one match, or of the members of a gate's digest. It never fails: without its monitor, network or
   * source plugin, a match still gets a plain message.
   */
  readonly of: (matches: ReadonlyArray<Match>, options?: MessageOptions) => Effect.Effect<Message>
  /** The highest severity that the messages of a monitor can have now. */
  readonly severityOf: (monitor: string) => Severity
  /** The names of the fields that a monitor's events may lack, for the templates of webhooks. Unknown for a deleted monitor. */
  readonly optionalNamesOf?: (monitor: string) => ReadonlyArray<string> | undefined
}

/**
 * The running template of each definition. An edit makes a new definition, and so forgets the old template's problems.
 */
const templates = new WeakMap<MonitorDefinition, SentenceTemplate>()

/** How a monitor's `message` has failed in this process. */
export const messageFailuresOf = (monitor: MonitorDefinition): Pick<SentenceTemplate, "problem" | "delay"> =>
  templates.get(monitor) ?? { problem: null, delay: null }

/** Why a monitor's `message` has ever given way to the default sentence in this process, if it has. */
export const messageProblemOf = (monitor: MonitorDefinition): string | null => {
  const { problem, delay } = messageFailuresOf(monitor)
  return problem ?? delay?.text ?? null
}

/**
 * The default message of some matches, as a variable for a monitor's template. Its text lacks the mark of a resolution
 * or reminder, which the result gets anyway.
 */
const defaultOf = (matches: ReadonlyArray<Match>, origin: MatchOrigin) => {
  const message = renderMessage(matches, origin)
  const marks = message.status !== "match" ? renderMessage(matches, origin, { sentence: "." }).text.length - 1 : 0
  return messageVariable({ ...message, text: message.text.slice(marks) })
}

/** Whether a name appears in a template's expressions or statements. Its plain text may have the same word. */
const reads = (template: string, name: RegExp): boolean =>
  template
    .split(/\{[{%]/)
    .slice(1)
    .some((part) => name.test(part.split(/[}%]\}/, 1)[0]!))

/** Whether a template has words for the end of an alert, and cannot tell this end from a recovery. */
const assumesRecovery = (template: string, { reason }: Alert): boolean =>
  reads(template, /\b(?:alert|message)\W+status\b/) &&
  !reads(template, /\blapsed\b/) &&
  !(reason !== undefined && reads(template, /\balert\W+reason\b/))

/**
 * Renders a monitor's `message` for its matches. Returns null if the template fails, and undefined if the monitor has
 * none that applies.
 */
const sentenceOf = Effect.fnUntraced(function* (
  matches: ReadonlyArray<Match>,
  origin: MatchOrigin,
  monitor: MonitorDefinition | undefined,
) {
  const { id, network, event, alert, sum, count } = matches.at(-1)!
  if (monitor?.message === undefined || !fitsMonitor(alert, origin)) return undefined
  const message = defaultOf(matches, origin)
  if (message.lapsed && assumesRecovery(monitor.message, alert!)) return undefined
  if (!templates.has(monitor))
    templates.set(monitor, new SentenceTemplate(monitor.id, templateOf(monitor.message, origin)))
  const variables = {
    type: "match",
    id,
    monitor: monitor.id,
    network,
    event,
    alert,
    sum,
    count,
    matches: /\bmatches\b/.test(monitor.message) ? matches : undefined,
    message,
  }
  const sentence = yield* templates.get(monitor)!.render(JSON.stringify(variables))
  if (sentence === null) return null
  const hidesOthers = matches.length > 1 && !reads(monitor.message, /\b(?:matches|message\.text)\b/)
  return hidesOthers ? `${sentence} (the last of ${matches.length} matches)` : sentence
})

/** Renders a message, with the monitor's own sentence if it has one that works. */
export const messageOf = (
  matches: ReadonlyArray<Match>,
  origin: MatchOrigin,
  options: MessageOptions = {},
): Effect.Effect<Message> =>
  sentenceOf(matches, origin, origin.monitor).pipe(
    Effect.flatMap((own) => (own === null ? sentenceOf(matches, origin, origin.correction) : Effect.succeed(own))),
    Effect.map((sentence) => renderMessage(matches, origin, { ...options, sentence: sentence ?? undefined })),
  )
