import { Clock, Effect, Option, Schema } from "effect"
import type { DeliveryError, HttpRequest, SinkCheck } from "../../../core/plugin/index.ts"
import { Egress, excerpt, RateLimited, retryAfterMs, Transient } from "../../../core/plugin/index.ts"
import { outcomeOfStatus } from "../http.ts"
import type { Rate } from "./rate.ts"

export const REQUEST_TIMEOUT_MS = 10_000
const MAX_RESPONSE_BYTES = 262_144
const EXCERPT_LENGTH = 200

export interface Request {
  readonly method: HttpRequest["method"]
  readonly url: URL
  readonly headers?: Readonly<Record<string, string>>
  readonly json?: unknown
  readonly form?: Readonly<Record<string, string>>
}

export interface Answer {
  /** Whether the status is 2xx. */
  readonly ok: boolean
  readonly status: number
  readonly headers: Readonly<Record<string, string | undefined>>
  readonly text: string
  /** Decodes the body. Null if it is not JSON of this form. */
  readonly json: <A>(schema: Schema.Decoder<A>) => A | null
  /** Says who answered what, without secrets. `said` is quoted instead of the body. */
  readonly reason: (said?: string) => string
}

/** What a service's table of errors says about an answer. */
export interface Diagnosis {
  /** The part of the body that names the error. */
  readonly said?: string | undefined
  /** What somebody must do before any delivery can succeed. */
  readonly advice?: string | undefined
  /** The wait that the body asks for, or the service's usual one. `Retry-After` counts too. */
  readonly waitMs?: number | undefined
  /** The status that is meant, for a service that answers errors with 200. */
  readonly status?: number | undefined
}

export interface Client {
  /** Sends a request within the rate. Fails if no answer comes, or a web page. */
  readonly send: (request: Request) => Effect.Effect<Answer, DeliveryError>
  /** Fails with the error that an answer stands for, and obeys the wait that it asks for. */
  readonly fail: (answer: Answer, diagnosis?: Diagnosis) => Effect.Effect<never, DeliveryError>
}

/**
 * A failure that only a person can mend. Every delivery fails until somebody follows the advice, so none must be given
 * up.
 */
export const blocked = (reason: string, advice: string): Transient =>
  new Transient({ reason: `${reason}; ${advice}`, blocked: true })

/** An answer with a 5xx status. Some services answer so to a message that they cannot process. */
export class ServerError extends Transient {
  readonly status: number
  constructor(reason: string, status: number) {
    super({ reason })
    this.status = status
  }
}

/**
 * A failure after which the message may have arrived, or still be under way. The next attempt posts the same message,
 * with the same `key`.
 */
export class Unconfirmed extends Transient {}

/** The failure of a check that found nothing wrong, but cannot tell whether a message would arrive. */
export const unproven = (whether: string): Transient =>
  new Transient({ reason: `only a test message shows whether ${whether}` })

/** Whether a status is about the sink's address or credentials, and so would be the same for any message. */
const isAboutSink = (status: number): boolean => status < 400 || [401, 402, 403, 404, 405, 407, 410].includes(status)

/**
 * Matches the start of a web page. A link to a channel, or a proxy's login, answers any request with 200. The content
 * type does not tell, because Slack's `ok` has `text/html` too.
 */
const WEB_PAGE = /^\s*<(?:!doctype html|html|head|!--)/i

const parseJson = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Unknown))

/** Sends JSON to a service. `advice` is for a refused address or credential that has none of its own. */
export const makeClient = Effect.fnUntraced(function* (options: {
  readonly service: string
  readonly advice: string
  /** The texts to mask in a failure's reason, from `secretsOf`. */
  readonly secrets: ReadonlyArray<string>
  readonly rate: Rate
}) {
  const { service, secrets, rate } = options
  const egress = yield* Egress

  const send: Client["send"] = Effect.fnUntraced(function* ({ method, url, headers, json, form }) {
    yield* Effect.annotateCurrentSpan({ "http.request.method": method, "server.address": url.hostname })
    const request = egress.request({
      method,
      url,
      headers: {
        ...(json === undefined ? {} : { "content-type": "application/json; charset=utf-8" }),
        ...(form && { "content-type": "application/x-www-form-urlencoded" }),
        ...headers,
      },
      ...(json === undefined ? {} : { body: JSON.stringify(json) }),
      ...(form && { body: `${new URLSearchParams(form)}` }),
      timeoutMs: REQUEST_TIMEOUT_MS,
      maxBytes: MAX_RESPONSE_BYTES,
      overflow: "truncate",
    })
    const response = yield* rate.spend(
      Effect.mapError(request, ({ kind, reason }) => new Transient({ reason, blocked: kind === "denied" })),
    )
    const { status } = response
    yield* Effect.annotateCurrentSpan("http.response.status_code", status)
    const text = Buffer.from(response.body).toString()
    const ok = status >= 200 && status < 300
    if (ok && WEB_PAGE.test(text)) return yield* blocked(`${service} answered with a web page`, options.advice)
    return {
      ok,
      status,
      headers: response.headers,
      text,
      json: (schema) => Option.getOrNull(Option.flatMap(parseJson(text), Schema.decodeUnknownOption(schema))),
      reason: (said = text) => {
        const shown = excerpt(said, { secrets, limit: EXCERPT_LENGTH, keep: "start" })
        return `${service} answered ${[status === 200 ? "" : `HTTP ${status}`, shown].filter(Boolean).join(": ") || "nothing"}`
      },
    } satisfies Answer
  })

  const fail: Client["fail"] = Effect.fnUntraced(function* (answer, diagnosis = {}) {
    const { said, advice, waitMs, status = answer.status } = diagnosis
    const reason = answer.reason(said)
    if (advice !== undefined || isAboutSink(status)) return yield* blocked(reason, advice ?? options.advice)
    const asked = retryAfterMs(answer.headers["retry-after"], yield* Clock.currentTimeMillis, { isLenient: true })
    const wait = asked === null && waitMs === undefined ? null : Math.ceil(Math.max(asked ?? 0, waitMs ?? 0))
    const failure = outcomeOfStatus(status, reason, wait)
    if (failure._tag === "Transient" && status >= 500) return yield* new ServerError(reason, status)
    if (failure._tag !== "RateLimited") return yield* failure
    rate.pause(wait ?? 0)
    return yield* new RateLimited({
      reason: `${reason}; the message is sent again later. If this recurs, give the sink a channel and credentials of its own`,
      retryAfterMs: wait,
    })
  })

  return { send, fail } satisfies Client
})

/** Turns a request that posts nothing into a `Sink.check`. The request may return a remark. */
export const checkBy = (request: Effect.Effect<string | void, DeliveryError>): Effect.Effect<SinkCheck> =>
  Effect.match(request, {
    onSuccess: (reason) => ({ result: "GOOD", reason: reason ?? null }),
    onFailure: (failure) => {
      const isRefused =
        (failure._tag === "Transient" && failure.blocked) || (failure._tag === "Permanent" && failure.gone)
      return { result: isRefused ? "REFUSED" : "UNKNOWN", reason: failure.reason }
    },
  })
