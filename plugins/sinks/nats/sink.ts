import { isIP } from "node:net"
import { jetstream, JetStreamApiError, jetstreamManager, type PubAck } from "@nats-io/jetstream"
import { errors } from "@nats-io/transport-node"
import { Effect } from "effect"
import { Transient } from "../../../core/plugin/index.ts"
import { type Connection, countStored } from "../../shared/broker/connection.ts"
import { addressOf, formatAddress } from "../../shared/broker/settings.ts"
import { brokerSink } from "../../shared/broker/sink.ts"
import { type Client, connect, type Server } from "./connect.ts"
import { causeOf, noStream, publishFailure } from "./errors.ts"
import { type Config, DEFAULT_PORT, resolveConfig } from "./settings.ts"

/** Ends before the shared limit does, to give a better reason. */
const ACK_MS = 9_000

const connectionOf = (client: Client, server: Server, subject: string): Connection => {
  const stream = jetstream(client, { timeout: ACK_MS })
  let isSilent = false

  /** A plain subscriber can answer too, and a cluster answers a duplicate that it has yet to store with sequence 0. */
  const confirm = ({ seq }: PubAck) => {
    if (seq > 0) return
    throw new Transient({ reason: `the answer from ${subject} has no sequence number; check that a stream stores it` })
  }

  const failureOf = (error: unknown) => {
    isSilent ||= error instanceof errors.TimeoutError
    return publishFailure(server, subject, error)
  }

  const findStream = Effect.tryPromise({
    try: async () => void (await (await jetstreamManager(client, { checkAPI: false })).streams.find(subject)),
    catch: (error) => error,
  })

  return {
    publish: (messages) =>
      countStored(
        messages.map(({ id, body }) => stream.publish(subject, Buffer.from(body), { msgID: id }).then(confirm)),
        failureOf,
      ),
    isOpen: () => !isSilent && !client.isClosed(),
    check: findStream.pipe(
      Effect.catch((error) => {
        if (causeOf(error, errors.PermissionViolationError)) {
          return Effect.succeed("the login is good, but this user may not ask whether a stream stores the subject")
        }
        return Effect.fail(
          error instanceof JetStreamApiError && error.status === 404 ? noStream(subject) : failureOf(error),
        )
      }),
    ),
  }
}

/** The other servers of a cluster. It advertises them by IP address, which their certificates rarely have. */
const advertisedBy = (client: Client, server: Server): ReadonlyArray<Server> =>
  (client.protocol.info?.connect_urls ?? []).flatMap((text) => {
    const url = URL.parse(`nats://${text}`)
    if (url === null) return []
    const address = addressOf(url, DEFAULT_PORT)
    const certifiedAs = isIP(address.host) === 0 ? address.host : (server.certifiedAs ?? server.host)
    return { ...server, ...address, certifiedAs }
  })

export const make = Effect.fnUntraced(function* (config: Config) {
  const { endpoints, subject, loginAt } = yield* resolveConfig(config)
  const configured = new Set(endpoints.map(formatAddress))
  let last: readonly [Client, Server] | null = null
  const advertised = () => (last === null ? [] : advertisedBy(...last))
  return yield* brokerSink({
    endpoints: () => [...endpoints, ...advertised().filter((server) => !configured.has(formatAddress(server)))],
    open: (server) =>
      Effect.map(connect(server, loginAt(server)), (client) => {
        last = [client, server]
        return connectionOf(client, server, subject)
      }),
  })
})
