import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"
import { createServer as createTlsServer, type TlsOptions } from "node:tls"
import { apiVersionsV1, metadataV2, protocolErrors, Reader, readRecordsBatch, Writer } from "@platformatic/kafka"
import { Effect } from "effect"
import { freePort } from "../free-port.ts"
import { acceptLogin, type Account, type Login } from "./kafka-login.ts"

/** What the proxies add to the mock cluster, which has no TLS, logins or limits. All but `tls` may change at any time. */
export interface Behaviour {
  readonly tls?: TlsOptions
  account?: Account
  /** For how many ms a login is valid. A later request ends the connection. */
  loginMs?: number
  /** The host that the metadata gives for the brokers. */
  advertisedHost?: string
  /** The name of the error that the metadata gives for the topic, unless the request lets the broker create it. */
  topicError?: string
  /** Changes the leader that the metadata gives for a partition. The brokers are 1, 2 and 3. */
  leader?: (leader: number, partition: number) => number
  /** Returns the name of an error to answer with, or "stall" to keep the request until `release`. */
  onProduce?: (batch: Batch) => string | undefined
}

export interface Batch {
  readonly acks: number
  readonly records: number
  readonly bytes: number
}

const [PRODUCE, METADATA, HANDSHAKE, VERSIONS, AUTHENTICATE] = [0, 3, 17, 18, 36]

const codeOf = (name: string) => protocolErrors[name]!.code

const framed = (...parts: ReadonlyArray<Buffer>) => Writer.create().append(Buffer.concat(parts)).prependLength().buffer

/** Yields the frames of a socket without their sizes. */
async function* framesOf(socket: Socket) {
  let received = Buffer.alloc(0)
  for await (const chunk of socket) {
    received = Buffer.concat([received, chunk])
    while (received.length >= 4 && received.length >= 4 + received.readUInt32BE()) {
      const end = 4 + received.readUInt32BE()
      yield received.subarray(4, end)
      received = received.subarray(end)
    }
  }
}

/** Sends one request to a broker of the mock, and returns the answer after its correlation id. */
const forward = async (port: number, request: Buffer): Promise<Buffer> => {
  const socket = connect(port, "127.0.0.1")
  socket.write(framed(request))
  for await (const frame of framesOf(socket)) return frame.subarray(4)
  throw new Error("the mock cluster closed the connection")
}

const list = <A>(writer: Writer, items: Array<A>, write: (writer: Writer, item: A) => void) =>
  writer.appendArray(items, write, false, false)

/** Starts a proxy for each broker of a mock cluster. The metadata names the proxies. */
export const startProxy = Effect.fnUntraced(function* (urls: ReadonlyArray<string>, behaviour: Behaviour) {
  const targets = urls.map((url) => Number(url.split(":")[1]))
  const ports = yield* Effect.forEach(targets, () => Effect.promise(freePort))
  const sockets = new Set<Socket>()
  const stalled: Array<() => Promise<unknown>> = []
  const seen = { batches: [] as Array<Batch>, logins: 0, connections: 0 }

  const versions = (answer: Buffer) => {
    const { apiKeys } = apiVersionsV1.parseResponse(0, VERSIONS, 1, Reader.from(answer))
    const added = [METADATA, HANDSHAKE, AUTHENTICATE].map((apiKey) => {
      const version = apiKey === METADATA ? 4 : 1
      return { apiKey, minVersion: version, maxVersion: version }
    })
    return list(
      Writer.create().appendInt16(0),
      [...apiKeys.filter(({ apiKey }) => apiKey !== METADATA), ...added],
      (w, api) => w.appendInt16(api.apiKey).appendInt16(api.minVersion).appendInt16(api.maxVersion),
    ).appendInt32(0)
  }

  /** Answers version 4, which real brokers have, from the mock's version 2. */
  const metadata = async (target: number, request: Buffer) => {
    const older = Buffer.from(request.subarray(0, -1))
    older.writeInt16BE(2, 2)
    const { brokers, topics } = metadataV2.parseResponse(0, METADATA, 2, Reader.from(await forward(target, older)))
    const { advertisedHost = "127.0.0.1", topicError, leader = (id) => id } = behaviour
    const error = topicError === undefined || request.at(-1) === 1 ? 0 : codeOf(topicError)
    const writer = list(Writer.create().appendInt32(0), brokers, (w, { nodeId, port }) =>
      w
        .appendInt32(nodeId)
        .appendString(advertisedHost, false)
        .appendInt32(ports[targets.indexOf(port)]!)
        .appendInt16(-1),
    )
    return list(writer.appendInt16(-1).appendInt32(1), topics, (w, { name, partitions }) =>
      list(w.appendInt16(error).appendString(name, false).appendBoolean(false), error ? [] : partitions, (w, each) => {
        const id = leader(each.leaderId, each.partitionIndex)
        w.appendInt16(id === -1 ? codeOf("LEADER_NOT_AVAILABLE") : 0)
        w.appendInt32(each.partitionIndex).appendInt32(id).appendInt32(0).appendInt32(0)
      }),
    )
  }

  const produce = async (target: number, request: Buffer, body: Reader) => {
    body.readNullableString(false)
    const acks = body.readInt16()
    const topic = body.skip(8).readString(false)
    const [partition, bytes] = [body.skip(4).readInt32(), body.readInt32()]
    const batch = { acks, bytes, records: readRecordsBatch(body).records.length }
    seen.batches.push(batch)
    const error = behaviour.onProduce?.(batch)
    if (error === undefined) return Writer.create().append(await forward(target, request))
    if (error === "stall") return new Promise<never>(() => stalled.push(() => forward(target, request)))
    const answer = Writer.create().appendInt32(1).appendString(topic, false).appendInt32(1).appendInt32(partition)
    return answer.appendInt16(codeOf(error)).appendInt64(-1n).appendInt64(-1n).appendInt64(-1n).appendInt32(0)
  }

  const serve = async (target: number, socket: Socket) => {
    let login: Login | null = null
    let validUntil = 0

    const handshake = (mechanism: string) => {
      const offered = behaviour.account === undefined ? [] : [behaviour.account.mechanism]
      const error = offered.length === 0 ? "ILLEGAL_SASL_STATE" : "UNSUPPORTED_SASL_MECHANISM"
      login = null
      const answer = Writer.create().appendInt16(mechanism === offered[0] ? 0 : codeOf(error))
      return list(answer, offered, (w, name) => w.appendString(name, false))
    }

    const authenticate = (message: string) => {
      const { account, loginMs = 0 } = behaviour
      const { done, value } = (login ??= acceptLogin(account!, message)).next(message)
      if (done && value !== null) {
        seen.logins++
        validUntil = Date.now() + (loginMs || Infinity)
      }
      return Writer.create()
        .appendInt16(value === null ? codeOf("SASL_AUTHENTICATION_FAILED") : 0)
        .appendString(value === null ? `${message} is wrong` : null, false)
        .appendBytes(Buffer.from(value ?? ""), false)
        .appendInt64(BigInt(loginMs))
    }

    const answerTo = async (request: Buffer) => {
      const body = Reader.from(request)
      const key = body.readInt16()
      body.skip(6).readNullableString(false)
      if (key === VERSIONS) return versions(await forward(target, request))
      if (key === HANDSHAKE) return handshake(body.readString(false))
      if (key === AUTHENTICATE) return authenticate(body.readBytes(false).toString())
      if (behaviour.account !== undefined && Date.now() > validUntil) throw new Error("not logged in")
      return key === PRODUCE ? produce(target, request, body) : metadata(target, request)
    }

    for await (const request of framesOf(socket)) {
      socket.write(framed(request.subarray(4, 8), (await answerTo(request)).buffer))
    }
  }

  const servers = targets.map((target) => {
    // Like Kafka, it closes the connection on whatever it cannot answer.
    const accept = (socket: Socket) => void serve(target, socket).catch(() => socket.destroy())
    const server = behaviour.tls === undefined ? createServer(accept) : createTlsServer(behaviour.tls, accept)
    return server.on("connection", (socket: Socket) => {
      seen.connections++
      sockets.add(socket.on("error", () => {}).on("close", () => sockets.delete(socket)))
    })
  })

  const cut = (brokers: ReadonlyArray<number>) =>
    Effect.sync(() => {
      for (const i of brokers) servers[i]!.close()
      for (const socket of sockets) if (brokers.includes(ports.indexOf(socket.localPort!))) socket.destroy()
    })
  const kill = cut([...servers.keys()])
  const start = Effect.promise(() =>
    Promise.all(servers.map((server, i) => once(server.listen(ports[i], "127.0.0.1"), "listening"))),
  ).pipe(Effect.asVoid)
  yield* Effect.acquireRelease(start, () => kill)

  return {
    ports,
    seen,
    start,
    /** Closes the ports and connections of the brokers at these places. */
    cut,
    kill,
    /** Lets the stalled requests reach their brokers, as after a delay in the network. */
    release: Effect.promise(() => Promise.all(stalled.splice(0).map((send) => send()))),
  }
})
