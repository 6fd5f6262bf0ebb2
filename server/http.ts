import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { Context, Effect, Layer, Redacted, Schema } from "effect"
import { replaceMessage } from "../core/base/replace-message.ts"
import { Blockwatcher, type Started } from "../core/services/blockwatcher.ts"
import { DeadLetters } from "../core/services/dead-letters.ts"
import { type AccessOptions, makeAccess } from "./access/access.ts"
import { isConsolePath, makeConsole } from "./console/serve.ts"
import type { Services } from "./graphql/services.ts"
import { GRAPHQL_PATH, makeYoga } from "./graphql/yoga.ts"
import { makeGraphiql, wantsGraphiql } from "./http/graphiql.ts"
import { guard, isJson, isLoopback, notJson } from "./http/guard.ts"
import { originOf } from "./http/origin.ts"
import { actionsHealth, canServe, healthBody, isReady } from "./http/health.ts"
import { metricsBody, METRICS_TYPE } from "./http/metrics.ts"
import { handleCors } from "./http/origins.ts"
import { watchEventLoop } from "./http/process-metrics.ts"
import { NOT_FOUND, sendJson, sendRefusal, sendText } from "./http/reply.ts"
import { isUpload, MAX_UPLOAD_BYTES } from "./http/upload.ts"
import { makeWebSocketEndpoint, type WebSocketEndpoint } from "./http/websocket.ts"
import { packageRoot } from "./package.ts"

/** The server could not listen. */
export class ListenError extends Schema.TaggedError<ListenError>()("ListenError", {
  host: Schema.String,
  port: Schema.Number,
  code: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    const where = `${this.host}:${this.port}`
    switch (this.code) {
      case "EADDRINUSE":
        return `cannot listen on ${where}: the port is in use. Stop the process that uses it, or set BLOCKWATCHER_PORT to another one.`
      case "EACCES":
        return `cannot listen on ${where}: not permitted. Set BLOCKWATCHER_PORT to a port above 1023.`
      case "EADDRNOTAVAIL":
      case "ENOTFOUND":
        return `cannot listen on ${where}: this machine has no such address. Set BLOCKWATCHER_HOST to one that it has.`
      default:
        return `cannot listen on ${where}: ${this.code}. Check BLOCKWATCHER_HOST and BLOCKWATCHER_PORT.`
    }
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

export interface GraphqlServerOptions extends AccessOptions {
  /** The address to listen on. Default: 127.0.0.1, which only this machine can reach. */
  readonly host?: string | undefined
  /** The port to listen on; 0 picks a free one. Default: 4000. */
  readonly port?: number | undefined
  /** The origins whose pages may call the API, such as `https://app.example.com`, or `*`. Needs a token. */
  readonly allowedOrigins?: ReadonlyArray<string>
  /** How long in-flight requests may continue once the server closes. Default: 5000. */
  readonly closeTimeoutMs?: number | undefined
}

/** The GraphQL control plane, listening: HTTP, WebSocket, the console, GraphiQL and health. */
export class GraphqlServer extends Context.Service<
  GraphqlServer,
  {
    /** The bound address, with the actual port. */
    readonly address: { readonly host: string; readonly port: number }
    /** Where a browser finds GraphiQL and clients send operations. */
    readonly url: string
    /** Where a browser finds the console. */
    readonly consoleUrl: string
  }
>()("blockwatcher/GraphqlServer") {
  static readonly layer = (options: GraphqlServerOptions): Layer.Layer<GraphqlServer, ListenError, Services> =>
    Layer.effect(GraphqlServer, make(options))

  /** Serves a runtime of `Blockwatcher.start` until that stops. Rejects with `ListenError`. */
  static readonly start = async (
    runtime: Started,
    { token, ...options }: Omit<GraphqlServerOptions, "token"> & { readonly token: string | Redacted.Redacted | null },
  ): Promise<GraphqlServer["Service"]> => {
    // As from a variable that is not set.
    if (token === undefined || token === "")
      throw new TypeError("token is missing or empty; set it, or pass null for none")
    const layer = GraphqlServer.layer({ ...options, token: typeof token === "string" ? Redacted.make(token) : token })
    return runtime.run(Effect.map(Layer.build(layer), Context.get(GraphqlServer)))
  }
}

const make = Effect.fnUntraced(function* (options: GraphqlServerOptions) {
  const { host = "127.0.0.1", port = 4000, allowedOrigins = [], closeTimeoutMs = 5000 } = options
  const services = yield* Effect.context<Services>()
  const blockwatcher = yield* Blockwatcher
  yield* watchEventLoop
  const access = yield* makeAccess(options)
  const { hasToken } = access
  const yoga = makeYoga(services)
  const uploads = makeYoga(services, MAX_UPLOAD_BYTES)
  const guardOptions = { loopback: isLoopback(host), hasToken, allowedOrigins }
  const webSocket = makeWebSocketEndpoint({ yoga, services, access, guard: guardOptions })
  const graphiql = yield* makeGraphiql(hasToken)
  const serveConsole = yield* makeConsole(packageRoot)

  const graphql = Effect.fnUntraced(function* (request: IncomingMessage, response: ServerResponse) {
    if (wantsGraphiql(request)) return yield* graphiql(request, response)
    const { caller, confirm, onRevoked } = yield* access.authenticate(request.headers.authorization)
    if (request.method === "POST" && !isJson(request.headers)) return sendRefusal(response, notJson)
    if (response.destroyed) return
    // A query or mutation that has begun may finish, but not one whose body is still to come.
    const stopWatching = onRevoked(() => {
      if (!request.complete || isEventStream(response)) response.destroy()
    })
    response.once("close", stopWatching)
    const handle = isUpload(request.headers, caller) ? uploads : yoga
    return void (yield* Effect.promise(async () => handle(request, response, { caller, confirm })))
  })

  const route = Effect.fnUntraced(function* (request: IncomingMessage, response: ServerResponse) {
    const refusal = guard(guardOptions, request.headers)
    if (refusal !== null) return sendRefusal(response, refusal)
    if (handleCors(allowedOrigins, request, response)) return
    const path = request.url?.split("?", 1)[0] ?? ""
    switch (path) {
      case GRAPHQL_PATH:
        return yield* graphql(request, response)
      case "/healthz":
        return sendJson(response, 200, healthBody(yield* blockwatcher.health, yield* actionsHealth))
      case "/metrics": {
        yield* access.authenticate(request.headers.authorization)
        return sendText(response, METRICS_TYPE, yield* metricsBody)
      }
      case "/readyz":
      case "/servingz": {
        const health = yield* blockwatcher.health
        const passes = path === "/readyz" ? isReady : canServe
        return sendJson(response, passes(health) ? 200 : 503, healthBody(health, yield* actionsHealth))
      }
      default:
        return isConsolePath(path) ? yield* serveConsole(path, request, response) : sendRefusal(response, NOT_FOUND)
    }
  })

  const open = new Set<ServerResponse>()
  const server = createServer((request, response) => {
    open.add(response)
    // The unread body of a refused request would keep its connection busy forever.
    response.once("finish", () => request.resume())
    response.once("close", () => open.delete(response))
    Effect.runForkWith(services)(
      route(request, response).pipe(
        Effect.catch((refusal) => Effect.sync(() => sendRefusal(response, refusal))),
        Effect.catchCause((cause) =>
          Effect.logError("a request failed unexpectedly", cause).pipe(
            Effect.andThen(Effect.sync(() => response.destroy())),
          ),
        ),
      ),
    )
  })
  server.on("upgrade", (request, socket, head) => {
    socket.on("error", () => socket.destroy())
    if (request.url?.split("?", 1)[0] === GRAPHQL_PATH) return webSocket.upgrade(request, socket, head)
    socket.end("HTTP/1.1 404 Not Found\r\nconnection: close\r\n\r\n")
  })

  const deadLetters = yield* DeadLetters
  yield* Effect.acquireRelease(listen(server, host, port), () =>
    // A bulk replay can take long, so it stops now and returns its counts so far.
    Effect.andThen(deadLetters.endReplays, close(server, webSocket, open, closeTimeoutMs)),
  )
  const address = { host, port: (server.address() as AddressInfo).port }
  const origin = originOf(host, address.port)
  return GraphqlServer.of({
    address,
    url: origin + GRAPHQL_PATH,
    consoleUrl: `${origin}/`,
  })
})

const listen = (server: Server, host: string, port: number): Effect.Effect<void, ListenError> =>
  Effect.callback((resume) => {
    const failed = (error: NodeJS.ErrnoException) =>
      resume(Effect.fail(new ListenError({ host, port, code: error.code ?? error.message, cause: error })))
    server.once("error", failed)
    server.listen({ host, port }, () => {
      server.off("error", failed)
      resume(Effect.void)
    })
  })

/** Whether a response is an open event stream. Only those send their headers long before they end. */
const isEventStream = (response: ServerResponse): boolean => response.headersSent && !response.writableEnded

/**
 * Stops accepting connections, and closes WebSockets and event streams, whose clients can reconnect. Other requests may
 * finish until the timeout.
 */
const close = (
  server: Server,
  webSocket: WebSocketEndpoint,
  open: ReadonlySet<ServerResponse>,
  timeoutMs: number,
): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    // Node closes the connections that are idle now, not those that become so.
    const idle = setInterval(() => server.closeIdleConnections(), 50)
    server.close(() => {
      clearInterval(idle)
      resume(Effect.void)
    })
    webSocket.close()
    for (const response of open) if (isEventStream(response)) response.destroy()
    return Effect.sync(() => clearInterval(idle))
  }).pipe(
    Effect.timeoutOrElse({
      duration: timeoutMs,
      orElse: () =>
        Effect.sync(() => {
          webSocket.terminate()
          server.closeAllConnections()
        }),
    }),
  )
