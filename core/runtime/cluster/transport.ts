import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Cause, Deferred, Effect, Latch, type Redacted, Schedule, Schema, Scope } from "effect"
import { Rpc, RpcClient, RpcGroup, RpcSerialization, RpcServer } from "effect/rpc"
import { Socket, SocketServer } from "effect/socket"
import type { ClusterOperations } from "./cluster.ts"
import { Unreachable } from "./error.ts"
import type { Message } from "./messages.ts"
import type { HostPort } from "./options.ts"
import { dial, listen, SILENCE_MS } from "./tls.ts"

/** The one RPC that carries every request between servers. Bodies are JSON text, so it is the same in every release. */
const Envelope = RpcGroup.make(
  Rpc.make("Request", {
    payload: { topic: Schema.String, body: Schema.String },
    success: Schema.String,
    error: Unreachable,
  }),
)

const serialization = RpcSerialization.layerNdjsonWith({ maxBufferSize: 256 * 1024 * 1024 })

type Send = (request: { readonly topic: string; readonly body: string }) => Effect.Effect<string, Unreachable>

interface Link {
  readonly send: Deferred.Deferred<Send, Unreachable>
  readonly closed: Latch.Latch
}

const noAnswer = (address: string, reason: string, cause?: unknown) =>
  Effect.fail(new Unreachable({ target: `server ${address}`, sent: true, reason, cause }))

const serve = Effect.fnUntraced(function* (server: SocketServer.SocketServer["Service"], answer: Send) {
  const protocol = yield* Effect.provideService(RpcServer.makeProtocolSocketServer, SocketServer.SocketServer, {
    ...server,
    // The side that dials reports a broken connection.
    run: (handler) => server.run((socket) => Effect.ignoreCause(handler(socket), { log: "Debug" })),
  })
  yield* RpcServer.make(Envelope, { disableTracing: true, disableFatalDefects: true }).pipe(
    Effect.provide(Envelope.toLayer({ Request: answer })),
    Effect.provideService(RpcServer.Protocol, protocol),
    Effect.forkScoped,
  )
}, Effect.provide(serialization))

const connect = Effect.fnUntraced(function* (address: string, secret: Redacted.Redacted, closed: Latch.Latch) {
  const socket = yield* dial(address, secret)
  const protocol = yield* RpcClient.makeProtocolSocket({
    pingInterval: "1 second",
    pingTimeout: SILENCE_MS,
    retryPolicy: Schedule.recurs(0),
  }).pipe(
    Effect.provideServiceEffect(Socket.Socket, NodeSocket.fromDuplex(Effect.succeed(socket), { chunkSize: Infinity })),
    Effect.provideService(RpcClient.ConnectionHooks, { onConnect: Effect.void, onDisconnect: closed.open }),
  )
  const client = yield* RpcClient.make(Envelope, { disableTracing: true }).pipe(
    Effect.provideService(RpcClient.Protocol, protocol),
  )
  const lost = (cause?: unknown) => noAnswer(address, "the connection was lost", cause)
  const send: Send = (request) =>
    client.Request(request).pipe(
      Effect.catchTag("RpcClientError", lost),
      Effect.result,
      // A server that stops interrupts its handlers. That must not interrupt the caller.
      Effect.catchCause((cause) => lost(Cause.squash(cause))),
      Effect.flatMap(Effect.fromResult),
      Effect.raceFirst(Effect.andThen(closed.await, lost())),
    )
  return send
}, Effect.provide(serialization))

/** Requests between servers, over one connection per direction. Nothing is stored or sent twice. */
export const makeTransport = Effect.fnUntraced(function* (self: string, at: HostPort, secret: () => Redacted.Redacted) {
  // Forked now, so that connections close after the tasks that use them.
  const scope = yield* Scope.fork(yield* Effect.scope)
  const handlers = new Map<string, (body: unknown) => Effect.Effect<unknown>>()
  const links = new Map<string, Link>()

  const answer: Send = ({ topic, body }) => {
    const handler = handlers.get(topic)
    if (handler === undefined) {
      const reason = `it does not handle "${topic}": it is starting, stopping or of another release`
      return Effect.fail(new Unreachable({ target: `server ${self}`, sent: false, reason }))
    }
    return Effect.suspend(() => handler(JSON.parse(body))).pipe(
      Effect.map((result) => JSON.stringify(result ?? null)),
      Effect.tapDefect((defect) => Effect.logError(`the request "${topic}" of another server failed`, defect)),
      Effect.catchDefect(() => noAnswer(self, "the request failed there; see its log")),
    )
  }
  yield* serve(yield* listen(at, secret), answer)

  const linkTo = Effect.fnUntraced(function* (address: string) {
    const known = links.get(address)
    if (known !== undefined && !known.closed.isOpen()) return known
    const link: Link = { send: Deferred.makeUnsafe(), closed: Latch.makeUnsafe() }
    links.set(address, link)
    const forget = Effect.sync(() => {
      if (links.get(address) === link) links.delete(address)
      link.closed.openUnsafe()
    })
    yield* connect(address, secret(), link.closed).pipe(
      Effect.flatMap((send) => Deferred.succeed(link.send, send)),
      Effect.andThen(link.closed.await),
      Effect.ensuring(forget),
      Effect.onError((cause) => Deferred.failCause(link.send, cause)),
      Effect.scoped,
      Effect.ignore,
      Effect.forkIn(scope),
    )
    return link
  }, Effect.uninterruptible)

  const request = Effect.fnUntraced(function* (address: string, topic: string, body: unknown) {
    const send = address === self ? answer : yield* Deferred.await((yield* linkTo(address)).send)
    return JSON.parse(yield* send({ topic, body: JSON.stringify(body ?? null) })) as unknown
  })

  const handle: ClusterOperations["handle"] = (topic, handler) =>
    Effect.acquireRelease(
      Effect.sync(() => void handlers.set(topic, handler)),
      () => Effect.sync(() => handlers.delete(topic)),
    )

  return {
    request,
    handle,
    ask: <Request, Answer>(address: string, message: Message<Request, Answer>, body: Request) =>
      request(address, message.topic, body).pipe(
        Effect.flatMap(Schema.decodeUnknownEffect(message.answer)),
        Effect.catchTag("SchemaError", (cause) => noAnswer(address, `its answer is invalid: ${cause.message}`, cause)),
      ),
    on: <Request, Answer>(message: Message<Request, Answer>, handler: (body: Request) => Effect.Effect<Answer>) =>
      handle(message.topic, (body) => handler(Schema.decodeUnknownSync(message.request)(body))),
    /** Waits until there is no connection to a server. */
    disconnected: (address: string) => Effect.suspend(() => links.get(address)?.closed.await ?? Effect.void),
  }
})

export type Transport = Effect.Success<ReturnType<typeof makeTransport>>
