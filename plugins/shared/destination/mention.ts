/*
 * The key `mention` of a chat: whom a message notifies, by severity. Matches, reminders and reports of faults get the
 * mentions. Tests, resolutions and retractions do not.
 */
import { Effect, Schema } from "effect"
import { PluginRefused, Severity } from "../../../core/plugin/index.ts"
import { type Check, resolveSettings } from "./settings.ts"

const Written = Schema.optionalKey(Schema.NullOr(Schema.Union([Schema.String, Schema.Array(Schema.String)])))
const BySeverity = Schema.NullOr(
  Schema.Struct({
    critical: Written.annotateKey({ description: "The mentions in a critical message." }),
    warning: Written.annotateKey({ description: "The mentions in a warning." }),
    info: Written.annotateKey({ description: "The mentions in any other message." }),
  }),
)

export const mentionKey = (examples: string) =>
  Schema.optionalKey(BySeverity).annotateKey({ description: `Whom a message notifies, by its severity: ${examples}.` })

interface MentionConfig {
  readonly mention?: typeof BySeverity.Type
}

/** How a service writes mentions. */
export interface MentionSyntax {
  /** The form in which a mention is sent. Undefined if it would notify nobody. */
  readonly read: (written: string) => string | undefined
  readonly advice: string
}

/** The mentions of a sink, each with its severity. The most severe come first. */
export type Mentions = ReadonlyArray<{ readonly severity: Severity; readonly mention: string }>

/** The most characters of all mentions together. It leaves room for the message in every service. */
const MAX_LENGTH = 600

/** Splits a text into mentions, at spaces and commas. A name within brackets may hold spaces. */
const wordsOf = (text: string): ReadonlyArray<string> =>
  text.match(/<at>[^<]*<\/at>|<[^<>]*>|\[[^[\]]*\]\([^()]*\)|[^\s,]+/g) ?? []

export const resolveMentions = Effect.fnUntraced(function* ({ mention }: MentionConfig, syntax: MentionSyntax) {
  const check: Check = (value) => {
    const words = wordsOf(value)
    const wrong = words.findIndex((word) => syntax.read(word) === undefined)
    if (wrong === -1 && words.length > 0) return null
    return `${words.length > 1 ? `its word ${wrong + 1}` : "it"} would notify nobody; ${syntax.advice}`
  }
  const entries = Severity.literals.toReversed().flatMap((severity) => {
    const written = mention?.[severity] ?? []
    return typeof written === "string"
      ? [{ severity, path: `mention.${severity}`, text: written }]
      : written.map((text, i) => ({ severity, path: `mention.${severity}.${i}`, text }))
  })
  const values = yield* resolveSettings<string>(
    Object.fromEntries(entries.map(({ path, text }) => [path, [text, check] as const])),
  )
  const mentions: Mentions = entries.flatMap(({ severity, path }) =>
    wordsOf(values[path]!).map((word) => ({ severity, mention: syntax.read(word)! })),
  )
  if (mentionsFor(mentions, Severity.literals).join(" ").length <= MAX_LENGTH) return mentions
  const message = `it has more than ${MAX_LENGTH} characters; mention a group, or fewer people`
  return yield* PluginRefused.of([{ path: "mention", message }])
})

export const mentionsFor = (mentions: Mentions, severities: ReadonlyArray<Severity>): ReadonlyArray<string> => [
  ...new Set(mentions.filter(({ severity }) => severities.includes(severity)).map(({ mention }) => mention)),
]

export const mentionWarnings = (mentions: Mentions): ReadonlyArray<string> =>
  mentions.length > 0 && mentionsFor(mentions, ["critical"]).length === 0
    ? ["critical matches notify nobody, because a mention applies only to its own severity; set mention.critical"]
    : []
