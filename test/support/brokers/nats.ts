import { DiscardPolicy, jetstream, jetstreamManager, type StreamConfig } from "@nats-io/jetstream"
import { connect, type NatsConnection, type NodeConnectionOptions } from "@nats-io/transport-node"
import { Effect } from "effect"
import { freePort } from "../free-port.ts"
import { launchProgram, temporaryFolder, writeFiles } from "../process.ts"
import { programPath } from "../programs.ts"
import type { Consumed, TestBroker } from "./story.ts"

export const SUBJECT = "chain.matches"
export const STREAM = "MATCHES"

export interface NatsOptions {
  /** A loopback address. */
  readonly host?: string
  /** Added to the server's configuration file. */
  readonly settings?: string
  /** How the test's own client connects. */
  readonly client?: NodeConnectionOptions
  /** Null for a server without JetStream. */
  readonly stream?: Partial<StreamConfig> | null
}

const readAll = async (client: NatsConnection): Promise<ReadonlyArray<Consumed>> => {
  const { state } = await (await jetstreamManager(client)).streams.info(STREAM)
  const all: Array<Consumed> = []
  if (state.messages === 0) return all
  const consumer = await jetstream(client).consumers.get(STREAM, { inactive_threshold: 1_000 })
  for await (const message of await consumer.fetch({ max_messages: state.messages, expires: 30_000 })) {
    all.push({ id: message.headers!.get("Nats-Msg-Id"), body: message.string() })
  }
  return all
}

/** Starts a real server, with a stream on disk that stores `SUBJECT`. */
export const startNats = Effect.fnUntraced(function* (options: NatsOptions = {}) {
  const { host = "127.0.0.1", settings = "", client, stream = {} } = options
  const program = programPath("nats-server")
  const folder = yield* temporaryFolder
  const port = yield* Effect.promise(freePort)
  const storage = stream === null ? "" : `jetstream { store_dir: "${folder}" }`
  yield* writeFiles(folder, { "nats.conf": `listen: "${host}:${port}"\n${storage}\n${settings}\n` })
  const launch = Effect.tap(launchProgram([program, "-c", "nats.conf"], { cwd: folder, env: {} }), (server) =>
    server.waitUntil("NATS is ready", () => server.output.stderr.includes("Server is ready")),
  )
  let server = yield* launch
  const url = `nats://${host}:${port}`

  const use = <A>(run: (client: NatsConnection) => Promise<A>) =>
    Effect.acquireUseRelease(
      Effect.promise(() => connect({ servers: url, ...client })),
      (client) => Effect.promise(() => run(client)),
      (client) => Effect.promise(() => client.close()),
    )

  if (stream !== null) {
    const config = { name: STREAM, subjects: [SUBJECT], discard: DiscardPolicy.New, ...stream }
    yield* use(async (client) => (await jetstreamManager(client)).streams.add(config))
  }

  const config = { urls: [url], subject: SUBJECT }
  const broker: TestBroker = {
    sink: { module: "nats", config },
    kill: Effect.suspend(() => server.kill),
    start: Effect.map(launch, (started) => void (server = started)),
    fill: (capacity) =>
      use(async (client) => {
        const { streams } = await jetstreamManager(client)
        const { state, config } = await streams.info(STREAM)
        // A limit below what the stream holds would delete its oldest messages.
        const held = Math.max(state.messages, config.max_msgs)
        await streams.update(STREAM, { max_msgs: capacity === null ? -1 : held + capacity })
      }),
    consume: use(readAll),
  }
  const count = use(async (client) => (await (await jetstreamManager(client)).streams.info(STREAM)).state.messages)
  return { ...broker, port, url, config, use, count, process: () => server }
})
