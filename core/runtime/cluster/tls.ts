/* TLS 1.3 with a pre-shared key: both sides prove that they know the secret without sending it. */
import { hkdfSync } from "node:crypto"
import { connect, createSecureContext, type TLSSocket } from "node:tls"
import * as NodeSocketServer from "@effect/platform-node/NodeSocketServer"
import { Effect, Redacted, Result, type Scope } from "effect"
import { codeOf } from "../../storage/error.ts"
import { Unreachable } from "./error.ts"
import { formatAddress, type HostPort, parseAddress, refusedOption } from "./options.ts"

/** A server that is silent for this long counts as unreachable. */
export const SILENCE_MS = 5_000

const IDENTITY = "blockwatcher-cluster"

// OpenSSL binds a pre-shared key to SHA-256.
const PROTOCOL = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256" } as const

/**
 * The TLS context that outgoing connections share. Making one takes milliseconds, and a server that is gone is dialled
 * four times a second.
 */
const secureContext = createSecureContext(PROTOCOL)

const keyOf = (secret: Redacted.Redacted) =>
  Buffer.from(hkdfSync("sha256", Redacted.value(secret).trim(), "", IDENTITY, 32))

export const listen = (at: HostPort, secret: () => Redacted.Redacted) =>
  NodeSocketServer.makeTls({
    ...at,
    ...PROTOCOL,
    pskCallback: () => keyOf(secret()),
    handshakeTimeout: SILENCE_MS,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: SILENCE_MS,
  }).pipe(
    Effect.mapError((cause) => {
      const reason = `cannot listen on ${formatAddress(at)} (${codeOf(cause.reason.cause)}); use a free port, and set BLOCKWATCHER_CLUSTER_LISTEN if the address is not one of this machine`
      return refusedOption("", reason)
    }),
  )

/** Whether nothing listens at the address. A host name may have several addresses. */
export const isRefusal = (cause: unknown): boolean =>
  cause instanceof AggregateError ? cause.errors.every(isRefusal) : codeOf(cause) === "ECONNREFUSED"

const explain = (cause: Error): string => {
  if (isRefusal(cause)) return "nothing listens at its address"
  const code = codeOf(cause)
  if (/ALERT_(ILLEGAL_PARAMETER|DECRYPT_ERROR)/.test(code)) {
    return "it has another secret; set the same BLOCKWATCHER_CLUSTER_SECRET on every server"
  }
  if (/SSL|CERT/.test(code)) return `another program answers at its address (${code})`
  return cause.message || code
}

export const dial = Effect.fnUntraced(function* (
  address: string,
  secret: Redacted.Redacted,
): Effect.fn.Return<TLSSocket, Unreachable, Scope.Scope> {
  const unreachable = (reason: string, cause?: unknown) =>
    Effect.fail(new Unreachable({ target: `server ${address}`, sent: false, reason, cause }))
  const at = parseAddress(address)
  if (Result.isFailure(at)) return yield* unreachable(at.failure)
  const socket = yield* Effect.acquireRelease(
    Effect.sync(() =>
      connect({
        ...at.success,
        secureContext,
        pskCallback: () => ({ identity: IDENTITY, psk: keyOf(secret) }),
        // Only called if the server shows a certificate instead of using the key.
        checkServerIdentity: () => new Error("another program answers at its address"),
        rejectUnauthorized: true,
      }).setNoDelay(true),
    ),
    (made) => Effect.sync(() => made.destroy()),
  )
  return yield* Effect.callback<TLSSocket, Unreachable>((resume) => {
    socket.once("secureConnect", () => resume(Effect.succeed(socket)))
    socket.on("error", (cause: Error) => resume(unreachable(explain(cause), cause)))
  }).pipe(Effect.timeoutOrElse({ duration: SILENCE_MS, orElse: () => unreachable("the connection timed out") }))
})
