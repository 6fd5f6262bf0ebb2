import { subscribe } from "node:diagnostics_channel"
import { Effect, Predicate, Redacted, Result, Schema } from "effect"
import { type Problem, problemsText, under } from "../../model/problem.ts"
import { type OptionKeys, unknownOptions } from "../../plugin/config/unknown-options.ts"
import { effectOf } from "../../plugin/guard/call.ts"
import { maskSecrets } from "../../plugin/secrets/excerpt.ts"
import { secretsOf } from "../../plugin/secrets/sent.ts"
import { refuseInvalid } from "../error.ts"
import { causeChain, describeError } from "../model/describe-error.ts"
import { nestedFields } from "../model/error-fields.ts"
import { payloadProblems } from "../model/payload-problems.ts"
import { isKeyInUse, isRateLimit } from "./codes.ts"
import { describeResponse, NothingDone, ProviderFailed, ProviderRefused, type ProviderResponse } from "./error.ts"
import { type CallOptions, type Operation, operationProblems, type Repeat, SHARED_OPERATION_KEYS } from "./operation.ts"
import { answeredStatuses } from "./rejection.ts"

/**
 * A JSON POST. It follows no redirects, and the egress policy does not apply, because the program sets the URL. The
 * action's `timeoutMs` limits it.
 */
export interface PostDefinition<In, Out> extends Pick<
  Operation,
  "name" | "keyLastsMs" | "keyFormat" | "rejectsRepeats"
> {
  readonly url: string
  /** The effect of repeating the request. Choose `keyed` only if the provider's documentation promises idempotency keys. */
  readonly repeat: Repeat
  /** The request's body. Default: any JSON. */
  readonly input?: Schema.Codec<In, any>
  /** The body of a 2xx response. Default: any JSON. */
  readonly output?: Schema.Codec<Out, any>
  /** Additional headers, such as `authorization`. Their values are masked in errors. */
  readonly headers?: Readonly<Record<string, string | Redacted.Redacted>>
  /** The header that carries the idempotency key. Default: `idempotency-key`. */
  readonly keyHeader?: string
  /**
   * Whether an error response is a final refusal. Default: the statuses 400, 402 and 422, unless the body has Stripe's or
   * Coinbase's code for a used key or a rate limit.
   */
  readonly isRefusal?: (response: ProviderResponse) => boolean | PromiseLike<boolean>
  /** Whether the provider did nothing and stored this error response under the key. */
  readonly needsNewKey?: (response: ProviderResponse) => boolean | PromiseLike<boolean>
}

const KEYS: OptionKeys<PostDefinition<never, never>> = {
  ...SHARED_OPERATION_KEYS,
  url: true,
  headers: true,
  keyHeader: true,
  isRefusal: true,
}

type PostError = ProviderRefused | ProviderFailed | NothingDone

/**
 * The statuses that count as a refusal by default. Other client errors may come from a gateway, which does not know
 * what an earlier request with the key did.
 */
const REFUSALS = new Set([400, 402, 422])

const isUsualRefusal = ({ status, body }: ProviderResponse): boolean => {
  const fields = nestedFields(body)
  return REFUSALS.has(status) && !isKeyInUse(fields) && !isRateLimit(fields)
}

/** The client errors that leave a request in progress: another one has the key, or a proxy has stopped waiting. */
const IN_PROGRESS = new Set([409, 499])

const MAX_RESPONSE_BYTES = 1_000_000

/** A plain word in a URL's path, which is not masked. Such words also occur in error codes, which actions compare. */
const PATH_WORD = /^[a-z_-]{1,15}$/

/** The errors with which `fetch` has failed to connect, including those of a TLS handshake or a proxy's tunnel. */
const connectErrors = new WeakSet<object>()
subscribe("undici:client:connectError", (message) => void connectErrors.add((message as { error: Error }).error))

const neverConnected = (error: unknown): boolean =>
  causeChain(error).some((link) => Predicate.isObject(link) && connectErrors.has(link))

const readText = async ({ body }: Response): Promise<string> => {
  const chunks: Array<Uint8Array> = []
  let size = 0
  for await (const chunk of body ?? []) {
    size += chunk.length
    if (size > MAX_RESPONSE_BYTES) throw new Error(`the response is longer than ${MAX_RESPONSE_BYTES} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}

const parseBody = (text: string): Schema.Json =>
  text === ""
    ? null
    : Result.getOrElse(
        Result.try(() => JSON.parse(text) as Schema.Json),
        () => text,
      )

const secretsOfRequest = (url: URL, headers: ReadonlyArray<readonly [string, string]>): ReadonlyArray<string> => {
  const words = new Set(url.pathname.split("/").filter((segment) => PATH_WORD.test(segment)))
  return [
    ...secretsOf({ url }).filter((secret) => !words.has(secret)),
    ...secretsOf({ values: Object.fromEntries(headers) }),
  ]
}

/** Masks the secrets in a response's body. Error responses often quote the credentials or the path of the request. */
const maskBody = (body: Schema.Json, secrets: ReadonlyArray<string>): Schema.Json => {
  if (typeof body === "string") return maskSecrets(body, secrets)
  if (typeof body === "number") return secrets.includes(`${body}`) ? maskSecrets(`${body}`, secrets) : body
  if (body === null || typeof body === "boolean") return body
  if (Array.isArray(body)) return body.map((item) => maskBody(item, secrets))
  return Object.fromEntries(
    Object.entries(body).map(([key, value]) => [maskSecrets(key, secrets), maskBody(value, secrets)]),
  )
}

const urlProblems = (url: URL | null): ReadonlyArray<Problem> =>
  url !== null && /^https?:$/.test(url.protocol) && url.username === "" && url.password === ""
    ? []
    : [{ path: "url", message: "must be an http or https URL without a user or password; put credentials in headers" }]

const headerProblems = (path: string, name: string, value: unknown): ReadonlyArray<Problem> =>
  typeof value === "string" && Result.isSuccess(Result.try(() => new Headers([[name, value]])))
    ? []
    : [{ path, message: "must be a valid HTTP header" }]

/**
 * Calls a hook of the definition. A throw becomes a defect, because a bug must not count as an answer of the provider.
 */
const askHook = (hook: string, test: () => unknown) => Effect.orDie(effectOf(hook, async () => test()))

export const post = <In = Schema.Json, Out = Schema.Json>(
  definition: PostDefinition<In, Out>,
): Operation<In, Out, PostError, never> => {
  const {
    name,
    url,
    repeat,
    input = Schema.Json as Schema.Codec<any>,
    output = Schema.Json as Schema.Codec<any>,
    headers = {},
    keyHeader = "idempotency-key",
    keyFormat,
    rejectsRepeats,
    keyLastsMs,
    isRefusal = isUsualRefusal,
    needsNewKey,
  } = definition
  const ownHeaders = Object.entries(headers).map(
    ([header, value]) => [header.toLowerCase(), Redacted.isRedacted(value) ? Redacted.value(value) : value] as const,
  )
  const encode = Schema.encodeSync(Schema.toCodecJson(input))
  const decode = Schema.decodeUnknownEffect(Schema.toCodecJson(output))
  const failed = (reason: string, response: ProviderResponse | null = null) =>
    new ProviderFailed({ operation: name, reason, response })

  const spentKeys = new WeakSet<PostError>()

  /**
   * Turns an error response into an error. The definition's hooks see the response as it came, but the error's copy is
   * masked, because errors are stored.
   */
  const errorOf = Effect.fnUntraced(function* (original: ProviderResponse): Effect.fn.Return<PostError> {
    const { status } = original
    const response = { status, body: maskBody(original.body, secretsOfRequest(new URL(url), ownHeaders)) }
    const reason = describeResponse(response)
    if (yield* askHook("needsNewKey", () => needsNewKey?.(original))) {
      const error = failed(reason, response)
      spentKeys.add(error)
      return error
    }
    if (yield* askHook("isRefusal", () => isRefusal(original)))
      return new ProviderRefused({ operation: name, ...response })
    const fields = nestedFields(original.body)
    if (status < 400 || status >= 500 || IN_PROGRESS.has(status) || isKeyInUse(fields)) return failed(reason, response)
    const error = new NothingDone({ reason: `${name}: ${reason}` })
    if (!isRateLimit(fields)) answeredStatuses.set(error, status)
    return error
  })

  const call = Effect.fnUntraced(function* (value: In, options: CallOptions): Effect.fn.Return<Out, PostError> {
    const { ok, status, text } = yield* Effect.tryPromise({
      try: async (signal) => {
        const response = await fetch(url, {
          method: "POST",
          headers: {
            "content-type": "application/json",
            accept: "application/json",
            ...Object.fromEntries(ownHeaders),
            ...options.headers,
            ...(repeat === "safe" ? {} : { [keyHeader.toLowerCase()]: options.key }),
          },
          body: JSON.stringify(encode(value)),
          redirect: "manual",
          signal,
        })
        return { ok: response.ok, status: response.status, text: await readText(response) }
      },
      catch: (error) =>
        neverConnected(error)
          ? new NothingDone({ reason: `${name}: ${describeError(error)}` })
          : failed(describeError(error)),
    })
    if (!ok) return yield* Effect.flip(errorOf({ status, body: parseBody(text) }))
    return yield* Effect.mapError(decode(parseBody(text), { errors: "all" }), ({ issue }) => {
      const problems = problemsText(under("body", payloadProblems(issue)))
      return failed(`the response (HTTP ${status}) does not fit the output schema: ${problems}`)
    })
  })

  const operation: Operation<In, Out, PostError, never> = {
    name,
    repeat,
    input,
    output,
    refusal: ProviderRefused,
    keyFormat,
    rejectsRepeats,
    keyLastsMs,
    call,
    ...(needsNewKey && { needsNewKey: (error) => spentKeys.has(error) }),
  }
  refuseInvalid(`provider operation "${name}"`, [
    ...operationProblems(operation),
    ...unknownOptions(definition, KEYS),
    ...urlProblems(URL.parse(url)),
    ...headerProblems("keyHeader", keyHeader, ""),
    ...ownHeaders.flatMap(([header, value]) => headerProblems(`headers.${header}`, header, value)),
  ])
  return operation
}
