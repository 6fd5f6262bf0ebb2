import { createRequire } from "node:module"
import type { Socket } from "node:net"
import { type ChannelModel, credentials } from "amqplib"
import { Effect, type Scope } from "effect"
import type { Endpoint } from "../../shared/broker/settings.ts"

interface ClientConnection {
  open(fields: object, done: (error: Error | null) => void): void
}

// amqplib's `connect` takes no socket, and so would bypass the egress policy. These are the two classes that it builds.
const requireInClient = createRequire(createRequire(import.meta.url).resolve("amqplib"))
const { Connection }: { Connection: new (socket: Socket) => ClientConnection } = requireInClient("./lib/connection.js")
const { ChannelModel: Model }: { ChannelModel: new (connection: ClientConnection) => ChannelModel } =
  requireInClient("./lib/channel_model.js")
if (!Connection?.prototype.open || !Model) throw new Error("amqplib lacks the class Connection or ChannelModel")

const GOODBYE_MS = 250

export const virtualHostOf = ({ path }: Endpoint): string => path || "/"

const credentialsOf = ({ login, tls }: Endpoint) => {
  if (login !== null) return credentials.plain(login.username, login.password)
  return tls?.cert === undefined ? credentials.plain("guest", "guest") : credentials.external()
}

const handshakeOf = (endpoint: Endpoint) => {
  const login = credentialsOf(endpoint)
  return {
    clientProperties: {
      product: "blockwatcher",
      connection_name: "blockwatcher",
      capabilities: {
        publisher_confirms: true,
        "basic.nack": true,
        "connection.blocked": true,
        authentication_failure_close: true,
      },
    },
    mechanism: login.mechanism,
    response: login.response(),
    locale: "en_US",
    channelMax: 0,
    frameMax: 131_072,
    // In seconds, unless the server wants less. During an alarm, nothing else shows that the server is gone.
    heartbeat: 60,
    virtualHost: virtualHostOf(endpoint),
    capabilities: "",
    insist: 0,
  }
}

/** Logs in over a socket. The connection ends with the scope. */
export const logIn = Effect.fnUntraced(function* (
  socket: Socket,
  endpoint: Endpoint,
): Effect.fn.Return<ChannelModel, Error, Scope.Scope> {
  const connection = new Connection(socket)
  // Each error also comes with "close".
  const model = new Model(connection).on("error", () => {})
  // Without an error, the client would not notice, and keep its timers.
  yield* Effect.addFinalizer(() => Effect.sync(() => socket.destroy(new Error("the connection was closed"))))
  yield* Effect.callback<void, Error>((resume) =>
    connection.open(handshakeOf(endpoint), (error) => resume(error === null ? Effect.void : Effect.fail(error))),
  )
  yield* Effect.addFinalizer(() =>
    Effect.tryPromise(() => model.close()).pipe(Effect.interruptible, Effect.timeout(GOODBYE_MS), Effect.ignore),
  )
  return model
})
