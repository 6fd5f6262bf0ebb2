/* The control plane under a path of the program's own server. */
import { type IncomingMessage, ServerResponse } from "node:http"
import { Server } from "node:net"
import type { Duplex } from "node:stream"
import { Config, Effect, Exit, Redacted, Scope } from "effect"
import { PublicUrl } from "../../core/flow/message/for-server.ts"
import { type OptionKeys, refuseUnknownOptions } from "../../core/plugin/for-server.ts"
import type { AccessOptions } from "../access/access.ts"
import { readTokenConfig, type TokenConfig } from "../access/tokens.ts"
import type { Services } from "../graphql/services.ts"
import { makeHandlers } from "./handlers.ts"

/**
 * The options of `GraphqlServer.routes` and `GraphqlServer.handlers`. A mounted API always requires credentials, even for
 * health checks.
 *
 * If you put HTTP Basic authentication in front of it, forward the `authorization` header. The console then sends its token
 * in `blockwatcher-authorization`, so keep that header out of your logs.
 */
export interface MountOptions extends Omit<AccessOptions, "token"> {
  /** The whole path on the server, such as `/ops/bw`. The console is there, and the API at `/graphql` below it. */
  readonly path: string
  /**
   * An admin token, or a `Config` of one. `file:PATH` follows the token in that file. It is required without `tokensFile`
   * or `authenticate`.
   */
  readonly token?: string | Redacted.Redacted | TokenConfig | null | undefined
  /** The other origins whose pages may call the API, or `*`. List your own too if a proxy changes the `Host` header. */
  readonly allowedOrigins?: ReadonlyArray<string>
}

/** The control plane, as handlers for a Node server. */
export interface GraphqlHandlers {
  /** A middleware that answers the requests under the path. Other requests go to `next`, or get 404 without it. */
  readonly handle: (request: IncomingMessage, response: ServerResponse, next?: () => void) => void
  /**
   * A listener for the server's event `upgrade`. It takes the API's WebSockets, and returns whether it took this one.
   * A WebSocket server of your own must ignore the API's path, for example with the option `noServer` of `ws`.
   *
   * @example
   * ```ts
   * import type { Server } from "node:http"
   * import type { GraphqlHandlers } from "blockwatcher/server"
   *
   * declare const server: Server
   * declare const api: GraphqlHandlers
   *
   * // Beside a listener that refuses the paths which it does not know, such as that of NestJS's WsAdapter:
   * const [own] = server.listeners("upgrade")
   * server.removeAllListeners("upgrade").on("upgrade", (...args) => api.upgrade(...args) || own?.(...args))
   * ```
   */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean
  /**
   * Ends the subscriptions, gives other requests three seconds to finish, and answers later ones with 503. Call it before
   * the server closes, which would wait for subscriptions forever. Stopping the runtime calls it too.
   */
  readonly close: () => Promise<void>
}

const KEYS: OptionKeys<MountOptions> = {
  path: true,
  token: true,
  tokensFile: true,
  authenticate: true,
  allowedOrigins: true,
}

const CLOSE_TIMEOUT_MS = 3_000

/** Matches the paths that browsers send unchanged, and that no router reads as a pattern. */
const PLAIN_PATH = /^(?:\/(?!\.+(?:\/|$))[\w.~@-]+)+\/?$/

/** Returns the option `path` without a final slash. Throws if it is invalid. */
export const prefixOf = (path: string): `/${string}` => {
  if (PLAIN_PATH.test(path)) return `/${path.slice(1).replace(/\/$/, "")}`
  throw new TypeError(`path is ${JSON.stringify(path)}; expected a plain path below the root, such as "/ops/bw"`)
}

/** Returns the admin token, or null. Throws without any credentials, because we cannot know who reaches the server. */
const tokenOf = Effect.fnUntraced(function* ({ token, tokensFile, authenticate }: MountOptions) {
  if (Config.isConfig(token))
    return yield* readTokenConfig(token).pipe(Effect.catch((reason) => Effect.die(new TypeError(`token: ${reason}`))))
  const text = (Redacted.isRedacted(token) ? Redacted.value(token) : token)?.trim()
  if (text) return Redacted.make(text)
  if (tokensFile || authenticate) return null
  throw new TypeError("token is missing or empty; on your own server, the API needs token, tokensFile or authenticate")
})

/** Warns if links in messages seem to miss the console. They are not corrected, because a proxy may add the prefix. */
const checkLinks = Effect.fnUntraced(function* (prefix: string) {
  const publicUrl = yield* PublicUrl
  if (publicUrl === undefined || publicUrl.endsWith(prefix)) return
  yield* Effect.logWarning(
    `links in messages lead to ${publicUrl}/, but the console is under ${prefix}; unless a proxy adds that path, set publicUrl to ${new URL(prefix, publicUrl)}`,
  )
})

export const asksForWebSocket = ({ headers }: IncomingMessage): boolean =>
  headers.upgrade?.toLowerCase() === "websocket"

/** Whether a request asks for a WebSocket, and Node has given up its socket for that. */
export const isWebSocketUpgrade = (request: IncomingMessage & { readonly upgrade?: boolean }): boolean =>
  request.upgrade === true && asksForWebSocket(request)

/**
 * Gives an upgrade back to its server as an ordinary request. Once a server has a listener for upgrades, Node passes it
 * every offer, so ours would make the program's routes hang for clients that offer HTTP/2, as Java's does. The server's
 * `shouldUpgradeCallback` would prevent that, but a listener learns its server only when the first offer has arrived.
 */
const declineUpgrade = (server: Server, request: IncomingMessage, upgraded: Duplex): void => {
  const { socket } = request
  const response = new ServerResponse(request)
  // While the body is unread, this is another stream than the socket. An unhandled error of it would end the process.
  upgraded.on("error", () => socket.destroy())
  try {
    response.assignSocket(socket)
  } catch {
    // The request was pipelined behind one whose response still has the socket.
    return void socket.destroy()
  }
  // Node reads the body of such a request, but leaves its connection to the listener.
  response.shouldKeepAlive = false
  response.once("finish", () => socket.destroySoon())
  socket.on("drain", () => response.emit("drain"))
  socket.once("close", () => request.destroy())
  // Only a socket that is read notices that its client has left.
  socket.once("end", () => socket.destroy())
  if (upgraded === socket) socket.resume()
  else request.once("end", () => upgraded.resume())
  if (request.headers.expect?.toLowerCase() === "100-continue") response.writeContinue()
  Object.assign(request, { upgrade: false })
  server.emit("request", request, response)
}

/** Makes the handlers, which close with the scope at the latest. */
export const mount = Effect.fnUntraced(function* (
  options: MountOptions,
): Effect.fn.Return<GraphqlHandlers, never, Services | Scope.Scope> {
  refuseUnknownOptions("GraphqlServer", options, KEYS)
  const prefix = prefixOf(options.path)
  const token = yield* tokenOf(options)
  yield* checkLinks(prefix)
  const scope = yield* Scope.fork(yield* Effect.scope)
  const handlers = yield* Scope.provide(makeHandlers({ ...options, token }, { _tag: "Mounted", prefix }), scope)
  const close = yield* Effect.cached(Effect.andThen(handlers.close(CLOSE_TIMEOUT_MS), Scope.close(scope, Exit.void)))
  yield* Effect.addFinalizer(() => close)
  return {
    handle: (request, response, next) => {
      if (next !== undefined && !handlers.isOurs(request)) return next()
      // @fastify/websocket sends upgrades through the middleware.
      if (isWebSocketUpgrade(request) && handlers.upgrade(request, request.socket, Buffer.alloc(0))) return
      handlers.handle(request, response)
    },
    upgrade(this: unknown, request, socket, head) {
      if (isWebSocketUpgrade(request) && handlers.upgrade(request, socket, head)) return true
      // `this` is the server only if the function itself is the listener.
      if (this instanceof Server && this.listenerCount("upgrade") === 1) declineUpgrade(this, request, socket)
      return false
    },
    close: () => Effect.runPromise(close),
  }
})
