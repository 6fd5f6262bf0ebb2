import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Reported } from "./contender.ts"
import type { BacktestResult, BacktestTask } from "./contenders/backtest.ts"
import { runContender, serveChain } from "./processes.ts"

/** `node bench/backtest.ts [rounds] [blocks] [all]` compares a backtest with a network that catches up. */

const [, , rounds = "3", blocks = "100000", all] = process.argv
const size = { blocks: Number(blocks), logsPerBlock: 5 }
const matching = all === undefined ? "rarely" : "all"

const megabytes = (bytes: number) => (bytes / 1e6).toFixed(0)

const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
const chain = await serveChain(size)

const measure = async (as: BacktestTask["as"], round: number) => {
  const task: BacktestTask = { ...size, url: chain.url, database: join(folder, `${as}-${round}.db`), as, matching }
  const result = await runContender<Reported<BacktestResult>>("backtest", task)
  const { ms, cpuMs, longestStallMs, peakRss, residentBytes } = result
  const quarters = residentBytes.length === 0 ? "" : ` (by quarters: ${residentBytes.map(megabytes).join(", ")})`
  console.log(
    `${as}: ${((1000 * size.blocks) / ms).toFixed(0)} blocks/s, ${cpuMs.toFixed(0)} ms of CPU, longest stall ${longestStallMs.toFixed(0)} ms, peak ${megabytes(peakRss)} MB${quarters}`,
  )
  return ms
}

try {
  const ratios: Array<number> = []
  for (let round = 0; round < Number(rounds); round++) {
    ratios.push((await measure("network", round)) / (await measure("backtest", round)))
  }
  const median = ratios.toSorted((a, b) => a - b)[ratios.length >> 1]!
  console.log(`speed of the backtest to that of catching up: median ${median.toFixed(2)} (target: 0.7)`)
} finally {
  chain.stop()
  await rm(folder, { recursive: true, force: true })
}
