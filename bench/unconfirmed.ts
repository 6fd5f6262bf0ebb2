/*
 * What matches cost while they wait for a sink's confirmations: the live heap, and the CPU time for each new block with ten
 * matches. The argument is the number of waiting matches (100,000). Run it with `--expose-gc`, and compare two sizes.
 */
import { Effect } from "effect"
import { databaseFile } from "../test/support/runtime.ts"
import { serveChain } from "./processes.ts"
import { monitor, network, startRuntime } from "./runtime.ts"

const waiting = Number(process.argv[2] ?? 100_000)
const [LOGS_PER_BLOCK, NEW_BLOCKS] = [10, 300]
const past = waiting / LOGS_PER_BLOCK

const measure = Effect.gen(function* () {
  const size = { blocks: past + NEW_BLOCKS, logsPerBlock: LOGS_PER_BLOCK, live: { from: past, everyMs: 100 } }
  const { url } = yield* Effect.acquireRelease(
    Effect.promise(() => serveChain(size)),
    ({ stop }) => Effect.sync(stop),
  )
  const { config, ...definition } = network("net", url, 500)
  const networks = [{ ...definition, config: { ...config, poll_interval_ms: 50 } }]
  const ledger = { id: "ledger", confirmations: 100_000, deliver: () => Effect.die("no block is deep enough") }
  const monitors = [monitor("net", "ledger")]
  const { reached } = yield* startRuntime(yield* databaseFile, networks, [ledger], monitors, Effect.void, {})
  yield* reached("net", past)

  const before = process.cpuUsage()
  yield* Effect.forkScoped(Effect.promise((signal) => fetch(`${url}/mine?listeners=0`, { signal })))
  yield* reached("net", size.blocks)
  const { user, system } = process.cpuUsage(before)
  gc!()
  const [heapMb, blockMs] = [process.memoryUsage().heapUsed / 1e6, (user + system) / 1000 / NEW_BLOCKS]
  console.log(
    `${waiting} waiting matches: ${heapMb.toFixed(1)} MB of live heap, ${blockMs.toFixed(1)} ms of CPU time per block`,
  )
})

await Effect.runPromise(Effect.scoped(measure))
