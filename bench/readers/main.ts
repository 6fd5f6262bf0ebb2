// Measures deliveries and /healthz while subscribers read a long feed from "0", and during a backup.
// node bench/readers/main.ts [--readers 20] [--items 1000000] [--rate 500] [--concurrency 8]
//   [--transport websocket|sse] [--events]
import { execFile } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { parseArgs, promisify } from "node:util"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Schedule, Schema } from "effect"
import { transfer } from "../../server/devnet/simulated/transfer.ts"
import { temporaryFolder } from "../../test/support/process.ts"
import { waitUntil } from "../../test/support/wait.ts"
import { runContender } from "../processes.ts"
import { fillFeed } from "./feed.ts"
import { BIN, serveLiveChain } from "./live-chain.ts"
import { Count, cpuOf, report, stolenTime } from "./measure.ts"

const LIMIT_MS = 100
const BLOCK_MS = 80

const { readers, items, rate, concurrency, transport, events } = Schema.decodeUnknownSync(
  Schema.Struct({
    readers: Count,
    items: Count,
    rate: Count,
    concurrency: Count,
    transport: Schema.Literals(["websocket", "sse"]),
    events: Schema.Boolean,
  }),
)(
  parseArgs({
    options: {
      readers: { type: "string", default: "20" },
      items: { type: "string", default: "1000000" },
      rate: { type: "string", default: "500" },
      concurrency: { type: "string", default: "8" },
      transport: { type: "string", default: "websocket" },
      events: { type: "boolean", default: false },
    },
  }).values,
)

Effect.gen(function* () {
  const folder = yield* temporaryFolder
  yield* fillFeed(`${folder}/rows.db`, items)
  const minedAt = [0]
  const deliveries: Array<number> = []
  const health: Array<number> = []
  const receiver = createServer(async (request, response) => {
    const { event } = JSON.parse(await text(request))
    deliveries.push(performance.now() - minedAt[Number(event.block.number)]!)
    response.end()
  })
  yield* Effect.promise(() => once(receiver.listen(0, "127.0.0.1").unref(), "listening"))
  const config = { url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}` }
  const { url, pid, chain } = yield* serveLiveChain(folder, BLOCK_MS, { module: "webhook", concurrency, config })

  const logs = Array.from({ length: Math.ceil((rate * BLOCK_MS) / 1000) }, (_, i) => transfer(1, 2, 3, i))
  const mine = Effect.sync(() => {
    minedAt.push(performance.now())
    chain.mine(1, logs)
  })
  const probe = Effect.promise(async () => {
    const startedAt = performance.now()
    await (await fetch(new URL("/healthz", url))).text()
    health.push(performance.now() - startedAt)
  })
  const underLoad = Effect.fnUntraced(function* (name: string, work: Effect.Effect<unknown>) {
    const [startedAt, firstBlock, cpu, stolen] = [performance.now(), minedAt.length, cpuOf(pid), stolenTime()]
    yield* Effect.raceAllFirst([
      work,
      Effect.repeat(mine, Schedule.fixed(BLOCK_MS)),
      Effect.repeat(probe, Schedule.fixed(50)),
    ])
    yield* Console.log(
      `${name}: ${((performance.now() - startedAt) / 1000).toFixed(1)} s, server CPU ${(cpuOf(pid) - cpu).toFixed(1)} s, stolen by the host ${(stolenTime() - stolen).toFixed(1)} s`,
    )
    yield* waitUntil("all is delivered", () => deliveries.length >= (minedAt.length - firstBlock) * logs.length)
    return [
      yield* report("deliveries, from block to webhook", deliveries.splice(0), LIMIT_MS),
      yield* report("/healthz", health.splice(0), LIMIT_MS),
    ]
  })

  yield* underLoad("warm-up", Effect.sleep("10 seconds"))
  yield* underLoad("without readers", Effect.sleep("5 seconds"))
  const passed = yield* underLoad(
    `${readers} readers got all ${items} items over ${transport}`,
    Effect.promise(() =>
      runContender("readers", { url, transport, items, readers, fields: events ? "id event" : "id" }),
    ),
  )
  const backup = Effect.promise(() =>
    promisify(execFile)(process.execPath, [BIN, "backup", `${folder}/backup.db`], {
      env: { BLOCKWATCHER_DATABASE_URL: `sqlite:${folder}/rows.db` },
    }),
  )
  passed.push(...(yield* underLoad("a backup", backup)))
  if (passed.includes(false)) return yield* Effect.fail(`a p99 is above ${LIMIT_MS} ms`)
}).pipe(Effect.scoped, NodeRuntime.runMain)
