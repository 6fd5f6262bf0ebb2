import type { Duplex } from "node:stream"
import { Agent, type buildConnector, type Dispatcher, ping, WebSocket } from "undici"
import { Cause, Effect, Queue, type Scope } from "effect"
import { failureOf } from "./dial.ts"
import { HttpFailure, withUserAgent } from "./http.ts"

/** A WebSocket to open, with its limits. */
export interface SocketRequest {
  /** The URL to connect to, which starts with `ws://` or `wss://`. */
  readonly url: URL
  readonly headers: Readonly<Record<string, string>>
  /** The time limit in ms for connecting and the handshake together. */
  readonly timeoutMs: number
  /** The size limit of a message. A longer one ends the connection. */
  readonly maxBytes: number
  /** After this long without data, a ping is sent. After twice as long, the connection fails. */
  readonly idleMs: number
  /** The connection fails if more messages than this are waiting to be received. Default 256. */
  readonly maxWaiting?: number
}

/** An open WebSocket. It closes with its scope. */
export interface OpenSocket {
  readonly send: (text: string) => Effect.Effect<void>
  /** The next text message; fails once the connection has closed. */
  readonly receive: Effect.Effect<string, HttpFailure>
}

const MAX_WAITING = 256

/** Wraps a handler to observe the response status. */
const observingStatus = (
  handler: Dispatcher.DispatchHandler,
  onStatus: (status: number) => void,
): Dispatcher.DispatchHandler => ({
  onRequestStart: (...start) => handler.onRequestStart?.(...start),
  onRequestUpgrade: (...upgrade) => handler.onRequestUpgrade?.(...upgrade),
  onResponseStart: (...start) => {
    onStatus(start[1])
    return handler.onResponseStart?.(...start)
  },
  onResponseData: (...data) => handler.onResponseData?.(...data),
  onResponseEnd: (...end) => handler.onResponseEnd?.(...end),
  onResponseError: (...error) => handler.onResponseError?.(...error),
})

/** One connection with its own agent, so that closing it releases everything even if the server does not respond. */
class Connection {
  readonly messages: Queue.Queue<string, HttpFailure>
  readonly opened = Promise.withResolvers<HttpFailure | null>()
  readonly #request: SocketRequest
  readonly #agent: Agent
  readonly #socket: WebSocket
  #raw: (Duplex & { readonly bytesRead: number }) | undefined
  #dialFailure: HttpFailure | undefined
  #status: number | undefined

  constructor(request: SocketRequest, connect: buildConnector.connector, messages: Queue.Queue<string, HttpFailure>) {
    this.messages = messages
    this.#request = request
    this.#agent = new Agent({
      allowH2: false,
      connect: (options, callback) =>
        connect(options, (...result) => {
          const [error, socket] = result
          if (error !== null) this.#dialFailure = failureOf(request.url.origin, error)
          else this.#raw = socket
          callback(...result)
        }),
      webSocket: { maxPayloadSize: request.maxBytes },
    })
    const dispatcher = this.#agent.compose(
      (dispatch) => (options, handler) =>
        dispatch(
          options,
          observingStatus(handler, (status) => {
            this.#status = status
          }),
        ),
    )
    this.#socket = new WebSocket(request.url, { dispatcher, headers: withUserAgent(request.headers) })
    this.#socket.addEventListener("open", () => this.opened.resolve(null))
    this.#socket.addEventListener("message", ({ data }) => {
      if (typeof data === "string" && !Queue.offerUnsafe(this.messages, data))
        this.end(this.failure("transport", "messages arrived faster than they were read"))
    })
    this.#socket.addEventListener("close", () => this.end(this.#reason()))
  }

  get bytesRead(): number {
    return this.#raw?.bytesRead ?? 0
  }

  failure(kind: HttpFailure["kind"], what: string): HttpFailure {
    return new HttpFailure({ kind, reason: `${this.#request.url.protocol}//${this.#request.url.host}: ${what}` })
  }

  send(text: string): void {
    this.#socket.send(text)
  }

  ping(): void {
    ping(this.#socket)
  }

  /** Ends the connection immediately. The first failure is the one reported. */
  end(failure: HttpFailure): void {
    this.opened.resolve(failure)
    Queue.failCauseUnsafe(this.messages, Cause.fail(failure))
    this.#raw?.destroy()
  }

  /** Sends a close frame without waiting for the server's reply. */
  async close(): Promise<void> {
    this.#socket.close()
    this.#raw?.destroy()
    await this.#agent.destroy()
  }

  #reason(): HttpFailure {
    if (this.#dialFailure !== undefined) return this.#dialFailure
    return this.#status === undefined
      ? this.failure("transport", "the connection was closed")
      : this.failure("transport", `the server answered HTTP ${this.#status} instead of opening a WebSocket`)
  }
}

/** Pings an idle connection, and ends it if it stays idle. */
const watchIdle = Effect.fnUntraced(function* (connection: Connection, idleMs: number) {
  let seen = connection.bytesRead
  let pinged = false
  for (;;) {
    yield* Effect.sleep(idleMs)
    const idle = connection.bytesRead === seen
    seen = connection.bytesRead
    if (idle && pinged) return connection.end(connection.failure("timeout", `no data received for ${2 * idleMs} ms`))
    pinged = idle
    if (idle) connection.ping()
  }
})

/** Opens WebSockets over `connect`. */
export const socketOpener =
  (connect: buildConnector.connector) =>
  (request: SocketRequest): Effect.Effect<OpenSocket, HttpFailure, Scope.Scope> =>
    Effect.gen(function* () {
      const messages = yield* Queue.dropping<string, HttpFailure>(request.maxWaiting ?? MAX_WAITING)
      const connection = yield* Effect.acquireRelease(
        Effect.sync(() => new Connection(request, connect, messages)),
        (connection) => Effect.promise(() => connection.close()),
      )
      const failed = yield* Effect.promise(() => connection.opened.promise).pipe(
        Effect.timeoutOrElse({
          duration: request.timeoutMs,
          orElse: () => Effect.succeed(connection.failure("timeout", `not open within ${request.timeoutMs} ms`)),
        }),
      )
      if (failed !== null) return yield* failed
      yield* Effect.forkScoped(watchIdle(connection, request.idleMs))
      return {
        send: (text) => Effect.sync(() => connection.send(text)),
        receive: Queue.take(messages),
      }
    })
