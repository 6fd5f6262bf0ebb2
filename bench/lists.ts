import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { ListsResult, ListsTask } from "./contenders/lists.ts"
import { runContender, serveChain } from "./processes.ts"

/** `node bench/lists.ts [blocks]` compares a list of a million addresses with one of ten. */

const size = { blocks: Number(process.argv[2] ?? 40_000), logsPerBlock: 10 }
const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
const chain = await serveChain(size)
try {
  for (const values of [10, 1_000_000]) {
    const task: ListsTask = { ...size, url: chain.url, database: join(folder, `${values}.db`), values }
    const { putMs, bytes, steady, changing, changeMs } = await runContender<ListsResult>("lists", task)
    const sorted = changeMs.toSorted((a, b) => a - b)
    const quantile = (part: number) => sorted[Math.floor(part * (sorted.length - 1))]?.toFixed(1)
    console.log(`${values} addresses: put in ${putMs.toFixed(0)} ms, ${(bytes / 1e6).toFixed(0)} MB (target: 150)
  ${((1000 * steady.cpuMs) / steady.logs).toFixed(2)} µs of CPU per log
  ${sorted.length} changes of ten at ${((1000 * changing.logs) / changing.ms).toFixed(0)} logs/s: median ${quantile(0.5)} ms, p99 ${quantile(0.99)} ms (target: 50)`)
  }
} finally {
  chain.stop()
  await rm(folder, { recursive: true, force: true })
}
