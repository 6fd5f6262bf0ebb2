// Measures the time from a block to many live subscribers, and what each of them costs the server.
// node bench/readers/fan-out.ts [--readers 1000] [--rate 10] [--seconds 30] [--transport websocket|sse] [--distinct]
//   [--scope admin|subscribe]
import { parseArgs } from "node:util"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Schedule, Schema } from "effect"
import { transfer } from "../../server/devnet/simulated/transfer.ts"
import { temporaryFolder, writeFiles } from "../../test/support/process.ts"
import type { Result, Task } from "../contenders/live-readers.ts"
import { runContender } from "../processes.ts"
import { serveLiveChain } from "./live-chain.ts"
import { Count, report } from "./measure.ts"

const LIMIT_MS = 150
const TOKEN = "of-the-readers"

const options = Schema.decodeUnknownSync(
  Schema.Struct({
    readers: Count,
    rate: Count,
    seconds: Count,
    transport: Schema.Literals(["websocket", "sse"]),
    distinct: Schema.Boolean,
    scope: Schema.Literals(["admin", "subscribe"]),
  }),
)(
  parseArgs({
    options: {
      readers: { type: "string", default: "1000" },
      rate: { type: "string", default: "10" },
      seconds: { type: "string", default: "30" },
      transport: { type: "string", default: "websocket" },
      distinct: { type: "boolean", default: false },
      scope: { type: "string", default: "admin" },
    },
  }).values,
)

Effect.gen(function* () {
  const { readers, rate, transport, distinct, scope } = options
  const blockMs = Math.round(1000 / rate)
  const folder = yield* temporaryFolder
  const entry = { name: "reader", scope, token: TOKEN, ...(scope === "subscribe" && { monitors: ["live"] }) }
  yield* writeFiles(folder, { "tokens.json": [entry] })
  const variables = { BLOCKWATCHER_TOKENS_FILE: `${folder}/tokens.json` }
  const { url, pid, chain } = yield* serveLiveChain(folder, blockMs, { module: "log", config: {} }, variables)
  // A transfer's value is the time of its block.
  const mine = Effect.sync(() => chain.mine(1, [transfer(1, 2, 3, Date.now())]))
  yield* Effect.forkScoped(Effect.repeat(mine, Schedule.fixed(blockMs)))
  const task: Task = { ...options, url, pid, token: TOKEN }
  const { delays, idle, loaded } = yield* Effect.promise(() => runContender<Result>("live-readers", task))

  yield* Console.log(
    `${readers} readers with ${distinct ? "different" : "equal"} documents over ${transport}, as ${scope}`,
  )
  const passed = yield* report("messages, from block to reader", delays, LIMIT_MS)
  const microseconds = Math.round(((loaded.server - idle.server) / readers / rate) * 1e6)
  yield* Console.log(
    `  server: ${loaded.server.toFixed(2)} cores (${idle.server.toFixed(2)} without readers), ${microseconds} µs per message, ` +
      `${Math.round((loaded.kib - idle.kib) / readers)} KiB per reader\n  clients: ${loaded.clients.toFixed(2)} cores`,
  )
  if (!passed) return yield* Effect.fail(`p99 is above ${LIMIT_MS} ms`)
}).pipe(Effect.scoped, NodeRuntime.runMain)
