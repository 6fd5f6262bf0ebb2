/*
 * Sends JSON-RPC calls to one node in one HTTP request, and turns whatever comes back into a result or a classified
 * failure for each call. Nodes and their proxies report errors in many ways: as an HTTP status, a page of HTML, one
 * error for a whole batch, or a result that is cut short. Retries are left to the caller.
 *
 * `send` numbers the calls and posts them, with limits on time and size. It returns an effect that parses the body, so
 * that the caller chooses when to do that work. Answers are matched to calls by id. The chain's `Dialect` says what an
 * error means, and the endpoint's secrets are masked in the reasons.
 *
 * For example, three calls get the ids 7, 8 and 9, and the node returns a result for 9 and an error for 7. Call 9
 * succeeds, call 7 fails with the classified error, and call 8 fails as "malformed". An error without an id would count
 * for call 8.
 */
import { Clock, Effect, Predicate, Result } from "effect"
import {
  type Egress,
  excerpt,
  type HttpResponse,
  immediate,
  NoteProgress,
  retryAfterMs,
  shortened,
  tooDeep,
} from "../../../core/plugin/index.ts"
import { Allowance } from "./allowance.ts"
import { MAX_ANSWER_NESTING, parseJson, releaseBody, TOO_DEEP } from "./body.ts"
import { addressOf, type Endpoint } from "./endpoints.ts"
import {
  type Classified,
  type MalformedAnswer,
  type NodeError,
  RpcFailure,
  standardKind,
  UnexpectedResult,
} from "./errors.ts"
import { makeGiveWay } from "./give-way.ts"

/** One JSON-RPC call to a node. */
export interface Call {
  readonly method: string
  readonly params: ReadonlyArray<unknown>
  /** Turns an error that answers the call, such as a revert, into its result. Undefined for other errors. */
  readonly resultOfError?: (error: unknown) => unknown
  /** Replaces the time limit of its request, for a call that takes long. It counts for the first call of a batch. */
  readonly timeoutMs?: number
}

/** The outcome of one JSON-RPC call: its result, or why it failed. */
export type Answer = Result.Result<unknown, RpcFailure>

/** Received answers, parsed when this effect runs. Fails if the whole request failed. */
export type Unread = Effect.Effect<ReadonlyArray<Answer>, RpcFailure>

/** When a method that keeps failing is suspected of being refused, and how that is checked. */
export interface RefusalCheck {
  /** How long the method must have failed. */
  readonly afterMs: number
  /** How often it must have failed. */
  readonly afterFailures: number
  /** The simplest call of the method, if the failure may be due to the parameters of the one that has failed. */
  readonly simplest?: Call
  /** Calls of other methods that must work. The first is sent before the trial, and all are sent after it. */
  readonly witnesses: readonly [Call, ...ReadonlyArray<Call>]
}

/** Returns the check for a method that has failed, or null if the failure is to be taken at its word. */
export type RefusalCheckOf = (method: string, failure: RpcFailure, wasServed: boolean) => RefusalCheck | null

/** How the nodes of a family of chains differ from others. */
export interface Dialect {
  /** A cheap call that every node answers. An error that also hits this call is taken for a rate limit. */
  readonly trivialCall: Call
  /**
   * What an error means. Null leaves it to `standardKind`, for which any error with HTTP 500 is an overload. After an
   * error of any kind, the next node is asked. After `overload`, `quota`, `malformed`, `unreachable` or `refused`, this
   * one is also asked last for a while.
   */
  readonly classify: (error: NodeError) => Classified | null
  /** Parses a response body in place of `parseJson`, and returns what that would. It must not keep the buffer. */
  readonly parse?: (body: Buffer) => unknown
  /** @internal Like `parse`, but it may yield, so that a large body does not hold up other networks. */
  readonly parseInSteps?: (body: Buffer) => Effect.Effect<unknown>
  /** False if answers are not to be requested in gzip. */
  readonly gzip?: boolean
  /** The most calls in one request; 100 by default. With 1, a list of calls of one method is sent four at a time. */
  readonly maxBatch?: number
  /** Whether a call asks for several blocks, so that its caller can ask for fewer. */
  readonly spansBlocks?: (call: Call) => boolean
  /**
   * @internal Makes a function that sees each answer of one node. It returns true if the answer denies something that the
   * node probably has, as a gateway does whose machines differ. The call is then repeated.
   */
  readonly makeDenialCheck?: () => (call: Call, answer: Answer) => boolean
  /** @internal Says which methods a node may refuse for good in the words of a rate limit or an outage. */
  readonly refusalCheckOf?: RefusalCheckOf
}

/** JSON-RPC over HTTP to one node. */
export interface Transport {
  /** Sends the calls in one request, once. */
  readonly send: (calls: ReadonlyArray<Call>) => Effect.Effect<Unread>
  readonly failure: (kind: RpcFailure["kind"], reason: string) => RpcFailure
  readonly malformed: (error: MalformedAnswer) => RpcFailure
}

const TIMEOUT_MS = 30_000
const MAX_BYTES = 256 * 2 ** 20
const MAX_REASON = 400

/** How many bytes are read of a body that is not JSON-RPC, to describe the failure. */
const READ_BYTES = 8_192
const QUOTED_BYTES = 200

/** The HTTP statuses that tell the cause of a failure, whatever the body says. */
const NAMED_STATUSES = new Set([401, 402, 403, 429])

/** Returns the wait in ms that a response's `Retry-After` asks for. A wait that is already over counts as none. */
const retryAfter = ({ headers }: HttpResponse, now: number): number | undefined =>
  retryAfterMs(headers["retry-after"], now, { isLenient: true }) || undefined

/** Where requests go, and with which headers. */
const targetOf = (endpoint: Endpoint) => {
  const { url, headers } = addressOf(endpoint)
  return { url, headers: { ...headers, "content-type": "application/json", accept: "application/json" } }
}

export const makeTransport = (egress: Egress["Service"], endpoint: Endpoint, dialect: Dialect): Transport => {
  const { label, secrets, timeoutMs = TIMEOUT_MS } = endpoint
  const target = targetOf(endpoint)
  let nextId = 1

  const classify = (error: NodeError): Classified => dialect.classify(error) ?? { kind: standardKind(error) }

  const parse = ({ buffer, byteOffset, byteLength }: Uint8Array): Effect.Effect<unknown> => {
    const body = Buffer.from(buffer, byteOffset, byteLength)
    if (dialect.parseInSteps !== undefined) return dialect.parseInSteps(body)
    return Effect.sync(() => (dialect.parse === undefined ? parseJson(body.toString("utf8")) : dialect.parse(body)))
  }

  const clean = (text: string): string =>
    shortened(excerpt(text, { secrets, limit: MAX_REASON + 1, keep: "start" }), MAX_REASON)

  const failure = (kind: RpcFailure["kind"], reason: string) =>
    new RpcFailure({ kind, reason: `${label}: ${clean(reason)}` })

  const malformed = (error: MalformedAnswer): RpcFailure => {
    const plain = failure("malformed", error.message)
    if (!(error instanceof UnexpectedResult)) return plain
    const said = { status: 200, code: null, message: clean(error.quoted) }
    return new RpcFailure({ ...plain, said, ...(error.shown && { shown: error.shown }) })
  }

  const post = Effect.fnUntraced(function* (body: unknown, limitMs = timeoutMs) {
    const allowance = yield* Allowance
    if (allowance !== null) allowance.requests++
    const left = allowance === null ? MAX_BYTES : Math.max(1, allowance.bytes - allowance.received)
    const response = yield* egress
      .request({
        method: "POST",
        ...target,
        body: JSON.stringify(body),
        timeoutMs: limitMs,
        maxBytes: Math.min(MAX_BYTES, left),
        overflow: "fail",
        gzip: dialect.gzip ?? true,
      })
      .pipe(
        Effect.mapError(({ kind, reason }) => {
          if (kind === "timeout")
            return new RpcFailure({ kind: "unreachable", reason: `${label}: ${clean(reason)}`, timedOut: true })
          if (kind !== "too-large") return failure("unreachable", reason)
          return failure(left < MAX_BYTES ? "allowance" : "too-many", reason)
        }),
      )
    if (allowance !== null) allowance.received += response.body.length
    if (response.status < 300) yield* yield* NoteProgress
    return response
  })

  const answerError = (response: HttpResponse, error: unknown, method: string, now: number): RpcFailure => {
    const { code, message, data, details }: Record<string, unknown> = Predicate.isObject(error)
      ? error
      : { message: error }
    const words = [message, data, details].filter((part) => typeof part === "string" && part !== "").join(": ")
    const text = words === "" ? (JSON.stringify(error) ?? "an error without a message") : words
    const said = { status: response.status, code: typeof code === "number" ? code : null, message: clean(text) }
    const found = classify({ ...said, message: text, method })
    const wait = retryAfter(response, now)
    const isNamed = NAMED_STATUSES.has(response.status)
    return new RpcFailure({
      ...found,
      said,
      ...(isNamed ? { status: response.status } : {}),
      ...(typeof code === "number" ? { code } : {}),
      reason: `${label}: ${method}: ${isNamed ? `HTTP ${response.status}: ` : ""}${said.message}${typeof code === "number" ? ` (code ${code})` : ""}`,
      ...(wait === undefined ? {} : { retryAfterMs: wait }),
    })
  }

  /** The failure for a response whose body is not JSON-RPC. */
  const transportError = (response: HttpResponse, method: string, now: number): RpcFailure => {
    const { status } = response
    const read = (bytes: number) => new TextDecoder().decode(response.body.subarray(0, bytes)).trim()
    // Secrets are masked before the cut, which could fall inside one.
    const start = clean(read(READ_BYTES)).slice(0, QUOTED_BYTES)
    const said = { status, code: null, message: start }
    if (status >= 200 && status < 300) {
      const reason = `${method}: the answer is not JSON-RPC: ${start === "" ? "it is empty" : start}`
      return new RpcFailure({ kind: "malformed", status, said, reason: `${label}: ${clean(reason)}` })
    }
    const found = classify({ status, code: null, message: read(QUOTED_BYTES) })
    const kind = found.kind === "refused" ? "unreachable" : found.kind
    const wait = retryAfter(response, now)
    return new RpcFailure({
      ...found,
      kind,
      status,
      said,
      reason: `${label}: ${method}: HTTP ${status}${start === "" ? "" : `: ${start}`}`,
      ...(wait === undefined ? {} : { retryAfterMs: wait }),
    })
  }

  const readAnswer = (response: HttpResponse, item: unknown, id: number, call: Call, now: number): Answer => {
    const { method } = call
    if (!Predicate.isObject(item)) return Result.fail(transportError(response, method, now))
    const hasError = item["error"] !== undefined && item["error"] !== null
    const hasResult = item["result"] !== undefined
    const result =
      hasError && item["id"] === id ? immediate("resultOfError", call.resultOfError?.(item["error"])) : undefined
    if (result !== undefined) return Result.succeed(result)
    if (hasError && (item["id"] === id || item["id"] === null || item["id"] === undefined))
      return Result.fail(answerError(response, item["error"], method, now))
    if (NAMED_STATUSES.has(response.status)) return Result.fail(transportError(response, method, now))
    if (item["id"] !== id)
      return Result.fail(
        failure("malformed", `${method}: the answer has the id ${JSON.stringify(item["id"])}, not ${id}`),
      )
    if (!hasResult) return Result.fail(failure("malformed", `${method}: the answer has neither a result nor an error`))
    if (response.status < 200 || response.status >= 300) return Result.fail(transportError(response, method, now))
    // Nethermind closes a streamed result at its limits of size and time, and only this field tells it from a whole one.
    const streamStatus = item["_streamStatus"] ?? "complete"
    if (streamStatus !== "complete") {
      const reason = `${method}: the node has cut its answer short, with the status ${JSON.stringify(streamStatus)}`
      return Result.fail(failure("too-many", reason))
    }
    return Result.succeed(item["result"])
  }

  const readBatch = (
    calls: ReadonlyArray<Call>,
    first: number,
    response: HttpResponse,
    body: unknown,
    now: number,
  ): Result.Result<ReadonlyArray<Answer>, RpcFailure> => {
    const { method } = calls[0]!
    if (body === TOO_DEEP)
      return Result.fail(failure("malformed", `${method}: the answer ${tooDeep(MAX_ANSWER_NESTING)}`))
    if (calls.length === 1) {
      const item: unknown = Array.isArray(body) && body.length === 1 ? body[0] : body
      const answer = readAnswer(response, item, first, calls[0]!, now)
      releaseBody(response.body)
      return Result.succeed([answer])
    }
    if (!Array.isArray(body))
      return Result.fail(
        Predicate.isObject(body) && body["error"] !== undefined
          ? answerError(response, body["error"], method, now)
          : transportError(response, method, now),
      )
    const byId = new Map<unknown, unknown>()
    for (const item of body) if (Predicate.isObject(item)) byId.set(item["id"] ?? null, item)
    const answers = calls.map((call, i): Answer => {
      // An error without an id explains the calls that have no answer.
      const item = byId.get(first + i) ?? byId.get(null)
      return item === undefined
        ? Result.fail(failure("malformed", `${call.method}: the answer to a batch lacks an item`))
        : readAnswer(response, item, first + i, call, now)
    })
    releaseBody(response.body)
    return Result.succeed(answers)
  }

  const giveWay = makeGiveWay()

  const send = Effect.fnUntraced(function* (calls: ReadonlyArray<Call>): Effect.fn.Return<Unread> {
    const first = nextId
    nextId += calls.length
    const items = calls.map(({ method, params }, i) => ({ jsonrpc: "2.0", id: first + i, method, params }))
    const sent = yield* Effect.result(post(items.length === 1 ? items[0] : items, calls[0]?.timeoutMs))
    return Effect.gen(function* () {
      const response = yield* Effect.fromResult(sent)
      const body = yield* giveWay(parse(response.body), response.body.length)
      return yield* Effect.fromResult(readBatch(calls, first, response, body, yield* Clock.currentTimeMillis))
    })
  })

  return { send, failure, malformed }
}
