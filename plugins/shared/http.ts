import { Clock, Effect, Schema } from "effect"
import { counted, type DeliveryError, type HttpFailure, type ResolvedField } from "../../core/plugin/index.ts"
import {
  fieldProblems,
  isHeaderValue,
  parseHttpUrl,
  Permanent,
  RateLimited,
  resolveField,
  TooLarge,
  Transient,
} from "../../core/plugin/index.ts"

/** The URL and the headers of HTTP requests, with references resolved. */
export interface HttpTarget {
  readonly url: URL
  /** The headers of each request, with their names in lower case. */
  readonly headers: Readonly<Record<string, string>>
  /** The values of the headers that were references. */
  readonly secrets: ReadonlyArray<string>
}

/** Returns the value of a resolved config field, or an empty text if the field has a problem. */
export const valueOf = (field: ResolvedField): string => ("value" in field ? field.value : "")

/** How to write a password in a URL. */
export const PASSWORD_ADVICE = "in a password, write / as %2F, ? as %3F and # as %23 (percent-encode it)"

/** Matches a URL in which a `/`, `?` or `#` ends the host before the `@` of its login. */
const CUT_LOGIN = /^\s*\w+:\/\/[^/?#]*[/?#].*@/s

/**
 * Returns the advice to append to the error about an invalid URL if its password seems to be the cause, and otherwise
 * an empty text. Errors never show such a URL, so they must name the likely mistake.
 */
export const passwordHint = (url: string): string => (CUT_LOGIN.test(url) ? `; ${PASSWORD_ADVICE}` : "")

/** Resolves a config's URL and headers. `target` is null if there are `problems`. */
export const resolveTarget = Effect.fnUntraced(function* (
  urlPath: string,
  urlText: string,
  headerTexts: Readonly<Record<string, string>>,
) {
  const url = yield* resolveField(
    urlPath,
    urlText,
    (value) =>
      parseHttpUrl(value) === null ? `it is not an absolute http:// or https:// URL${passwordHint(value)}` : null,
    "https://secret.invalid",
  )
  const headers = yield* Effect.forEach(Object.entries(headerTexts), ([name, value]) =>
    resolveField(
      `headers.${name}`,
      value,
      (secret) =>
        isHeaderValue(secret) ? null : "it holds characters that a header may not hold, such as a line break",
      "stand-in",
    ).pipe(Effect.map((field) => ({ name: name.toLowerCase(), field }))),
  )
  const fields = headers.map(({ field }) => field)
  const problems = fieldProblems([url, ...fields])
  if (problems.length > 0) return { problems, target: null }
  const target: HttpTarget = {
    url: new URL(valueOf(url)),
    headers: Object.fromEntries(headers.map(({ name, field }) => [name, valueOf(field)])),
    secrets: fields.filter((field) => "isSecret" in field && field.isSecret).map(valueOf),
  }
  return { problems, target }
})

/**
 * Puts version 10 of the API into a Discord webhook's URL. Discord hands out URLs without a version, and its default
 * version counts `Retry-After` in ms.
 */
export const inDiscordVersion = (url: URL): URL => {
  const versioned = new URL(url)
  versioned.pathname = url.pathname.replace(/\/api(?:\/v\d)?\/webhooks\//, "/api/v10/webhooks/")
  return versioned
}

/** The URL to call for a webhook that may be Discord's. */
export const webhookUrl = (url: URL): URL =>
  /(?:^|\.)discord(?:app)?\.com$/.test(url.hostname) ? inDiscordVersion(url) : url

const TRANSIENT_BELOW_500 = new Set([408, 409, 425])

/** Classifies a status other than 2xx. `wait` is the delay that the receiver asked for, in ms. */
export const outcomeOfStatus = (status: number, reason: string, wait: number | null): DeliveryError => {
  if (status === 429 || (status === 503 && wait !== null)) return new RateLimited({ reason, retryAfterMs: wait })
  if (status >= 500 || TRANSIENT_BELOW_500.has(status)) return new Transient({ reason })
  if (status === 401 || status === 403) return new Permanent({ reason, unauthorized: true })
  if (status === 404 || status === 405) return new Permanent({ reason, notFound: true })
  if (status === 410) return new Permanent({ reason, gone: true })
  return status === 413 ? new TooLarge({ reason }) : new Permanent({ reason })
}

const TEAMS_STATUS =
  /^(?:Webhook message delivery failed with error: )?Microsoft Teams endpoint returned HTTP error ([45]\d\d)/

/** Returns the status that a Teams connector names in its body, or null. Connectors answer 200 even for errors. */
export const statusInTeamsBody = (text: string): number | null => Number(TEAMS_STATUS.exec(text)?.[1]) || null

/** Classifies a request without a complete response. Only a denial by the egress policy is permanent. */
export const outcomeOfFailure = ({ kind, reason }: HttpFailure): DeliveryError =>
  kind === "denied" ? new Permanent({ reason }) : new Transient({ reason })

/** The `rate_limit` of a sink's config. */
export const RateLimit = Schema.Struct({
  max_requests: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 10_000 })).annotateKey({
    description: "The most requests in a window.",
  }),
  window_ms: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 86_400_000 })).annotateKey({
    description: "The length of the sliding window, in ms.",
  }),
})

/** Returns an effect that counts a request, or fails if the window before it is full. */
export const makeRateLimit = ({ max_requests, window_ms }: typeof RateLimit.Type): Effect.Effect<void, RateLimited> => {
  /** When the latest requests began, oldest first. */
  const times: Array<number> = []
  const reason = `rate_limit allows ${counted(max_requests, "request")} in ${window_ms} ms`
  return Effect.flatMap(Clock.currentTimeMillis, (now) => {
    // A clock that was set back must not make the wait longer.
    while (times.length > 0 && (times[0]! <= now - window_ms || times[0]! > now)) times.shift()
    if (times.length >= max_requests) return new RateLimited({ reason, retryAfterMs: times[0]! + window_ms - now })
    times.push(now)
    return Effect.void
  })
}
