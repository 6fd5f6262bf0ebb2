import { Effect, Redacted } from "effect"
import { Egress, isSecretReference, PluginRefused, Secrets, secretsOf } from "../../../core/plugin/index.ts"
import { passwordHint } from "../http.ts"
import { makeClients, type RpcClient } from "./client.ts"
import { hostRemedyFor, type RpcFailure } from "./errors.ts"
import type { Dialect } from "./transport.ts"

/* The parts of a plugin's `recognise`. */

export const ANSWER_SECONDS = 10

/**
 * Adds a scheme to a URL that lacks one: `https` for a public host name, and `http` for an IPv4 address or a local
 * name.
 */
const withScheme = (text: string): string => {
  if (/^[a-z][a-z\d+.-]*:\/\//i.test(text)) return text
  const host = URL.parse(`http://${text}`)?.hostname ?? ""
  return `${/^[\d.]+$|^[^.]+$|\.(?:local|localhost|internal)$/.test(host) ? "http" : "https"}://${text}`
}

const resolve = (reference: string) =>
  Secrets.use((secrets) => secrets.resolve(reference)).pipe(
    Effect.mapError((cause) => new PluginRefused({ cause, reason: cause.message })),
  )

/** The HTTP or WebSocket URL that a user typed, or that a reference holds. */
export const readNodeUrl = Effect.fnUntraced(function* (written: string, usualPort: number) {
  const isReference = isSecretReference(written)
  const text = isReference ? Redacted.value(yield* resolve(written)).trim() : written
  const url = /[\s\p{Cc}]|%(?![\da-f]{2})/iu.test(text) ? null : URL.parse(withScheme(text))
  if (url === null || !/^(?:http|ws)s?:$/.test(url.protocol)) {
    const reason = `the node's URL is not valid; write it as https://HOST/PATH or http://127.0.0.1:${usualPort}${passwordHint(withScheme(text))}`
    return yield* new PluginRefused({ reason })
  }
  if (isReference && !/^https?:\/\//i.test(text))
    return yield* new PluginRefused({ reason: `${written} must hold a URL that starts with http:// or https://` })
  return url
})

const adviceFor = ({ kind, status, said }: RpcFailure): string | null => {
  // Bitcoin Core answers 401 to a wrong password, and 403 without a text to an address or method that it does not allow.
  if (status === 403 && said?.message === "")
    return "Check the key or password in the URL, or a Bitcoin node's rpcallowip and rpcwhitelist"
  if (status === 401 || status === 403) return "Check the key or password in the URL"
  if (status === 429) return "Try again later, or use another node"
  if (kind === "unreachable" && (status === undefined || status >= 500))
    return "Check the URL, including http:// or https://, and that the node runs"
  return null
}

/**
 * Makes the refusal for a node that cannot be used, with advice.
 * @param expected such as `an EVM node`
 */
export const unusableNode = (
  cause: RpcFailure,
  expected: string,
  advice = hostRemedyFor(cause) ?? adviceFor(cause),
): PluginRefused =>
  new PluginRefused({
    cause,
    reason: `the node cannot be used: ${cause.reason}. ${advice ?? `This does not seem to be ${expected}; give the URL of its JSON-RPC API`}`,
    ...(advice === null && { isOtherKind: true }),
  })

/** A kind of node. */
export interface NodeKind {
  /** Such as `a Bitcoin node`. */
  readonly words: string
  readonly usualPort: number
  readonly dialect: Dialect
  /** What to do about a failure that only this kind of node has; otherwise undefined. */
  readonly advice?: (failure: RpcFailure) => string | undefined
}

/** Asks the node at a URL, or at a reference to one. `url` is what the network's config should hold. */
export const askNode = Effect.fnUntraced(function* <A>(
  written: string,
  kind: NodeKind,
  ask: (client: RpcClient) => Effect.Effect<A, RpcFailure>,
): Effect.fn.Return<{ readonly url: string; readonly answer: A }, PluginRefused, Egress | Secrets> {
  const url = yield* readNodeUrl(written, kind.usualPort)
  if (url.protocol.startsWith("ws"))
    return yield* new PluginRefused({ reason: "blocks are read over HTTP; give the node's HTTP URL" })
  const endpoint = { label: url.host, url: Redacted.make(url), secrets: secretsOf({ url }) }
  const client = makeClients(yield* Egress, [endpoint], kind.dialect, undefined)[0]!
  const answer = yield* ask(client).pipe(
    Effect.timeoutOrElse({
      duration: ANSWER_SECONDS * 1000,
      orElse: () => client.failure("unreachable", `no answer within ${ANSWER_SECONDS} s`),
    }),
    Effect.mapError((cause) => unusableNode(cause, kind.words, kind.advice?.(cause))),
  )
  return { url: isSecretReference(written) ? written : url.href, answer }
})
