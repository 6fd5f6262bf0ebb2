import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { EventsResult, EventsTask } from "./contenders/events.ts"
import { runContender } from "./processes.ts"

/** `node bench/events.ts [events]` reads the backlog of a source made with `EventsPlugin`, of which few events match. */

const events = Number(process.argv[2] ?? 1_000_000)
const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
try {
  for (const corrections of [null, 300]) {
    const task: EventsTask = { events, corrections, database: join(folder, `${corrections}.db`) }
    const { ms, cpuMs, heapBytes, idleCalls } = await runContender<EventsResult>("events", task, {
      execArgv: [...process.execArgv, "--expose-gc"],
    })
    const perSecond = (spent: number) => Math.round((1000 * events) / spent)
    console.log(`${corrections === null ? "without corrections" : `with corrections: ${corrections}`}
  ${perSecond(ms)} events/s, and ${perSecond(cpuMs)} per second of CPU time (target: 20000)
  heap after each quarter: ${heapBytes.map((bytes) => (bytes / 1e6).toFixed(0)).join(", ")} MB (target: no growth)
  calls of an idle poll: ${idleCalls}`)
  }
} finally {
  await rm(folder, { recursive: true, force: true })
}
