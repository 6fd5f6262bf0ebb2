/*
 * Sends a command's request on a connection of its own. It uses no proxy, follows no redirect and asks for no compression.
 *
 * Loading undici and compiling its parser take a third of a command's CPU time. So plain HTTP goes through `node:http`,
 * with undici's time limits and words. HTTPS needs undici, because a gateway may speak only HTTP/2.
 */
import type { IncomingMessage } from "node:http"
import { connect } from "node:net"
import type { Readable } from "node:stream"
import * as NodeStream from "@effect/platform-node/NodeStream"
import { Cause, Effect, type Scope, type Stream } from "effect"

const CONNECT_TIMEOUT_MS = 10_000
const HEADERS_TIMEOUT_MS = 3_600_000
const KEEP_ALIVE_MS = 60_000

interface Request {
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

interface Response {
  readonly status: number
  readonly contentType: string
  readonly body: Stream.Stream<Uint8Array, Cause.UnknownError>
}

type Post = (url: URL, request: Request) => Effect.Effect<Response, Cause.UnknownError, Scope.Scope>

/** Words the errors that `node:http` makes itself, such as "socket hang up", as they are worded for HTTPS. */
const failureOf = (error: unknown): Cause.UnknownError => {
  const { code, syscall, reason } = error as NodeJS.ErrnoException & { readonly reason?: string }
  if (code === "ECONNRESET" && syscall === undefined) return new Cause.UnknownError("other side closed")
  if (code === "HPE_HEADER_OVERFLOW") return new Cause.UnknownError("Headers Overflow Error")
  if (String(code).startsWith("HPE_"))
    return new Cause.UnknownError(`Response does not match the HTTP/1.1 protocol (${reason})`)
  return new Cause.UnknownError(error)
}

const responseOf = (status: number, contentType: unknown, body: Readable): Response => {
  // The stream reports an error to its reader. Without a listener, an earlier one would end the process.
  body.on("error", () => {})
  return {
    status,
    contentType: String(contentType),
    body: NodeStream.fromReadable({ evaluate: () => body, onError: failureOf }),
  }
}

const overHttps: Post = Effect.fnUntraced(function* ({ origin, pathname, search }, request) {
  const { Agent } = yield* Effect.promise(() => import("undici"))
  const limits = { connectTimeout: CONNECT_TIMEOUT_MS, headersTimeout: HEADERS_TIMEOUT_MS, bodyTimeout: 0 }
  const agent = yield* Effect.acquireRelease(
    Effect.sync(() => new Agent(limits)),
    (own) => Effect.promise(() => own.destroy()),
  )
  const { statusCode, headers, body } = yield* Effect.tryPromise((signal) =>
    agent.request({ ...request, method: "POST", origin, path: pathname + search, signal }),
  )
  return responseOf(statusCode, headers["content-type"], body)
})

/** Opens a socket for the scope. It fails if it does not connect in time, or if no answer begins in time. */
const openSocket = ({ hostname, port }: URL) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const place = { host: hostname.replace(/^\[|]$/g, ""), port: Number(port || 80) }
      const socket = connect({ ...place, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS })
      const timedOut = () => {
        if (!socket.connecting) return "Headers Timeout Error"
        const attempted = socket.autoSelectFamilyAttemptedAddresses as ReadonlyArray<string> | undefined
        const where = attempted ? `addresses: ${attempted.join(", ")}` : `address: ${place.host}:${place.port}`
        return `Connect Timeout Error (attempted ${where}, timeout: ${CONNECT_TIMEOUT_MS}ms)`
      }
      return socket
        .setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(new Error(timedOut())))
        .once("connect", () => socket.setTimeout(HEADERS_TIMEOUT_MS))
        .on("error", () => {})
    }),
    (socket) => Effect.sync(() => socket.destroy()),
  )

const overHttp: Post = Effect.fnUntraced(function* (url, { headers, body }) {
  const socket = yield* openSocket(url)
  const send = () =>
    new Promise<Response>((resolve, reject) => {
      let answer: IncomingMessage | undefined
      // An import of `node:http` would load Node's own copy of undici, for its export `WebSocket`.
      const request = process.getBuiltinModule("node:http").request({
        method: "POST",
        path: url.pathname + url.search,
        headers: { host: url.host, connection: "keep-alive", ...headers },
        createConnection: () => socket,
      })
      request.on("error", (error) => (answer === undefined ? reject(error) : answer.destroy(error)))
      request.on("response", (response) => {
        answer = response
        socket.setTimeout(0)
        resolve(responseOf(response.statusCode!, response.headers["content-type"], response))
      })
      request.on("upgrade", () => reject(new Error("bad upgrade")))
      socket.on("end", () => {
        if (answer?.complete === false && !request.shouldKeepAlive && "content-length" in answer.headers)
          answer.destroy(new Error("Response body length does not match content-length header"))
      })
      request.end(body)
    })
  return yield* Effect.tryPromise({ try: send, catch: failureOf })
})

/** Posts a request, and returns the response once its headers have arrived. The connection closes with the scope. */
export const post: Post = (url, request) => (url.protocol === "https:" ? overHttps : overHttp)(url, request)
