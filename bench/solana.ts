import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtemp, rm } from "node:fs/promises"
import { loadavg, tmpdir } from "node:os"
import { join, resolve } from "node:path"
import type { Reported } from "./contender.ts"
import type { SolanaRun, SolanaTask } from "./contenders/solana.ts"
import { runContender, serveChain } from "./processes.ts"
import { DEPOSITS, WATCHED } from "./solana-node.ts"
import { SERVER_MEMORY } from "./workloads.ts"

/**
 * `node bench/solana.ts [CHECKOUT]` catches up on full Solana blocks for a long list of addresses, through the whole
 * runtime, and then times the alarms of another network meanwhile. Given another checkout with its packages installed,
 * it measures that too, and fails unless both deliver the same matches.
 */

const BLOCKS = 96
const ALARMS = 100
const ALARM_EVERY_MS = 250
/** A head that no run reaches. */
const HEAD = 100_000

const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
const node = fork(join(import.meta.dirname, "solana-node.ts"), [`${HEAD}`])
const [{ url, bytes }] = (await once(node, "message")) as [{ readonly url: string; readonly bytes: number }]

const rate = (ms: number) => ((1000 * BLOCKS) / ms).toFixed(1)

const measure = async (name: string, checkout: string) => {
  const live = { from: 10, everyMs: ALARM_EVERY_MS }
  const neighbour = await serveChain({ blocks: live.from + ALARMS, logsPerBlock: 1, live })
  const task: SolanaTask = {
    checkout,
    database: join(folder, `${name}.db`),
    url,
    neighbourUrl: neighbour.url,
    blocks: BLOCKS,
  }
  const run = await runContender<Reported<SolanaRun>>("solana", task, SERVER_MEMORY).finally(neighbour.stop)
  const alarms = run.alarms.map((ms) => ms ?? Infinity).toSorted((a, b) => a - b)
  const percentile = (percent: number) => alarms[Math.ceil((percent * ALARMS) / 100) - 1]!.toFixed(0)
  console.log(`  ${name} checkout, at a load of ${loadavg()[0]!.toFixed(1)}:
    ${rate(run.cpuMs)} blocks per second of CPU (target: 8), ${rate(run.ms)} per second, peak RSS ${(run.peakRss / 2 ** 20).toFixed(0)} MiB
    a neighbour's alarm: median ${percentile(50)} ms, 99th percentile ${percentile(99)} ms (target: 1000)`)
  return run
}

try {
  console.log(
    `solana: blocks of ${(bytes / 1e6).toFixed(1)} MB, ${WATCHED} watched addresses, ${DEPOSITS} deposits in each`,
  )
  const own = await measure("this", join(import.meta.dirname, ".."))
  if (process.argv[2] !== undefined) {
    const other = await measure("the other", resolve(process.argv[2]))
    if (other.digest !== own.digest) throw new Error("the two checkouts delivered different matches")
    const ratio = (time: "ms" | "cpuMs") => (other[time] / own[time]).toFixed(2)
    console.log(`  the same matches and ids, at ${ratio("ms")} times the speed, or ${ratio("cpuMs")} times by CPU time`)
  }
} finally {
  node.kill()
  await rm(folder, { recursive: true, force: true })
}
