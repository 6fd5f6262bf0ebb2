import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Measured } from "./contender.ts"
import type { BackfillTask } from "./contenders/backfill.ts"
import { runContender, serveChain } from "./processes.ts"

/** `node bench/backfill.ts [rounds] [matches]` compares a backfill with the first sync of the same matches. */

const [, , rounds = "3", matches = "100000"] = process.argv
const logsPerBlock = 5
const size = { blocks: Math.ceil(Number(matches) / logsPerBlock), logsPerBlock }

const median = (values: ReadonlyArray<number>) => values.toSorted((a, b) => a - b)[values.length >> 1]!

const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
const chain = await serveChain(size)

const measure = async (as: BackfillTask["as"], round: number) => {
  const task: BackfillTask = { ...size, url: chain.url, database: join(folder, `${as}-${round}.db`), as }
  const result = await runContender<Measured>("backfill", task)
  console.log(`${as}: ${result.ms.toFixed(0)} ms, ${result.cpuMs.toFixed(0)} ms of CPU`)
  return result
}

try {
  const ratios: Array<{ readonly time: number; readonly cpu: number }> = []
  for (let round = 0; round < Number(rounds); round++) {
    const sync = await measure("sync", round)
    const backfill = await measure("backfill", round)
    ratios.push({ time: backfill.ms / sync.ms, cpu: backfill.cpuMs / sync.cpuMs })
  }
  const time = median(ratios.map((ratio) => ratio.time)).toFixed(2)
  const cpu = median(ratios.map((ratio) => ratio.cpu)).toFixed(2)
  console.log(`a backfill takes a median of ${time} times the time and ${cpu} times the CPU (target: 2)`)
} finally {
  chain.stop()
  await rm(folder, { recursive: true, force: true })
}
