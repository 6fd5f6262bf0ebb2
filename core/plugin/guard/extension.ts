/* One call of an extension, which may hang, throw, or quote a secret. */
import { setMaxListeners } from "node:events"
import { Effect, Predicate, Record, Redacted } from "effect"
import { ExtensionFailed, type ExtensionPlugin, type ExtensionTools } from "../contract/extension.ts"
import { Egress, type HttpRequest } from "../egress.ts"
import { fetchWith } from "../egress/fetch.ts"
import { Secrets } from "../secrets.ts"
import { excerpt, maskSecrets } from "../secrets/excerpt.ts"
import { rememberSecrets } from "../secrets/known.ts"
import { secretsOf } from "../secrets/sent.ts"
import { callHook } from "./call.ts"
import { asReason } from "./failures.ts"
import { outsideHooks } from "./hook-call.ts"
import { ignoreRejection } from "./shape.ts"

/** The time and the web requests that `callExtension` allows for one call. */
export interface ExtensionLimits {
  readonly timeoutMs: number
  /** How many web requests the call may make, with their redirects. */
  readonly maxRequests: number
}

/** The result of a successful `callExtension`. */
export interface ExtensionResult {
  /** What the extension returned. It is not checked, but secrets in its strings are masked. */
  readonly value: unknown
  readonly usedWeb: boolean
}

const isPlain = (value: unknown): value is Record<string, unknown> =>
  Predicate.isObject(value) && Object.prototype.toString.call(value) === "[object Object]"

const maskValue = (value: unknown, secrets: ReadonlyArray<string>): unknown => {
  if (typeof value === "string")
    return maskSecrets(
      value,
      secrets.filter((secret) => value.includes(secret)),
    )
  if (Array.isArray(value)) return value.map((item) => maskValue(item, secrets))
  return isPlain(value) ? Record.map(value, (member) => maskValue(member, secrets)) : value
}

/** Resolves an extension's secrets. They are read for each call, so that a changed file takes effect at once. */
export const resolveSecrets = ({
  secrets,
}: ExtensionPlugin): Effect.Effect<ExtensionTools["secrets"], ExtensionFailed, Secrets> =>
  Secrets.use(({ resolve }) =>
    Effect.all(Record.map(secrets, (reference) => Effect.map(resolve(reference), Redacted.value))),
  ).pipe(Effect.mapError(({ message }) => new ExtensionFailed({ kind: "secret", reason: message })))

/** Calls an extension's code. `body` may return a value, a promise or an Effect. */
export const callExtension = Effect.fnUntraced(function* (
  extension: ExtensionPlugin,
  { timeoutMs, maxRequests }: ExtensionLimits,
  body: (tools: ExtensionTools) => unknown,
): Effect.fn.Return<ExtensionResult, ExtensionFailed, Egress | Secrets> {
  const egress = yield* Egress
  const secrets = yield* resolveSecrets(extension)
  const values = Object.values(secrets)
  const quotable = secretsOf({ secrets: values })
  rememberSecrets(extension.name, quotable)
  const ended = new AbortController()
  setMaxListeners(0, ended.signal)
  let requests = 0

  const send = async (request: Omit<HttpRequest, "timeoutMs">, own: AbortSignal) => {
    const signal = AbortSignal.any([ended.signal, own])
    signal.throwIfAborted()
    if (++requests > maxRequests) throw new RangeError(`one call may make at most ${maxRequests} web requests`)
    return outsideHooks(() => Effect.runPromise(egress.request({ ...request, timeoutMs }), { signal })).catch((error) =>
      Promise.reject(signal.aborted ? signal.reason : error),
    )
  }
  const fetch: ExtensionTools["fetch"] = (input, init) => {
    const response = fetchWith(send, input, init)
    // The end of the call rejects a request that nobody waits for any more.
    ignoreRejection(response)
    return response
  }
  const failed = (kind: ExtensionFailed["kind"], reason: string) =>
    new ExtensionFailed({ kind, reason: excerpt(reason, { secrets: quotable, limit: 300, keep: "start" }) })

  return yield* callHook("run", async () => body({ fetch, signal: ended.signal, secrets }), Effect.failCause).pipe(
    // Only whole secrets: a part of one, such as a word of a URL, may be a rightful result.
    Effect.map((value) => ({ value: values.length === 0 ? value : maskValue(value, values), usedWeb: requests > 0 })),
    Effect.catchCause(asReason),
    Effect.mapError((reason) => failed("threw", reason)),
    Effect.timeoutOrElse({
      duration: timeoutMs,
      orElse: () => failed("timeout", `it did not end within ${timeoutMs / 1000} s`),
    }),
    Effect.ensuring(Effect.sync(() => ended.abort())),
    // The spans of an Effect would hold its errors unmasked.
    Effect.withTracerEnabled(false),
  )
})
