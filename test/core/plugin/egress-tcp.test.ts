import { once } from "node:events"
import { type AddressInfo, createServer, type Socket } from "node:net"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { guardedConnector, type Lookup } from "../../../core/plugin/egress/dial.ts"
import { tcpOpener } from "../../../core/plugin/egress/tcp.ts"
import { Egress } from "../../../core/plugin/index.ts"
import { freePort } from "../../support/free-port.ts"

const under = (loopback: boolean) => Effect.provide(Layer.fresh(Egress.layer({ loopback, allow: [] })))

/** A server that greets first, as SMTP does. `closed` completes when its first connection has ended. */
const startServer = Effect.gen(function* () {
  const sockets: Array<Socket> = []
  const closed = Promise.withResolvers<unknown>()
  const server = createServer((socket) => {
    sockets.push(socket)
    socket.on("error", () => {}).on("close", closed.resolve)
    socket.resume().write("hello")
  })
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => server.close()),
  )
  return { port: (server.address() as AddressInfo).port, sockets, closed: Effect.promise(() => closed.promise) }
})

describe("Egress.connect", () => {
  it.live("opens a connection that ends with its scope", () =>
    Effect.gen(function* () {
      const { port, closed } = yield* startServer
      const greeting = yield* Egress.connect({ host: "localhost", port, timeoutMs: 10_000 }).pipe(
        Effect.flatMap((socket) => Effect.promise(() => once(socket, "data"))),
        Effect.scoped,
      )
      assert.strictEqual(String(greeting), "hello")
      yield* closed
    }).pipe(under(true)),
  )

  it.live("obeys the policy, for addresses and names", () =>
    Effect.gen(function* () {
      const { port, sockets } = yield* startServer
      for (const host of ["127.0.0.1", "localhost", "[::ffff:127.0.0.1]", ""]) {
        const failure = yield* Effect.flip(Egress.connect({ host, port, timeoutMs: 10_000 }))
        assert.strictEqual(failure.kind, "denied", host)
      }
      assert.lengthOf(sockets, 0)
    }).pipe(under(false)),
  )

  it.live("says why it cannot connect", () =>
    Effect.gen(function* () {
      const port = yield* Effect.promise(freePort)
      const failure = yield* Effect.flip(Egress.connect({ host: "127.0.0.1", port, timeoutMs: 10_000 }))
      assert.strictEqual(failure.reason, `127.0.0.1:${port}: connection refused (ECONNREFUSED)`)
    }).pipe(under(true)),
  )

  it.live("resolves a name once, times out, and closes a connection that comes too late", () =>
    Effect.gen(function* () {
      const { port, closed } = yield* startServer
      const lookups: Array<Parameters<Lookup>[2]> = []
      const open = tcpOpener(
        guardedConnector(
          () => true,
          (_name, _options, answer) => lookups.push(answer),
        ),
      )
      const failure = yield* Effect.flip(open({ host: "mail.test", port, timeoutMs: 20 }))
      assert.strictEqual(failure.kind, "timeout")
      lookups[0]?.(null, [{ address: "127.0.0.1", family: 4 }])
      yield* closed
      assert.lengthOf(lookups, 1)
    }),
  )

  it.live("is refused by a program's own service that has only HTTP and WebSockets", () =>
    Effect.gen(function* () {
      const { port } = yield* startServer
      const { request, openSocket } = yield* Egress
      const failure = yield* Egress.connect({ host: "127.0.0.1", port, timeoutMs: 10_000 }).pipe(
        Effect.provideService(Egress, Egress.of({ request, openSocket })),
        Effect.flip,
      )
      assert.include(failure.reason, "give it a connect method")
    }).pipe(under(true)),
  )
})
