import { errors } from "@nats-io/transport-node"
import { Effect, FiberSet } from "effect"
import { type Connection, countStored } from "../../shared/broker/connection.ts"
import { addressOf, formatAddress } from "../../shared/broker/settings.ts"
import { brokerSink } from "../../shared/broker/sink.ts"
import { checkStream } from "./check.ts"
import type { Config } from "./config.ts"
import { type Client, connect, type Server } from "./connect.ts"
import { isRefusal, publishFailure } from "./errors.ts"
import { DELIVERY_ID, Publisher, type Store } from "./publish.ts"
import { DEFAULT_PORT, resolveConfig } from "./settings.ts"

const connectionOf = (client: Client, server: Server, subject: string, store: Store): Connection => {
  let isSilent = false
  const failureOf = (error: unknown) => publishFailure(server, subject, error)

  return {
    publish: (messages, unanswered) => {
      const answers = messages.map((message) =>
        store(message).catch((error) => {
          isSilent ||= error instanceof errors.TimeoutError
          if (!isRefusal(error)) unanswered(message)
          throw error
        }),
      )
      return countStored(answers, failureOf)
    },
    isOpen: () => !isSilent && !client.isClosed(),
    check: Effect.tryPromise({ try: () => checkStream(client, subject), catch: failureOf }),
  }
}

/**
 * The other servers of a cluster. Their certificates must have the name of the configured server, because the addresses
 * arrive before TLS begins. Anyone on the way could otherwise name a host of their own, and get the login.
 */
const advertisedBy = (client: Client, server: Server): ReadonlyArray<Server> =>
  (client.protocol.info?.connect_urls ?? []).flatMap((text) => {
    const url = URL.parse(`nats://${text}`)
    if (url === null) return []
    return { ...server, ...addressOf(url, DEFAULT_PORT), certifiedAs: server.certifiedAs ?? server.host }
  })

const secondIdWarning = (stream: string, subject: string): string =>
  `the stream ${stream} already had the id of a message for ${subject}, on another subject or in a message that cannot be read. ` +
  `Such messages are stored under a second Nats-Msg-Id, so consumers must deduplicate by the header ${DELIVERY_ID}. ` +
  `To avoid this, give each sink its own stream, and allow its user to publish to $JS.API.STREAM.MSG.GET.${stream}`

export const make = Effect.fnUntraced(function* (config: Config) {
  const { endpoints, subject, loginAt } = yield* resolveConfig(config)
  const configured = new Set(endpoints.map(formatAddress))
  let last: readonly [Client, Server] | null = null
  const advertised = () => (last === null ? [] : advertisedBy(...last))
  const run = yield* FiberSet.makeRuntime()
  // The subject as it was written, because the value of a reference is secret.
  const publisher = new Publisher(subject, (stream) => run(Effect.logWarning(secondIdWarning(stream, config.subject))))
  return yield* brokerSink({
    endpoints: () => [...endpoints, ...advertised().filter((server) => !configured.has(formatAddress(server)))],
    open: (server) =>
      Effect.map(connect(server, loginAt(server)), (client) => {
        last = [client, server]
        return connectionOf(client, server, subject, publisher.over(client))
      }),
  })
})
