import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { ListResult, ListsTask } from "./contenders/lists.ts"
import { runContender, serveChain } from "./processes.ts"

/** `node bench/lists.ts [blocks]` compares a list of a million addresses with one of ten. */

const quantile = (values: ReadonlyArray<number>, part: number) =>
  values.toSorted((a, b) => a - b)[Math.floor(part * (values.length - 1))]?.toFixed(2)

const size = { blocks: Number(process.argv[2] ?? 8_000), logsPerBlock: 10 }
const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
const chain = await serveChain(size)
try {
  const task: ListsTask = { ...size, url: chain.url, database: join(folder, "lists.db"), sizes: [10, 1_000_000] }
  const { results } = await runContender<{ readonly results: ReadonlyArray<ListResult> }>("lists", task)
  for (const { values, putMs, bytes, steady, changing, changeMs } of results) {
    const perLog = steady.map(({ cpuMs, logs }) => (1000 * cpuMs) / logs)
    const rates = changing.map(({ logs, ms }) => (1000 * logs) / ms)
    console.log(`${values} addresses: put in ${putMs.toFixed(0)} ms, ${(bytes / 1e6).toFixed(0)} MB (target: 150)
  ${quantile(perLog, 0.5)} µs of CPU per log
  ${changeMs.length} changes of ten at ${Math.min(...rates).toFixed(0)} logs/s or more: median ${quantile(changeMs, 0.5)} ms, p99 ${quantile(changeMs, 0.99)} ms (target: 50)`)
  }
  const [short, long] = results.map(({ steady }) => steady)
  const ratios = long!.map(({ cpuMs }, round) => cpuMs / short![round]!.cpuMs)
  console.log(
    `CPU per log, long list to short: median ${quantile(ratios, 0.5)}, quartiles ${quantile(ratios, 0.25)} and ${quantile(ratios, 0.75)} (target: 1)`,
  )
} finally {
  chain.stop()
  await rm(folder, { recursive: true, force: true })
}
