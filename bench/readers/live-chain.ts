import { spawn } from "node:child_process"
import { Effect } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { writeFiles } from "../../test/support/process.ts"
import { waitUntil } from "../../test/support/wait.ts"

export const BIN = `${import.meta.dirname}/../../bin/blockwatcher.js`
const UP = /open (http\S+)/

/** Starts a server on `rows.db` in the folder. Its network `live` sends the transfers of token 1 to the sink. */
export const serveLiveChain = Effect.fnUntraced(function* (
  folder: string,
  blockMs: number,
  sink: object,
  variables: Readonly<Record<string, string>> = {},
) {
  const chain = new SimulatedChain()
  const node = yield* simulatedNode(chain)
  yield* writeFiles(`${folder}/seeds`, {
    "networks/live.json": {
      id: "live",
      module: "evm-rpc",
      // By default, fast blocks are read together every 600 ms.
      config: {
        chain_id: 1,
        url: node.url,
        ws_url: node.wsUrl,
        confirmations: 0,
        start: 1,
        poll_interval_ms: blockMs - 5,
      },
    },
    "monitors/live.json": {
      id: "live",
      network: "live",
      selector: { kind: "event", address: [addressOf(1)], event: TRANSFER },
      sinks: ["out"],
    },
    "sinks/out.json": { id: "out", ...sink },
  })
  const env = {
    NODE_OPTIONS: process.env["NODE_OPTIONS"],
    BLOCKWATCHER_PORT: "0",
    BLOCKWATCHER_OPEN: "true",
    BLOCKWATCHER_DATABASE_URL: `sqlite:${folder}/rows.db`,
    BLOCKWATCHER_SEEDS_DIR: `${folder}/seeds`,
    ...variables,
  }
  // Not detached like the servers of tests: Linux applies priorities only within a group of processes.
  const server = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(process.execPath, [BIN, "serve"], { cwd: folder, env })),
    (child) => Effect.sync(() => child.kill("SIGKILL")),
  )
  let output = ""
  for (const stream of [server.stdout, server.stderr]) stream.on("data", (chunk) => (output += chunk))
  yield* waitUntil("the server is up", () => UP.test(output) || server.exitCode !== null)
  if (server.exitCode !== null) return yield* Effect.die(new Error(`the server ended:\n${output}`))
  return { url: UP.exec(output)![1]!, pid: server.pid!, chain }
})
