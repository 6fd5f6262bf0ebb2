import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, openSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { createServer, request as forward, type RequestListener } from "node:http"
import type { AddressInfo } from "node:net"
import { promisify } from "node:util"
import { Deferred, Effect } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { BIN, temporaryFolder, writeFiles } from "../support/process.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { DATABASES } from "./databases.ts"

const NODE_OPTIONS = ["--max-semi-space-size=32", "--expose-gc", "--import", import.meta.resolve("./report-heap.ts")]

const listen = Effect.fnUntraced(function* (listener?: RequestListener) {
  const server = createServer(listener).listen(0, "127.0.0.1")
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  yield* Effect.promise(() => once(server, "listening"))
  return (server.address() as AddressInfo).port
})

/** Starts a server whose log disk is full, between a node and a receiver that both demand the current key. */
export const startDeployment = Effect.fnUntraced(function* (kind: keyof typeof DATABASES) {
  const folder = yield* temporaryFolder
  const keys = { node: 0, receiver: 0, mounted: 0 }
  const chain = new SimulatedChain()
  const node = yield* simulatedNode(chain)
  const gateway = yield* listen((request, response) => {
    if (request.url !== `/key-${keys.node}`) return void response.writeHead(401).end()
    const call = forward(node.url, { method: "POST" }, (answer) => answer.pipe(response))
    request.pipe(call).on("error", () => response.destroy())
  })
  const receiver = yield* startReceiver()
  receiver.always(({ headers }) => respond(headers["authorization"] === `key-${keys.receiver}` ? 200 : 401))

  /** Replaces all secret files at once, as Kubernetes does. */
  const mount = (key: number) => {
    const version = `${folder}/secrets-${key}`
    mkdirSync(version)
    writeFileSync(`${version}/key`, `key-${key}\n`)
    writeFileSync(`${version}/node`, `http://127.0.0.1:${gateway}/key-${key}\n`)
    symlinkSync(version, `${folder}/next`)
    renameSync(`${folder}/next`, `${folder}/secrets`)
    rmSync(`${folder}/secrets-${key - 1}`, { recursive: true, force: true })
    keys.mounted = key
  }
  mount(0)
  yield* writeFiles(`${folder}/seeds`, {
    "networks/net.json": {
      id: "net",
      module: "evm-rpc",
      config: { chain_id: 1, url: `file:${folder}/secrets/node`, confirmations: 0, start: 1, poll_interval_ms: 500 },
    },
    "monitors/all.json": {
      id: "all",
      network: "net",
      selector: { kind: "event", address: [addressOf(1)], event: TRANSFER },
      sinks: ["hook"],
    },
    "sinks/hook.json": {
      id: "hook",
      module: "webhook",
      resets: true,
      config: { url: `${receiver.origin}/hook`, headers: { authorization: `file:${folder}/secrets/key` } },
    },
  })

  // The server cannot print its port.
  const port = yield* Effect.scoped(listen())
  const database = yield* DATABASES[kind]
  const heartbeats: Array<number> = []
  const watchdog = yield* listen((_, response) => {
    heartbeats.push(Date.now())
    response.end()
  })
  const env = {
    BLOCKWATCHER_PORT: `${port}`,
    BLOCKWATCHER_DATABASE_URL: database.url,
    BLOCKWATCHER_HEARTBEAT_URL: `http://127.0.0.1:${watchdog}`,
    BLOCKWATCHER_SEEDS_DIR: `${folder}/seeds`,
    BLOCKWATCHER_API_TOKEN: `file:${folder}/secrets/key`,
    BLOCKWATCHER_JOURNAL_DEPTH: "50",
    BLOCKWATCHER_FEED_RETENTION: "1000",
  }
  const full = openSync("/dev/full", "w")
  const crashed = yield* Deferred.make<never, string>()
  let retainedBytes = 0
  const start = () =>
    spawn(process.execPath, [...NODE_OPTIONS, BIN, "serve"], { env, stdio: ["ignore", full, full, "ipc"] })
      .on("message", (bytes: number) => (retainedBytes = bytes))
      .once("exit", (code, signal) => Deferred.doneUnsafe(crashed, Effect.fail(`the server exited: ${code ?? signal}`)))
  let server = start()
  const kill = Effect.promise(async () => {
    if (server.removeAllListeners("exit").kill("SIGKILL")) await once(server, "exit")
  })
  yield* Effect.addFinalizer(() => kill)

  const command = (...args: ReadonlyArray<string>) =>
    Effect.promise((signal) => promisify(execFile)(process.execPath, [BIN, ...args], { env, signal }))

  return {
    url: `http://127.0.0.1:${port}/graphql`,
    pid: () => server.pid!,
    /** What survived the last full garbage collection. */
    retained: () => retainedBytes,
    crashed: Deferred.await(crashed),
    database,
    chain,
    node,
    receiver,
    heartbeats,
    keys,
    mount,
    backUp: command("backup", `${folder}/backup`),
    /** Kills the server, and starts it on the last backup. What it stored since is lost. */
    restore: kill.pipe(
      Effect.andThen(command("restore", "--new-generation", `${folder}/backup`)),
      Effect.map(() => void (server = start())),
    ),
  }
})
