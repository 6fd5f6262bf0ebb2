import { once } from "node:events"
import { createServer as createHttpServer, type RequestListener } from "node:http"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"
import { Context, Effect, Layer, Redacted } from "effect"
import { type Change, type FeedChange, follow, FollowError, type FollowOptions } from "../../../client/index.ts"
import { GraphqlServer } from "../../../server/http.ts"
import type { Runtime } from "../../support/runtime.ts"

export const TOKEN = "a-token-for-subscribers"

/** One address for the servers of a test, with connections that can fail. */
export const startFront = Effect.gen(function* () {
  const sockets = new Set<Socket>()
  const silenced = new WeakSet<Socket>()
  const faults = { bytesUntilCut: () => Infinity }
  let port: number | null = null
  const front = createServer((client) => {
    if (port === null) return void client.resetAndDestroy()
    const server = connect(port, "127.0.0.1")
    let left = faults.bytesUntilCut()
    sockets.add(client)
    client.on("error", () => {}).pipe(server)
    client.on("close", () => sockets.delete(client) && server.destroy())
    server.on("error", () => {}).on("close", () => client.end())
    server.on("data", (data: Buffer) => {
      if (silenced.has(client)) return
      client.write(data.subarray(0, left))
      if ((left -= data.length) <= 0) server.destroy()
    })
  })
  const cut = () => sockets.forEach((socket) => socket.destroy())
  yield* Effect.promise(() => once(front.listen(0, "127.0.0.1"), "listening"))
  yield* Effect.addFinalizer(() => Effect.sync(() => void (front.close(), cut())))
  return {
    url: `http://127.0.0.1:${(front.address() as AddressInfo).port}/graphql`,
    faults,
    cut,
    /** The open connections stay open, and get nothing more. */
    silence: () => sockets.forEach((socket) => silenced.add(socket)),
    /** Serves a runtime until the scope closes. */
    serve: Effect.fnUntraced(function* (runtime: Runtime, allowedOrigins: ReadonlyArray<string> = []) {
      const options = { host: "127.0.0.1", port: 0, token: Redacted.make(TOKEN), closeTimeoutMs: 100, allowedOrigins }
      const built = yield* Effect.provideContext(Layer.build(Layer.fresh(GraphqlServer.layer(options))), runtime)
      port = Context.get(built, GraphqlServer).address.port
      yield* Effect.addFinalizer(() => Effect.sync(() => void (port = null)))
    }),
  }
})

export const startMock = Effect.fnUntraced(function* (listener: RequestListener, port = 0) {
  const server = createHttpServer(listener).listen(port, "127.0.0.1")
  yield* Effect.promise(() => once(server, "listening"))
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

export const following = (options: FollowOptions) => follow({ token: TOKEN, onRetry: () => {}, ...options })

/** The first changes of a new subscriber. */
export const take = (count: number, options: FollowOptions) =>
  Effect.promise(async () => {
    const changes: Array<FeedChange> = []
    for await (const change of following(options)) if (changes.push(change) === count) break
    return changes
  })

/** The error that a subscriber gets before any change. */
export const failureOf = (options: FollowOptions) =>
  Effect.promise(async () => {
    try {
      for await (const change of following(options)) throw new Error(`it got ${JSON.stringify(change)}`)
      throw new Error("it ended")
    } catch (error) {
      if (error instanceof FollowError) return error
      throw error
    }
  })

/** A change of a scripted network, in short. */
export const wordsOf = (change: Change | FeedChange): string => {
  if (change.type === "apply") return `${change.match.network} ${change.match.event.args.value}`
  return change.type === "reset" ? `reset ${change.network} ${change.after.primary}` : "revert"
}
