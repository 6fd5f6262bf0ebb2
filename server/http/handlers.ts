/* Answers the requests of the control plane, on our own server or under a path of the program's. */
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Duplex } from "node:stream"
import { Effect, Latch } from "effect"
import { Blockwatcher } from "../../core/services/for-server.ts"
import { type AccessOptions, makeAccess, type Session } from "../access/access.ts"
import { isConsolePath, makeConsole } from "../console/serve.ts"
import type { Services } from "../graphql/services.ts"
import { makeCapacities } from "../graphql/capacity.ts"
import { GRAPHQL_PATH, makeYoga, MAX_MESSAGE_BYTES } from "../graphql/yoga.ts"
import { packageRoot } from "../package.ts"
import { shieldChunkedBody } from "./chunked-body.ts"
import { authenticateRequest, mayRead, requireRead, tokenInUrl } from "./credentials.ts"
import { makeGraphiql, wantsGraphiql } from "./graphiql.ts"
import { guard, isJson, notJson } from "./guard.ts"
import { actionsHealth, canServe, healthBody, isReady, statusOf } from "./health.ts"
import { metricsBody, METRICS_TYPE } from "./metrics.ts"
import { handleCors } from "./origins.ts"
import { refuseParsedBody } from "./parsed-body.ts"
import { exposeProcessMetrics } from "./process-metrics.ts"
import { notFound, type Refusal, sendJson, sendRefusal, sendText } from "./reply.ts"
import { isUpload, MAX_UPLOAD_BYTES } from "./upload.ts"
import { makeWebSocketEndpoint } from "./websocket.ts"

/** Where the control plane is served. A prefix begins with a slash, and does not end with one. */
type Place = { readonly _tag: "Standalone" } | { readonly _tag: "Mounted"; readonly prefix: string }

/** A request from whose `url` a framework may have cut the path of a middleware, as Express does. */
type RoutedRequest = IncomingMessage & { readonly originalUrl?: string }

const CLOSED: Refusal = { status: 503, code: "UNAVAILABLE", message: "The server is shutting down; try again." }

const WRONG_METHOD: Refusal = { status: 405, code: "BAD_REQUEST", message: "Send operations with GET or POST." }

/** Whether a response is an open event stream. Only those send their headers long before they end. */
const isEventStream = (response: ServerResponse): boolean => response.headersSent && !response.writableEnded

export const makeHandlers = Effect.fnUntraced(function* (
  options: AccessOptions & { readonly allowedOrigins?: ReadonlyArray<string> },
  place: Place,
) {
  const { allowedOrigins = [] } = options
  const isMounted = place._tag === "Mounted"
  const prefix = isMounted ? place.prefix : ""
  const services = yield* Effect.context<Services>()
  const blockwatcher = yield* Blockwatcher
  yield* exposeProcessMetrics
  const access = yield* makeAccess(options)
  const { hasToken } = access
  const capacities = makeCapacities()
  const yoga = makeYoga(services, capacities)
  const uploads = makeYoga(services, capacities, MAX_UPLOAD_BYTES)
  const guardOptions = { isMounted, hasToken, allowedOrigins }
  const webSocket = makeWebSocketEndpoint({ yoga, services, access, guard: guardOptions })
  const graphiql = yield* makeGraphiql(hasToken)
  const serveConsole = yield* makeConsole(packageRoot, prefix)

  const operate = Effect.fnUntraced(function* (session: Session, request: IncomingMessage, response: ServerResponse) {
    const { caller, confirm, countSubscription, onRevoked } = session
    // Yoga also takes the method QUERY, whose body would skip the checks below.
    if (request.method !== "GET" && request.method !== "POST")
      return sendRefusal(response.setHeader("allow", "GET, POST"), WRONG_METHOD)
    if (request.method === "POST" && !isJson(request.headers)) return sendRefusal(response, notJson)
    if (response.destroyed) return
    // A query or mutation that has begun may finish, but not one whose body is still to come.
    const stopWatching = onRevoked(() => {
      if (!request.complete || isEventStream(response)) response.destroy()
    })
    const ended = yield* Latch.make()
    response.once("close", () => {
      stopWatching()
      ended.openUnsafe()
    })
    const mayBeLarge = isUpload(request.headers, caller)
    const refusal = refuseParsedBody(request, mayBeLarge ? MAX_UPLOAD_BYTES : MAX_MESSAGE_BYTES)
    if (refusal !== null) return sendRefusal(response, refusal)
    shieldChunkedBody(request)
    const handle = mayBeLarge ? uploads : yoga
    const recipient = { ended: ended.await, disconnect: () => void response.destroy() }
    yield* Effect.promise(async () => handle(request, response, { caller, confirm, countSubscription, recipient }))
  })

  const graphql = Effect.fnUntraced(function* (request: IncomingMessage, response: ServerResponse) {
    if (wantsGraphiql(request)) return yield* graphiql(request, response)
    return yield* operate(yield* authenticateRequest(access, request.headers), request, response)
  })

  /** The path of a request below the prefix, or null if it is not under the prefix. */
  const pathOf = ({ originalUrl, url = "" }: RoutedRequest): string | null => {
    const path = (originalUrl ?? url).split("?", 1)[0]!
    return `${path}/`.startsWith(`${prefix}/`) ? path.slice(prefix.length) : null
  }

  const route = Effect.fnUntraced(function* (request: IncomingMessage, response: ServerResponse) {
    const path = pathOf(request)
    const publicToken = path === GRAPHQL_PATH ? tokenInUrl(access, request) : null
    if (publicToken !== null) {
      if (handleCors(["*"], request, response)) return
      return yield* operate(yield* access.authenticateSubscriber(publicToken), request, response)
    }
    const refusal = guard(guardOptions, request.headers)
    if (refusal !== null) return sendRefusal(response, refusal)
    if (handleCors(allowedOrigins, request, response)) return
    // Our client adds /graphql only to a URL without a path.
    if (isMounted && request.method === "POST" && (path === "" || path === "/"))
      return yield* graphql(request, response)
    switch (path) {
      case "":
        // The console's files are relative to its folder. A relative location also holds behind a proxy with a prefix.
        return void response.writeHead(308, { location: `${prefix.split("/").at(-1)}/` }).end()
      case GRAPHQL_PATH:
        return yield* graphql(request, response)
      case "/metrics":
        yield* requireRead(access, request.headers)
        return sendText(response, METRICS_TYPE, yield* metricsBody)
      case "/healthz":
      case "/readyz":
      case "/servingz": {
        // The program's server has health checks of its own, and may be public.
        if (isMounted) yield* requireRead(access, request.headers)
        const showsDetails = isMounted || (yield* mayRead(access, request.headers))
        const health = yield* blockwatcher.health
        const passes = path === "/healthz" || (path === "/readyz" ? isReady : canServe)(health)
        const body = showsDetails ? healthBody(health, yield* actionsHealth) : { status: statusOf(health) }
        return sendJson(response, passes ? 200 : 503, body)
      }
      default:
        if (path !== null && isConsolePath(path)) return yield* serveConsole(path, request, response)
        return sendRefusal(response, notFound(prefix))
    }
  })

  let isClosed = false
  const responses = new Set<ServerResponse>()
  const sockets = new Set<Duplex>()
  const idle = yield* Latch.make(true)

  const keepUntilClosed = <A extends ServerResponse | Duplex>(open: Set<A>, stream: A): void => {
    open.add(stream)
    idle.closeUnsafe()
    stream.once("close", () => {
      open.delete(stream)
      if (responses.size + sockets.size === 0) idle.openUnsafe()
    })
  }

  /** Answers a request, with 404 if it is not ours. */
  const handle = (request: IncomingMessage, response: ServerResponse): void => {
    // The client may have left while the program's middleware ran.
    if (response.destroyed) return
    // The unread body of a refused request would keep its connection busy forever.
    response.once("finish", () => request.resume())
    if (isClosed) return sendRefusal(response.setHeader("connection", "close"), CLOSED)
    keepUntilClosed(responses, response)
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
  }

  /** Takes an upgrade if it is for the API, and returns whether it is. A socket may be offered more than once. */
  const upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer): boolean => {
    if (pathOf(request) !== GRAPHQL_PATH) return false
    if (sockets.has(socket) || socket.destroyed) return true
    socket.on("error", () => socket.destroy())
    keepUntilClosed(sockets, socket)
    if (isClosed) socket.destroy()
    else webSocket.upgrade(request, socket, head)
    return true
  }

  /**
   * Refuses new requests, and closes WebSockets and event streams, whose clients can reconnect. Other requests may finish
   * until the timeout.
   */
  const close = Effect.fnUntraced(function* (timeoutMs: number) {
    isClosed = true
    webSocket.close()
    for (const response of responses) {
      if (isEventStream(response)) response.destroy()
      // A closing server would wait for a connection that is kept alive.
      else if (!response.headersSent) response.setHeader("connection", "close")
    }
    yield* Effect.timeoutOption(idle.await, timeoutMs)
    for (const stream of [...responses, ...sockets]) stream.destroy()
  })

  return { hasToken, isOurs: (request: IncomingMessage) => pathOf(request) !== null, handle, upgrade, close }
})
