/*
 * Measures the time from a node's notification of a block until its first match reaches `Feed.stream` or `Feed.batches`. That
 * covers reading the block, committing its ten matches, and waking the reader.
 *
 * `node bench/feed-latency.ts [--beside CHECKOUT] [--rounds N] [--sqlite] [stream] [batches]`. With `--beside`, the `Feed.stream`
 * of another checkout takes turns with them. The runtime is on PostgreSQL without `fsync`, unless `--sqlite` is given.
 */
import { mkdtempDisposableSync } from "node:fs"
import { loadavg, tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import { Postgres } from "../test/support/postgres.ts"
import type { FeedLatencyTask } from "./contenders/feed-latency.ts"
import type { LiveTimes } from "./live-head.ts"
import { COMPILE_CACHE, runContender, serveChain } from "./processes.ts"
import { median, row } from "./report.ts"

type Contender = Pick<FeedLatencyTask, "checkout" | "reader">

const READERS = ["stream", "batches"] as const
const GROWTH = { from: 100, everyMs: 100 }
const WARM_UP_BLOCKS = 20
const TIMED_BLOCKS = 50

const { values, positionals } = parseArgs({
  options: { beside: { type: "string" }, rounds: { type: "string", default: "3" }, sqlite: { type: "boolean" } },
  allowPositionals: true,
})

const readers = READERS.filter((reader) => positionals.length === 0 || positionals.includes(reader))
if (readers.length < positionals.length || !/^[1-9]\d*$/.test(values.rounds)) {
  console.error("usage: node bench/feed-latency.ts [--beside CHECKOUT] [--rounds N] [--sqlite] [stream] [batches]")
  process.exit(1)
}

const contenders = new Map<string, Contender>(
  readers.map((reader) => [reader, { reader, checkout: join(import.meta.dirname, "..") }]),
)
if (values.beside !== undefined) contenders.set("stream-beside", { reader: "stream", checkout: resolve(values.beside) })

/** The delay of each block after the warm-up, in ms. */
const delaysOf = async (contender: Contender, database: string): Promise<ReadonlyArray<number>> => {
  const chain = await serveChain({
    blocks: GROWTH.from + WARM_UP_BLOCKS + TIMED_BLOCKS,
    logsPerBlock: 10,
    live: GROWTH,
  })
  const task: FeedLatencyTask = { ...contender, chainUrl: chain.url, database, growth: GROWTH }
  const { delivered, notified } = await runContender<LiveTimes>("feed-latency", task, { env: COMPILE_CACHE }).finally(
    chain.stop,
  )
  if (!delivered.every(Number.isFinite))
    throw new Error(`a block never reached ${contender.reader} in ${contender.checkout}`)
  return delivered.map((ms, i) => ms - notified[i]!).slice(WARM_UP_BLOCKS)
}

using folder = mkdtempDisposableSync(join(tmpdir(), "blockwatcher-bench-"))
const server = values.sqlite ? undefined : await Postgres.start()
try {
  const names = [...contenders.keys()]
  const delays = new Map(names.map((name) => [name, [] as Array<number>]))
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const name of round % 2 === 0 ? names : names.toReversed()) {
      const database = (await server?.database(`${name}-${round}`)) ?? join(folder.path, `${name}-${round}.db`)
      delays.get(name)!.push(...(await delaysOf(contenders.get(name)!, database)))
    }
  }
  console.log(
    row(
      `ms after the node's notification, at a load of ${loadavg()[0]!.toFixed(1)}`,
      "least",
      "median",
      "90 %",
      "most",
    ),
  )
  for (const [name, all] of delays) {
    const sorted = all.toSorted((a, b) => a - b)
    const figures = [sorted[0]!, median(sorted), sorted[Math.ceil(0.9 * sorted.length) - 1]!, sorted.at(-1)!]
    console.log(row(name, ...figures.map((ms) => ms.toFixed(1))))
  }
} finally {
  await server?.close()
}
