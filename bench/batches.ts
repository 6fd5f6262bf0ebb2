/*
 * Measures two jobs with and without `batch`, by the CPU time of Node and PostgreSQL together: a backlog of events that each
 * insert one row, also in pg-boss, and payments on their whole way from a chain's logs to committed balances.
 *
 * `node bench/batches.ts [--beside CHECKOUT] [--fsync] [--events N] [MEASUREMENT...]`. With `--beside`, another checkout also
 * runs the jobs. `--events` replaces each measurement's number of events, and must be a multiple of 10.
 */
import { readFileSync } from "node:fs"
import { loadavg } from "node:os"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import { nameIn, Postgres } from "../test/support/postgres.ts"
import { findProgram, howToInstall, npmPackage } from "../test/support/programs.ts"
import { type JobTask, TABLES } from "./batch-jobs.ts"
import type { Reported } from "./contender.ts"
import type { BatchesTask } from "./contenders/batches.ts"
import type { PgBossTask } from "./contenders/pg-boss.ts"
import type { MeasuredWithServer } from "./postgres-cpu.ts"
import { runContender, serveChain } from "./processes.ts"
import { atMost, row } from "./report.ts"

type Run = Reported<MeasuredWithServer>

interface Measurement extends Pick<JobTask, "events" | "batch"> {
  readonly run: (task: JobTask) => Promise<Run>
  /** Why it cannot run. */
  readonly obstacle?: string | false
}

const { values, positionals } = parseArgs({
  options: { beside: { type: "string" }, events: { type: "string" }, fsync: { type: "boolean" } },
  allowPositionals: true,
})

const HERE = join(import.meta.dirname, "..")
const LOGS_PER_BLOCK = 10

/** Only this bench needs pg-boss, so `test:setup` does not install it. */
const PG_BOSS = npmPackage("pg-boss", "12.45.0")
const pgBossFolder = findProgram("pg-boss", PG_BOSS)

/** Stores a backlog in one process, gives the planner its statistics, and handles the backlog in another process. */
const handleBacklog = async (contender: string, task: Omit<BatchesTask, "work"> | Omit<PgBossTask, "work">) => {
  await runContender(contender, { ...task, work: "fill" }, { execArgv: [] })
  await server.execute(nameIn(task.url), "vacuum analyze")
  return runContender<Run>(contender, { ...task, work: "rows" })
}

const rows = (checkout: string) => (task: JobTask) => handleBacklog("batches", { ...task, checkout })

const payments =
  (checkout: string, work: BatchesTask["work"] = "payments") =>
  async (task: JobTask): Promise<Run> => {
    const chain = await serveChain({ blocks: task.events / LOGS_PER_BLOCK, logsPerBlock: LOGS_PER_BLOCK })
    const own: BatchesTask = { ...task, checkout, work, chainUrl: chain.url }
    return runContender<Run>("batches", own).finally(chain.stop)
  }

const pgBoss = (batch: number): Measurement => ({
  events: 20_000,
  batch,
  run: (task) => handleBacklog("pg-boss", { ...task, folder: pgBossFolder! }),
  obstacle: pgBossFolder === undefined && howToInstall("pg-boss", PG_BOSS),
})

const beside = (job: (checkout: string) => Measurement["run"]): Measurement => ({
  events: 4_000,
  run: (task) => job(resolve(values.beside!))(task),
  obstacle: values.beside === undefined && "it needs --beside CHECKOUT",
})

const MEASUREMENTS: Readonly<Record<string, Measurement>> = {
  rows: { events: 20_000, batch: 1_000, run: rows(HERE) },
  "rows-backlog": { events: 200_000, batch: 1_000, run: rows(HERE) },
  "pg-boss-1000": pgBoss(1_000),
  "pg-boss-5000": pgBoss(5_000),
  "rows-single": { events: 4_000, run: rows(HERE) },
  "rows-beside": beside(rows),
  "rows-batch-beside": { ...beside(rows), events: 20_000, batch: 1_000 },
  payments: { events: 20_000, batch: 1_000, run: payments(HERE) },
  "payments-loop": { events: 20_000, batch: 1_000, run: payments(HERE, "payments in a loop") },
  "payments-single": { events: 4_000, run: payments(HERE) },
  "payments-beside": beside(payments),
  "payments-batch-beside": { ...beside(payments), events: 20_000, batch: 1_000 },
}

/** The CPU time of Node and PostgreSQL for each event, in µs. */
const cpuOf = ({ cpuMs, serverCpuMs, logs }: Run): number => ((cpuMs + serverCpuMs) * 1000) / logs

const FIGURES = { CPU: cpuOf, "peak RSS": ({ peakRss }: Run) => peakRss }

/** Each target is the highest acceptable ratio of two measurements. */
const TARGETS = [
  ["CPU", "rows", "pg-boss-1000", 1],
  ["CPU", "rows", "pg-boss-5000", 1],
  ["peak RSS", "rows-backlog", "rows", 1.5],
  ["CPU", "rows-single", "rows-beside", 1],
  ["CPU", "rows", "rows-batch-beside", 1],
  ["CPU", "payments", "payments-batch-beside", 1],
  ["CPU", "payments", "payments-beside", 0.15],
  ["CPU", "payments-single", "payments-beside", 1],
] as const

const lineOf = (name: string, run: Run): string => {
  const each = (ms: number) => (ms * 1000) / run.logs
  const figures = [
    (run.logs * 1000) / run.ms,
    each(run.cpuMs),
    each(run.serverCpuMs),
    cpuOf(run),
    run.peakRss / 2 ** 20,
  ]
  return row(name, ...figures.map((figure) => figure.toFixed(0)))
}

const names = positionals.length > 0 ? positionals : Object.keys(MEASUREMENTS)
if (!names.every((name) => name in MEASUREMENTS) || !/^[1-9]\d*0$/.test(values.events ?? "10")) {
  console.error("usage: node bench/batches.ts [--beside CHECKOUT] [--fsync] [--events N] [MEASUREMENT...]")
  console.error(`measurements: ${Object.keys(MEASUREMENTS).join(" ")}`)
  process.exit(1)
}

const server = await Postgres.start()
try {
  if (values.fsync) {
    await server.stop()
    await server.resume({ durable: true })
  }
  const serverPid = Number.parseInt(readFileSync(join(server.folder, "data/postmaster.pid"), "utf8"))
  const runs = new Map<string, Run>()
  console.log(
    row(`batches, at a load of ${loadavg()[0]!.toFixed(1)}`, "a second", "Node µs", "server µs", "both µs", "RSS MiB"),
  )
  for (const name of names) {
    const { events, batch, run, obstacle } = MEASUREMENTS[name]!
    if (obstacle) {
      console.log(`${name} is left out: ${obstacle}`)
      continue
    }
    const url = await server.database("bench")
    await server.execute("bench", TABLES)
    runs.set(name, await run({ url, serverPid, events: Number(values.events ?? events), batch }))
    console.log(lineOf(name, runs.get(name)!))
    // Its vacuum would count for the next measurement.
    await server.execute("postgres", "drop database bench with (force)")
  }
  for (const [figure, one, other, most] of TARGETS.filter(([, one, other]) => runs.has(one) && runs.has(other))) {
    const ratio = FIGURES[figure](runs.get(one)!) / FIGURES[figure](runs.get(other)!)
    console.log(`${figure} of ${one} to ${other}: ${ratio.toFixed(2)} (${atMost(ratio, most)})`)
  }
} finally {
  await server.close()
}
