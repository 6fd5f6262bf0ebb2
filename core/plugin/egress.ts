import type { Socket } from "node:net"
import { Context, Effect, Layer, Schema, type Scope } from "effect"
import { replaceMessage } from "../base/replace-message.ts"
import { addressFilter, isCidr } from "./egress/address.ts"
import { HttpFailure, type HttpRequest, type HttpResponse } from "./egress/http.ts"
import type { OpenSocket, SocketRequest } from "./egress/socket.ts"
import type { TcpRequest } from "./egress/tcp.ts"

export { HttpFailure, type HttpRequest, type HttpResponse, type OpenSocket, type SocketRequest, type TcpRequest }

/** The addresses that the runtime may connect to. Public addresses are always allowed. */
export interface EgressPolicy {
  readonly loopback: boolean
  /** CIDRs to allow in addition to public addresses. */
  readonly allow: ReadonlyArray<string>
}

/** An egress policy has entries that are not CIDRs. */
export class EgressPolicyInvalid extends Schema.TaggedError<EgressPolicyInvalid>()("EgressPolicyInvalid", {
  entries: Schema.Array(Schema.String),
}) {
  override get message() {
    const shown = this.entries.map((entry) => JSON.stringify(entry)).join(", ")
    return `egress policy: ${shown} ${this.entries.length === 1 ? "is not a CIDR" : "are not CIDRs"}; write ranges such as 10.0.0.0/8, 192.168.1.5/32 or fd00::/8`
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/**
 * All outgoing traffic: HTTP with keep-alive, WebSockets and TCP. Every address is checked against the egress policy.
 * Redirects are not followed, and failures show only the URL's origin.
 */
export class Egress extends Context.Service<
  Egress,
  {
    readonly request: (request: HttpRequest) => Effect.Effect<HttpResponse, HttpFailure>
    /** Opens a WebSocket, which ends with the scope. */
    readonly openSocket: (request: SocketRequest) => Effect.Effect<OpenSocket, HttpFailure, Scope.Scope>
    /** Opens a TCP connection. A program's own service may lack this method, so call `Egress.connect`. */
    readonly connect?: (request: TcpRequest) => Effect.Effect<Socket, HttpFailure, Scope.Scope>
    /** @internal The runtime's own service, which a plugin's wraps. What all plugins of a runtime share is kept by it. */
    readonly base?: object
  }
>()("blockwatcher/Egress") {
  /** Opens a TCP connection, which ends with the scope. The caller starts TLS on it, if its protocol needs that. */
  static readonly connect = (request: TcpRequest): Effect.Effect<Socket, HttpFailure, Egress | Scope.Scope> =>
    Egress.use(
      (egress) =>
        egress.connect?.(request) ??
        Effect.fail(
          new HttpFailure({
            kind: "denied",
            reason: `${request.host}:${request.port}: this program's Egress service opens no TCP connections; give it a connect method`,
          }),
        ),
    )

  /** The `Egress` for a policy. It obeys Node's proxy variables, which it reads from the ConfigProvider. */
  static readonly layer = (policy: EgressPolicy): Layer.Layer<Egress, EgressPolicyInvalid> =>
    Layer.effect(
      Egress,
      Effect.gen(function* () {
        const entries = policy.allow.filter((entry) => !isCidr(entry))
        if (entries.length > 0) return yield* new EgressPolicyInvalid({ entries })
        // undici is slow to load.
        const { makePaths } = yield* Effect.promise(() => import("./egress/paths.ts"))
        const { toUrl, toHost } = yield* makePaths(addressFilter(policy))
        return Egress.of({
          request: (request) =>
            hasScheme(request.url, "http:", "https:")
              ? toUrl(request.url).request(request)
              : denied(request.url, "only http and https are allowed"),
          openSocket: (request) =>
            hasScheme(request.url, "ws:", "wss:")
              ? toUrl(request.url).openSocket(request)
              : denied(request.url, "only ws and wss are allowed"),
          connect: (request) => toHost(request).connect(request),
        })
      }),
    )
}

const hasScheme = (url: URL, ...schemes: ReadonlyArray<string>): boolean => schemes.includes(url.protocol)

const denied = (url: URL, what: string) =>
  Effect.fail(new HttpFailure({ kind: "denied", reason: `${url.protocol}//${url.host}: ${what}` }))
