import type { Socket } from "node:net"
import {
  apiVersionsV1,
  type Connection,
  metadataV2,
  metadataV4,
  produceV7,
  ResponseError,
  saslAuthenticateV1,
} from "@platformatic/kafka"
import { Clock, Effect, Exit, Scope, Semaphore } from "effect"
import { Egress, Transient } from "../../../core/plugin/index.ts"
import { type Endpoint, formatAddress } from "../../shared/broker/settings.ts"
import { connectSocket, socketFailure } from "../../shared/broker/socket.ts"
import { blocked } from "../../shared/destination/client.ts"
import type { Mechanism } from "./config.ts"
import { logIn, loginRefusalOf } from "./login.ts"
import { connectionOver, NotKafka } from "./wire.ts"

/** A connection that is logged in. */
export interface Link {
  readonly connection: Connection
  /** The request for metadata. Only version 4 can forbid the broker to create a topic that is missing. */
  readonly metadata: typeof metadataV4.api
}

/** Talks to one broker, one request at a time, as Kafka handles them. It connects and logs in on demand. */
export interface Session {
  /** Sends a request. An answer with error codes is a success, and a failure means that there was no answer. */
  readonly ask: <A>(request: (link: Link) => Promise<A>) => Effect.Effect<A, Transient>
}

interface Opened extends Link {
  readonly socket: Socket
  readonly scope: Scope.Closeable
  /** When to log in, or to do so again. */
  loginAt: number
}

/** The share of a login's lifetime after which it is renewed. */
const RENEW_AFTER = 0.8

export const makeSession = Effect.fnUntraced(function* (
  endpoint: Endpoint,
  mechanism: Mechanism,
): Effect.fn.Return<Session, never, Egress | Scope.Scope> {
  const egress = yield* Egress
  const parent = yield* Effect.scope
  const { login, tls } = endpoint
  const address = formatAddress(endpoint)
  const mutex = yield* Semaphore.make(1)
  let current: Opened | null = null
  let isAccepted = false

  const failureOf = (error: unknown): Transient => {
    // The client's SCRAM wraps the failure of a connection.
    const cause = ((error as Error).cause ?? error) as Error
    if (cause instanceof NotKafka) {
      const advice = tls === null ? "correct the port, or set tls if it needs TLS" : "correct the port"
      return blocked(`${address}: the answer is not in Kafka's protocol`, advice)
    }
    const refusal = loginRefusalOf(endpoint, mechanism, error as Error)
    if (refusal !== null) return refusal
    const failure = socketFailure(endpoint, cause)
    // Kafka gives no reason if it misses either.
    const missing = [...(tls === null ? ["TLS"] : []), ...(login === null ? ["a login"] : [])].join(" or ")
    return isAccepted || failure.blocked || missing === ""
      ? failure
      : new Transient({ reason: `${failure.reason}; if this recurs, check whether this port needs ${missing}` })
  }

  const attempt = <A>(request: () => Promise<A>) => Effect.tryPromise({ try: request, catch: failureOf })

  const open = Effect.fnUntraced(function* (scope: Scope.Closeable) {
    const socket = yield* connectSocket(endpoint).pipe(Scope.provide(scope), Effect.provideService(Egress, egress))
    const connection = connectionOver(socket)
    const { apiKeys } = yield* attempt(() => apiVersionsV1.api.async(connection, "", ""))
    const supports = ({ key, version }: { readonly key: number; readonly version: number }) =>
      apiKeys.some(
        ({ apiKey, minVersion, maxVersion }) => apiKey === key && minVersion <= version && version <= maxVersion,
      )
    const metadata = supports(metadataV4.api) ? metadataV4.api : metadataV2.api
    if (![metadata, produceV7.api, ...(login === null ? [] : [saslAuthenticateV1.api])].every(supports)) {
      return yield* blocked(
        `${address}: the server lacks requests that are needed`,
        "use a broker of Kafka 2.2 or later",
      )
    }
    return { socket, scope, connection, metadata, loginAt: 0 }
  })

  const ask = Effect.fnUntraced(function* <A>(request: (link: Link) => Promise<A>) {
    if (current === null || current.socket.destroyed) {
      if (current !== null) yield* Scope.close(current.scope, Exit.void)
      const scope = yield* Scope.fork(parent)
      current = yield* Effect.onError(open(scope), () => Scope.close(scope, Exit.void))
    }
    const link = current
    const now = yield* Clock.currentTimeMillis
    if (login !== null && now >= link.loginAt) {
      const lifetime = yield* attempt(() => logIn(link.connection, mechanism, login)).pipe(
        Effect.onError(() => Scope.close(link.scope, Exit.void)),
      )
      link.loginAt = lifetime === 0 ? Infinity : now + RENEW_AFTER * lifetime
    }
    const answer = yield* attempt(() =>
      request(link).catch((error) =>
        error instanceof ResponseError ? (error["response"] as A) : Promise.reject(error),
      ),
    )
    isAccepted = true
    return answer
  })

  return { ask: (request) => mutex.withPermit(ask(request)) }
})
