/* Programs that serve the control plane beside their own routes: POST /own and a WebSocket at /echo, which both echo. */
import { once } from "node:events"
import { createServer, type IncomingMessage, type Server } from "node:http"
import { createRequire } from "node:module"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import type { Duplex } from "node:stream"
import { NodeHttpServer } from "@effect/platform-node"
import { Effect, Layer, ManagedRuntime } from "effect"
import { HttpRouter, type HttpServerRequest, HttpServerResponse } from "effect/http"
import { onTestFinished } from "vitest"
import { type WebSocket, WebSocketServer } from "ws"
import { Blockwatcher, layerSqlite, type Started } from "../../../core/index.ts"
import type { Services } from "../../../server/graphql/services.ts"
import { GraphqlServer, type MountOptions } from "../../../server/index.ts"
import { receiver } from "../../support/host-sinks.ts"
import { type ProgramName, programPath } from "../../support/programs.ts"
import { definitions } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"

export const PATH = "/ops/bw"
export const TOKEN = "the-token-of-the-program"
export const HEADERS = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" }

export type Host = (
  runtime: Started,
  options: MountOptions,
  port: number,
) => Promise<{ readonly server: Server; readonly stop: () => Promise<unknown> }>

export const load = (program: ProgramName, name: string = program) =>
  createRequire(join(programPath(program), "package.json"))(name)

const echo = (socket: WebSocket) => void socket.on("message", (data) => socket.send(data))

const echoWithEffect = Effect.fnUntraced(function* (request: HttpServerRequest.HttpServerRequest) {
  const socket = yield* request.upgrade
  const [reader, writer] = [yield* socket.reader, yield* socket.writer]
  yield* writer.writeAll(yield* reader.pull)
  return HttpServerResponse.empty()
}, Effect.orDie)

const onEffect: Host = async (runtime, options, port) => {
  const server = createServer()
  const routes = Layer.mergeAll(
    GraphqlServer.routes(options),
    HttpRouter.add("POST", "/own", ({ text }) => Effect.map(text, (body) => HttpServerResponse.text(body))),
    HttpRouter.add("GET", "/echo", echoWithEffect),
  )
  const app = HttpRouter.serve(routes, { disableLogger: true, disableListenLog: true }).pipe(
    Layer.provide(NodeHttpServer.layer(() => server, { host: "127.0.0.1", port })),
    Layer.provide(Layer.succeedContext(await runtime.run(Effect.context<Services>()))),
    ManagedRuntime.make,
  )
  await app.context()
  return { server, stop: () => app.dispose() }
}

/** Express with a middleware ahead of ours, and without WebSockets of its own. */
export const onExpressBehind =
  (middleware: unknown): Host =>
  async (runtime, options, port) => {
    const plane = await GraphqlServer.handlers(runtime, options)
    const app = load("express")().use(middleware).use(plane.handle)
    app.post("/own", (request: any, response: any) => response.json(request.body))
    const server: Server = app.listen(port, "127.0.0.1").on("upgrade", plane.upgrade)
    await once(server, "listening")
    return { server, stop: () => plane.close().then(() => once(server.close(), "close")) }
  }

const onExpress: Host = async (...args) => {
  const host = await onExpressBehind(load("express").json({ limit: "10mb" }))(...args)
  const own = new WebSocketServer({ noServer: true })
  host.server.on("upgrade", (request, socket, head) => {
    if (request.url === "/echo") own.handleUpgrade(request, socket, head, echo)
  })
  return host
}

const onFastify: Host = async (runtime, options, port) => {
  const plane = await GraphqlServer.handlers(runtime, options)
  const app = load("fastify")()
  await app.register(load("fastify", "@fastify/websocket")).register(load("fastify", "@fastify/middie"))
  app.use(plane.handle)
  app.server.on("upgrade", plane.upgrade)
  app.post("/own", ({ body }: any) => body).get("/echo", { websocket: true }, echo)
  await app.listen({ host: "127.0.0.1", port })
  return { server: app.server, stop: () => plane.close().then(() => app.close()) }
}

const onNest: Host = async (runtime, options, port) => {
  const plane = await GraphqlServer.handlers(runtime, options)
  const { Body, Controller, Module, Post } = load("nestjs", "@nestjs/common")
  class Own {
    echo(body: unknown) {
      return body
    }
  }
  class App {
    beforeApplicationShutdown = plane.close
  }
  Body()(Own.prototype, "echo", 0)
  Post()(Own.prototype, "echo", Object.getOwnPropertyDescriptor(Own.prototype, "echo"))
  Controller("own")(Own)
  Module({ controllers: [Own] })(App)
  const app = await load("nestjs", "@nestjs/core").NestFactory.create(App, {
    logger: false,
    abortOnError: false,
    cors: true,
  })
  app.use("/ops", plane.handle)
  const server: Server = app.getHttpServer()
  // This one refuses every other path.
  new WebSocketServer({ server, path: "/echo" }).on("connection", echo)
  const [own] = server.listeners("upgrade")
  server
    .removeAllListeners("upgrade")
    .on("upgrade", (...args: [IncomingMessage, Duplex, Buffer<ArrayBuffer>]) => plane.upgrade(...args) || own!(...args))
  await app.listen(port, "127.0.0.1")
  return { server, stop: () => app.close() }
}

export const HOSTS = { Effect: onEffect, Express: onExpress, Fastify: onFastify, NestJS: onNest }

/** Starts a runtime on a scripted chain. It stops with the test. */
export const startScripted = async (publicUrl?: string) => {
  const feed = new ScriptedFeed()
  const runtime = await Blockwatcher.start({
    storage: layerSqlite({ path: ":memory:" }),
    plugins: [scriptedSource(feed)],
    resources: definitions([receiver("ledger").sink]),
    publicUrl,
  })
  onTestFinished(runtime.stop)
  return { feed, runtime }
}

/** Starts a program's server. It stops with the test at the latest. */
export const serve = async (
  host: Host,
  runtime: Started,
  { port = 0, ...options }: Partial<MountOptions> & { readonly port?: number } = {},
) => {
  const { server, stop } = await host(runtime, { path: PATH, token: TOKEN, ...options }, port)
  onTestFinished(async () => {
    server.closeAllConnections()
    if (server.listening) await stop()
  })
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { origin, base: origin + PATH, api: `${origin}${PATH}/graphql`, stop }
}
