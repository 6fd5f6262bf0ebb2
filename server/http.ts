import { createServer, type Server } from "node:http"
import type { AddressInfo } from "node:net"
import { Context, Effect, Layer, Redacted, Result, Schema } from "effect"
import type { HttpRouter } from "effect/http"
import { replaceMessage } from "../core/base/for-server.ts"
import { type OptionKeys, refuseUnknownOptions } from "../core/plugin/for-server.ts"
import { DeadLetters, type Started } from "../core/services/for-server.ts"
import type { AccessOptions } from "./access/access.ts"
import { readTokenConfig, type TokenConfig } from "./access/tokens.ts"
import { parseBoolean } from "./environment/values.ts"
import type { Services } from "./graphql/services.ts"
import { GRAPHQL_PATH } from "./graphql/yoga.ts"
import { isLoopback } from "./http/guard.ts"
import { makeHandlers } from "./http/handlers.ts"
import { asksForWebSocket, type GraphqlHandlers, mount, type MountOptions } from "./http/mount.ts"
import { originOf } from "./http/origin.ts"

/** The server could not listen. `code` is that of the system, `TOKEN_REQUIRED` or `TOKEN_UNREADABLE`. */
export class ListenError extends Schema.TaggedError<ListenError>()("ListenError", {
  host: Schema.String,
  port: Schema.Number,
  code: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {
  override get message() {
    const where = `${this.host}:${this.port}`
    switch (this.code) {
      case "TOKEN_REQUIRED":
        return `cannot listen on ${where} without a token: anyone who can reach it could change everything. Pass token, tokensFile or authenticate. In a test on 127.0.0.1, you can pass open: true or set BLOCKWATCHER_OPEN=true instead.`
      case "TOKEN_UNREADABLE":
        return `cannot listen on ${where} without its token: ${this.cause}.`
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

/** The options of `GraphqlServer.layer`: where the server listens, and who may call it. */
export interface GraphqlServerOptions extends Omit<AccessOptions, "token"> {
  /**
   * An admin token, or a `Config` of one. `file:PATH` follows the token in that file. It is required without `tokensFile`,
   * `authenticate` or `open`.
   */
  readonly token?: Redacted.Redacted | TokenConfig | null
  /**
   * Lets a server on loopback start without `token`, `tokensFile` and `authenticate`, and then makes every caller an admin.
   * That includes the machine's other users and the clients of a proxy, so use it only for tests and local scripts.
   * Default: the environment variable `BLOCKWATCHER_OPEN`, or else false.
   */
  readonly open?: boolean | undefined
  /** The address to listen on. Default: 127.0.0.1, which only this machine can reach. */
  readonly host?: string | undefined
  /** The port to listen on; 0 picks a free one. Default: 4000. */
  readonly port?: number | undefined
  /** The origins whose pages may call the API, such as `https://app.example.com`, or `*`. Needs a token. */
  readonly allowedOrigins?: ReadonlyArray<string>
  /** How long in-flight requests may continue once the server closes. Default: 5000. */
  readonly closeTimeoutMs?: number | undefined
}

const KEYS: OptionKeys<GraphqlServerOptions> = {
  host: true,
  port: true,
  token: true,
  open: true,
  tokensFile: true,
  authenticate: true,
  allowedOrigins: true,
  closeTimeoutMs: true,
}

/**
 * A server for the GraphQL API of a runtime, over HTTP and WebSocket. It also serves the console, GraphiQL and the
 * health checks.
 */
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
  /**
   * Serves the runtime's API on a port of its own, until the layer closes. Fails with `ListenError`.
   *
   * @example
   * ```ts
   * import { Config, Layer } from "effect"
   * import { Blockwatcher, layerSqlite } from "blockwatcher"
   * import { GraphqlServer } from "blockwatcher/server"
   *
   * const runtime = Blockwatcher.layer({ storage: layerSqlite({ path: "data/watch.db" }) })
   *
   * const server = GraphqlServer.layer({ port: 4000, token: Config.Redacted("BLOCKWATCHER_API_TOKEN") })
   * const program = Layer.launch(Layer.provide(server, runtime))
   * ```
   */
  static readonly layer = (options: GraphqlServerOptions): Layer.Layer<GraphqlServer, ListenError, Services> => {
    refuseUnknownOptions("GraphqlServer", options, KEYS)
    return Layer.effect(GraphqlServer, make(options))
  }

  /**
   * Serves the API of a runtime from `Blockwatcher.start` on a port of its own, until the runtime stops. Rejects with
   * `ListenError`, or with a `TypeError` if the token is empty or undefined.
   *
   * @example
   * ```ts
   * import { Blockwatcher, layerSqlite } from "blockwatcher"
   * import { GraphqlServer } from "blockwatcher/server"
   *
   * const runtime = await Blockwatcher.start({ storage: layerSqlite({ path: "data/watch.db" }) })
   * const token = process.env["BLOCKWATCHER_API_TOKEN"]!
   * const { consoleUrl } = await GraphqlServer.start(runtime, { port: 4000, token })
   * ```
   */
  static readonly start = async (
    runtime: Started,
    options: Omit<GraphqlServerOptions, "token"> & { readonly token?: string | Redacted.Redacted | TokenConfig | null },
  ): Promise<GraphqlServer["Service"]> => {
    const token = "token" in options ? options.token : null
    // As from a variable that is not set.
    if (token === undefined || token === "")
      throw new TypeError("token is missing or empty; set it, or leave it out to use only tokensFile or authenticate")
    const layer = GraphqlServer.layer({ ...options, token: typeof token === "string" ? Redacted.make(token) : token })
    return runtime.run(Effect.map(Layer.build(layer), Context.get(GraphqlServer)))
  }

  /**
   * Adds the API and the console to the program's `HttpRouter`, under a path. `NodeHttpServer` must serve the router
   * over HTTP/1.
   *
   * @example
   * ```ts
   * import { createServer } from "node:http"
   * import { NodeHttpServer } from "@effect/platform-node"
   * import { Layer } from "effect"
   * import { HttpRouter } from "effect/http"
   * import { Blockwatcher, layerSqlite } from "blockwatcher"
   * import { GraphqlServer } from "blockwatcher/server"
   *
   * const runtime = Blockwatcher.layer({ storage: layerSqlite({ path: "data/watch.db" }) })
   * const routes = GraphqlServer.routes({ path: "/ops", token: process.env["BLOCKWATCHER_API_TOKEN"] })
   * const http = NodeHttpServer.layer(createServer, { port: 3000 })
   * const app = HttpRouter.serve(routes).pipe(Layer.provide([runtime, http]))
   * ```
   */
  static readonly routes = (options: MountOptions): Layer.Layer<never, never, Services | HttpRouter.HttpRouter> =>
    Layer.unwrap(Effect.promise(async () => (await import("./http/routes.ts")).layerRoutes(options)))

  /**
   * Returns the API and the console as handlers for the program's own Node server. `handle` also works as a middleware,
   * as in `app.use(api.handle)`. Rejects with a `TypeError` if the path is invalid, or if there are no credentials.
   *
   * @example
   * ```ts
   * import { createServer } from "node:http"
   * import { Blockwatcher, layerSqlite } from "blockwatcher"
   * import { GraphqlServer } from "blockwatcher/server"
   *
   * const runtime = await Blockwatcher.start({ storage: layerSqlite({ path: "data/watch.db" }) })
   * const api = await GraphqlServer.handlers(runtime, { path: "/ops", token: process.env["BLOCKWATCHER_API_TOKEN"] })
   * createServer(api.handle).on("upgrade", api.upgrade).listen(3000)
   * ```
   */
  static readonly handlers = (runtime: Started, options: MountOptions): Promise<GraphqlHandlers> =>
    runtime.run(mount(options))
}

/** It is not read as a `Config`, because a program's own `ConfigProvider` may not include the environment. */
const isOpenByDefault = (): boolean =>
  Result.getOrElse(parseBoolean(process.env["BLOCKWATCHER_OPEN"] ?? ""), () => false)

const make = Effect.fnUntraced(function* (options: GraphqlServerOptions) {
  const { host = "127.0.0.1", port = 4000, open = isOpenByDefault(), closeTimeoutMs = 5000 } = options
  const unreadable = (cause: string) => new ListenError({ host, port, code: "TOKEN_UNREADABLE", cause })
  // A token that is undefined, as from a variable that is not set, fails below even if the server may be open.
  const given = "token" in options ? options.token : null
  const token =
    given === null || Redacted.isRedacted(given) ? given : yield* Effect.mapError(readTokenConfig(given), unreadable)
  const handlers = yield* makeHandlers({ ...options, token }, { _tag: "Standalone" })
  const mayBeOpen = open === true && isLoopback(host)
  if (!handlers.hasToken && !mayBeOpen) return yield* new ListenError({ host, port, code: "TOKEN_REQUIRED" })
  // An offer of HTTP/2, which Java's client adds to each request, is served as an ordinary request.
  const server = createServer({ shouldUpgradeCallback: asksForWebSocket }, handlers.handle)
  server.on("upgrade", (request, socket, head) => {
    if (handlers.upgrade(request, socket, head)) return
    socket.on("error", () => socket.destroy())
    socket.end("HTTP/1.1 404 Not Found\r\nconnection: close\r\n\r\n")
  })

  const deadLetters = yield* DeadLetters
  yield* Effect.acquireRelease(listen(server, host, port), () =>
    // A bulk replay can take long, so it stops now and returns its counts so far.
    Effect.andThen(
      deadLetters.endReplays,
      Effect.all([close(server, closeTimeoutMs), handlers.close(closeTimeoutMs)], { concurrency: 2 }),
    ),
  )
  const bound = server.address() as AddressInfo
  const address = { host: bound.address, port: bound.port }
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

/** Stops accepting connections, and waits until the timeout for the open ones to end. */
const close = (server: Server, timeoutMs: number): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    // Node closes the connections that are idle now, not those that become so.
    const idle = setInterval(() => server.closeIdleConnections(), 50)
    server.close(() => {
      clearInterval(idle)
      resume(Effect.void)
    })
    return Effect.sync(() => clearInterval(idle))
  }).pipe(Effect.timeoutOrElse({ duration: timeoutMs, orElse: () => Effect.sync(() => server.closeAllConnections()) }))
