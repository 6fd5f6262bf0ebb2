/*
 * Writes every log of a long history as one narrow row to PostgreSQL, with the position: from `Feed.batches` through the Effect
 * API and the promise API, and with the latest Envio. Envio listens on every address, so with it the whole benchmark runs again
 * in a network namespace with loopback alone.
 *
 * `node bench/tables.ts [--logs N] [--rounds N] [--envio FOLDER] [--profile FOLDER] [--fsync] [CONTENDER...] [WORKLOAD...]`.
 * `--logs` must be a multiple of 10. `--envio` keeps Envio's install in a folder, and uses the release that is already there.
 * `--profile` writes a CPU profile of each run of our contenders, which slows them.
 */
import { mkdtempDisposableSync, readFileSync } from "node:fs"
import { loadavg, tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import { Postgres } from "../test/support/postgres.ts"
import type { TablesTask } from "./contenders/tables.ts"
import { envioCommand, envioVersion, installEnvio } from "./envio.ts"
import { isOnLoopback, obstacleToLoopback, rerunOnLoopback } from "./loopback.ts"
import { COMPILE_CACHE, type ServedChain, serveChain } from "./processes.ts"
import { median, row } from "./report.ts"
import type { Command, TableTask, Workload } from "./table-job.ts"
import { measureTable, type TableRun } from "./table-run.ts"

const CONTENDERS = ["effect", "promises", "envio", "envio-lowercase"] as const
const WORKLOADS: ReadonlyArray<Workload> = ["transfers", "swaps"]
const LOGS_PER_BLOCK = 10

type Contender = (typeof CONTENDERS)[number]
type Round = ReadonlyMap<Contender, TableRun>

const { values, positionals } = parseArgs({
  options: {
    logs: { type: "string", default: "200000" },
    rounds: { type: "string", default: "3" },
    envio: { type: "string" },
    profile: { type: "string" },
    fsync: { type: "boolean" },
  },
  allowPositionals: true,
})

/** Those that the arguments name, or else all. */
const chosenOf = <Name extends string>(all: ReadonlyArray<Name>): ReadonlyArray<Name> => {
  const named = all.filter((name) => positionals.includes(name))
  return named.length > 0 ? named : all
}

const contenders = chosenOf(CONTENDERS)
const hasEnvio = contenders.some((contender) => contender.startsWith("envio"))
const logs = Number(values.logs)

const temporaryFolder = () => mkdtempDisposableSync(join(tmpdir(), "blockwatcher-bench-"))

const ourCommand = (task: TablesTask): Command => {
  const profile =
    values.profile === undefined
      ? []
      : ["--cpu-prof", `--cpu-prof-dir=${resolve(values.profile, `${task.workload}-${task.api}`)}`]
  return {
    args: [...profile, join(import.meta.dirname, "contenders/tables.ts"), JSON.stringify(task)],
    env: COMPILE_CACHE,
  }
}

const runOnce = async (server: Postgres, chain: ServedChain, workload: Workload, contender: Contender) => {
  using folder = temporaryFolder()
  const task: TableTask = { workload, chainUrl: chain.url, databaseUrl: await server.database("bench") }
  const command =
    contender === "effect" || contender === "promises"
      ? ourCommand({ ...task, api: contender })
      : envioCommand(values.envio!, folder.path, {
          ...task,
          addresses: contender === "envio" ? "checksum" : "lowercase",
        })
  const serverPid = Number.parseInt(readFileSync(join(server.folder, "data/postmaster.pid"), "utf8"))
  const run = await measureTable(command, chain, task.databaseUrl, serverPid)
  // Its vacuum would count for the next run. This also makes a checkpoint.
  await server.execute("postgres", "drop database bench with (force)")
  return run
}

const speedOf = (run: TableRun): number => (run.logs * 1000) / run.ms

const COLUMNS: Readonly<Record<string, readonly [figure: (run: TableRun) => number, digits: number]>> = {
  "logs/s": [speedOf, 0],
  "own µs": [(run) => (run.cpuMs * 1000) / run.logs, 1],
  "server µs": [(run) => (run.serverCpuMs * 1000) / run.logs, 1],
  "RSS MiB": [(run) => run.peakRss / 2 ** 20, 0],
  "start-up s": [(run) => run.startUpMs / 1000, 1],
}

const figuresOf = (runs: ReadonlyArray<TableRun>): ReadonlyArray<string> =>
  Object.values(COLUMNS).map(([figure, digits]) => median(runs.map(figure)).toFixed(digits))

/** Takes the median of the rounds' own ratios, because the runs of one round see a similar load. */
const summaryOf = (rounds: ReadonlyArray<Round>, contender: Contender): string => {
  const runs = rounds.map((round) => round.get(contender)!)
  const ratio = contenders.includes("envio")
    ? median(rounds.map((round, i) => speedOf(runs[i]!) / speedOf(round.get("envio")!))).toFixed(2)
    : ""
  return row(`  median: ${contender}`, ...figuresOf(runs), ratio)
}

/** Fails unless every run wrote the rows of the first, but for the case of the addresses in `envio-lowercase`. */
const checkSameRows = (rounds: ReadonlyArray<Round>): void => {
  const first = rounds[0]!.get(contenders[0]!)!.contents
  for (const [contender, { contents }] of rounds.flatMap((round) => [...round])) {
    const expected = contender === "envio-lowercase" ? first.lowercaseChecksum : first.checksum
    if (contents.checksum !== expected)
      throw new Error(
        `the rows of ${contender} have the checksum ${contents.checksum}, and those of ${contenders[0]} ${expected}`,
      )
  }
}

const runWorkload = async (server: Postgres, workload: Workload): Promise<void> => {
  const chain = await serveChain({ blocks: logs / LOGS_PER_BLOCK, logsPerBlock: LOGS_PER_BLOCK, traffic: workload })
  try {
    console.log(
      row(`${logs} ${workload}, at a load of ${loadavg()[0]!.toFixed(1)}`, ...Object.keys(COLUMNS), "to Envio"),
    )
    const rounds: Array<Round> = []
    for (let nth = 1; nth <= Number(values.rounds); nth++) {
      const round = new Map<Contender, TableRun>()
      for (const contender of nth % 2 === 1 ? contenders : contenders.toReversed()) {
        const run = await runOnce(server, chain, workload, contender)
        round.set(contender, run)
        console.log(row(`  round ${nth}: ${contender}`, ...figuresOf([run])))
      }
      rounds.push(round)
      checkSameRows(rounds)
    }
    for (const contender of contenders) console.log(summaryOf(rounds, contender))
    const { checksum, lowercaseChecksum } = rounds[0]!.get(contenders[0]!)!.contents
    console.log(`  every run wrote ${logs} rows with the checksum ${checksum}, or ${lowercaseChecksum} in lowercase`)
  } finally {
    chain.stop()
  }
}

const runAll = async (): Promise<void> => {
  if (hasEnvio) console.log(`This is Envio ${envioVersion(values.envio!)}, on loopback alone.`)
  console.log("Rates and CPU time leave out the start-up, which ends with the first request for the history's logs.")
  const server = await Postgres.start()
  try {
    if (values.fsync) {
      await server.stop()
      await server.resume({ durable: true })
    }
    for (const workload of chosenOf(WORKLOADS)) await runWorkload(server, workload)
  } finally {
    await server.close()
  }
}

/** Installs Envio while there is a network, and then leaves that. Returns the exit code. */
const runAllOnLoopback = async (): Promise<number> => {
  const obstacle = obstacleToLoopback()
  if (obstacle !== undefined) {
    console.error("Envio listens on every address, so it starts only in a network namespace with loopback alone.")
    console.error(`There is none: ${obstacle}`)
    console.error(
      'That needs Linux with "unshare" and "ip", and root or user namespaces. To leave Envio out, name the contenders "effect" and "promises".',
    )
    return 1
  }
  using temporary = temporaryFolder()
  const folder = resolve(values.envio ?? temporary.path)
  installEnvio(folder)
  return await rerunOnLoopback(["--envio", folder])
}

const names = new Set<string>([...CONTENDERS, ...WORKLOADS])
if (
  !positionals.every((name) => names.has(name)) ||
  !/^[1-9]\d*0$/.test(values.logs) ||
  !/^[1-9]\d*$/.test(values.rounds)
) {
  console.error(
    "usage: node bench/tables.ts [--logs N] [--rounds N] [--envio FOLDER] [--profile FOLDER] [--fsync] [CONTENDER...] [WORKLOAD...]",
  )
  console.error(`contenders: ${CONTENDERS.join(" ")}\nworkloads: ${WORKLOADS.join(" ")}`)
  process.exit(1)
}

if (hasEnvio && !isOnLoopback()) process.exitCode = await runAllOnLoopback()
else await runAll()
