/* The control plane on Effect's router. The handlers write to Node's response, so a route only waits for its end. */
import { IncomingMessage, type ServerResponse } from "node:http"
import type { Server, Socket } from "node:net"
import { toServerResponse } from "@effect/platform-node/NodeHttpServerRequest"
import { Deferred, Effect, Layer, Schedule } from "effect"
import { HttpRouter, type HttpServerRequest, HttpServerResponse } from "effect/http"
import type { Services } from "../graphql/services.ts"
import { isWebSocketUpgrade, mount, type MountOptions, prefixOf } from "./mount.ts"

/** Waits until a server begins to close. Node has no event for that. */
const untilClosing = (server: Server) =>
  Effect.repeat(Effect.void, { while: () => server.listening, schedule: Schedule.spaced("200 millis") })

/** Waits until a response or a WebSocket has ended. An interruption ends it. */
const untilClosed = (stream: ServerResponse | Socket): Effect.Effect<void> =>
  Effect.callback((resume) => {
    if (stream.destroyed) return resume(Effect.void)
    stream.once("close", () => resume(Effect.void))
    return Effect.sync(() => void stream.destroy())
  })

const addRoutes = Effect.fnUntraced(function* (options: MountOptions) {
  const { handle, upgrade, close } = yield* mount(options)

  // NodeHttpServer waits 20 seconds for its connections before it closes this layer, so subscriptions must end earlier.
  const server = yield* Deferred.make<Server>()
  yield* Deferred.await(server).pipe(
    Effect.flatMap(untilClosing),
    Effect.andThen(Effect.promise(close)),
    Effect.forkScoped,
  )

  const answer = Effect.fnUntraced(function* (routed: HttpServerRequest.HttpServerRequest) {
    const request = routed.source
    if (!(request instanceof IncomingMessage))
      return yield* Effect.die(
        new TypeError("GraphqlServer.routes needs NodeHttpServer with HTTP/1; use GraphqlServer.layer"),
      )
    const { socket } = request
    if (socket.server) yield* Deferred.succeed(server, socket.server)
    if (isWebSocketUpgrade(request) && upgrade(request, socket, Buffer.alloc(0))) {
      yield* untilClosed(socket)
      return HttpServerResponse.empty({ status: 101 })
    }
    const response = toServerResponse(routed) as ServerResponse
    // NodeHttpServer leaves this to whoever reads the body.
    if (request.headers.expect?.toLowerCase() === "100-continue") response.writeContinue()
    handle(request, response)
    yield* untilClosed(response)
    return HttpServerResponse.empty({ status: response.statusCode })
  })

  const router = yield* HttpRouter.HttpRouter
  yield* router.add("*", `${prefixOf(options.path)}/*`, answer)
})

export const layerRoutes = (options: MountOptions): Layer.Layer<never, never, Services | HttpRouter.HttpRouter> =>
  Layer.effectDiscard(addRoutes(options))
