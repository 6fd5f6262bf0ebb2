import { createRequire, findPackageJSON } from "node:module"
import type { Socket } from "node:net"
import type { TLSSocket } from "node:tls"
import {
  type ConnectionOptions,
  type NatsConnection,
  NatsConnectionImpl,
  type ServerInfo,
  setTransportFactory,
  type Transport,
} from "@nats-io/transport-node"
import { Effect, FiberSet } from "effect"
import { type Endpoint, formatAddress } from "../../shared/broker/settings.ts"
import { connectTcp, startTls } from "../../shared/broker/socket.ts"
import { connectFailure } from "./errors.ts"
import type { Login } from "./settings.ts"

export interface Server extends Endpoint {
  /** The name that its certificate must have, if that is not its host. */
  readonly certifiedAs?: string
}

/** A connection with its `protocol`, which still knows the cluster's servers when the connection is closed. */
export type Client = NatsConnection & Pick<NatsConnectionImpl, "protocol">

interface GuardedOptions extends ConnectionOptions {
  readonly guarded?: {
    readonly socket: Socket
    readonly startTls: () => Promise<TLSSocket>
    /** Receives the first message of the server, which has the addresses of its cluster. */
    readonly onGreeting: (info: ServerInfo) => void
  }
}

/** The methods of the client's transport that we override. The client exports no type for them. */
interface SocketTransport extends Transport {
  dial(address: unknown): Promise<Socket>
  peekInfo(): Promise<ServerInfo>
  startTLS(): Promise<TLSSocket>
}

/** What we use of the client's private file `node_transport.js`. */
interface TransportModule {
  readonly NodeTransport: new () => SocketTransport
  readonly nodeResolveHost: (host: string) => Promise<Array<string>>
}

// The client's `connect` takes no socket, and so would bypass the egress policy. This is the transport that it builds.
const requireInClient = createRequire(findPackageJSON("@nats-io/transport-node", import.meta.url)!)
const { NodeTransport, nodeResolveHost }: TransportModule = requireInClient("./lib/esm/node_transport.js")

/**
 * Uses the socket in a connection's options. The client has one transport for the whole process, so this is the usual one
 * for the connections of a program that embeds blockwatcher.
 */
class GuardedTransport extends NodeTransport {
  declare options: GuardedOptions

  override dial(address: unknown): Promise<Socket> {
    const { guarded } = this.options
    return guarded === undefined ? super.dial(address) : Promise.resolve(guarded.socket)
  }

  override async peekInfo(): Promise<ServerInfo> {
    const info = await super.peekInfo()
    this.options.guarded?.onGreeting(info)
    return info
  }

  override startTLS(): Promise<TLSSocket> {
    return this.options.guarded?.startTls() ?? super.startTLS()
  }
}

/** Connects through `Egress` and logs in. The client itself never connects again, nor to any other server. */
export const connect = Effect.fnUntraced(function* (server: Server, login: Login) {
  const socket = yield* connectTcp(server)
  const run = yield* FiberSet.makeRuntimePromise()
  const certified = { host: server.certifiedAs ?? server.host, port: server.port }
  let advertised: Array<string> = []
  const options: GuardedOptions = {
    ...login,
    name: "blockwatcher",
    servers: formatAddress({ host: socket.remoteAddress ?? server.host, port: server.port }),
    resolve: false,
    reconnect: false,
    ignoreClusterUpdates: true,
    noAsyncTraces: true,
    // Without this, it uses TLS if the server offers it.
    ...(server.tls !== null && { tls: {} }),
    guarded: {
      socket,
      startTls: () => run(startTls(socket, certified, server.tls ?? {})),
      onGreeting: (info) => void (advertised = info.connect_urls ?? []),
    },
  }
  const client = yield* Effect.tryPromise({
    try: () => {
      setTransportFactory({ factory: () => new GuardedTransport(), dnsResolveFn: nodeResolveHost })
      return NatsConnectionImpl.connect(options) as Promise<Client>
    },
    catch: (error) => connectFailure(server, error),
  })
  // `ignoreClusterUpdates` keeps a failed login from trying other servers. But it also drops their addresses, which the
  // sink needs to fail over.
  client.protocol.info!.connect_urls = advertised
  client.protocol.options.ignoreClusterUpdates = false
  // Not awaited, because it first writes to a server that may hang.
  yield* Effect.addFinalizer(() => Effect.sync(() => void client.close()))
  return client
})
