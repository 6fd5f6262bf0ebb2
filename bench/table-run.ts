/* Measures a contender of tables.ts from outside, so that all are measured alike, whatever they report themselves. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { Client } from "pg"
import type { Reported } from "./contender.ts"
import { cpuMsOfFamily, type MeasuredWithServer } from "./postgres-cpu.ts"
import type { ServedChain } from "./processes.ts"
import { memoryOf } from "./readers/measure.ts"
import { type Command, type Contents, contentsOf, hasLastRow } from "./table-job.ts"

/** The times run from the first request for the logs of block 1 to the commit of the last row. */
export interface TableRun extends Reported<MeasuredWithServer> {
  /** The time before that, since the process was started. */
  readonly startUpMs: number
  readonly contents: Contents
}

const POLL_MS = 20

/** A contender is stuck if it takes longer than a minute plus a millisecond for each log. */
const patienceMs = (logs: number): number => 60_000 + logs

/** Runs a command until its table is full. Fails unless that has as many rows as the chain has logs. */
export const measureTable = async (
  { args, cwd, env }: Command,
  chain: ServedChain,
  databaseUrl: string,
  serverPid: number,
): Promise<TableRun> => {
  const logs = chain.blocks * chain.logsPerBlock
  const client = new Client({ connectionString: databaseUrl })
  await client.connect()
  await chain.reset()

  const spawnedAt = performance.now()
  // A contender follows the chain for ever, so the kernel ends it if this process is killed.
  const child = spawn("setpriv", ["--pdeathsig", "KILL", process.execPath, ...args], {
    cwd,
    env: { ...process.env, ...env },
    stdio: ["ignore", "pipe", "inherit"],
    timeout: patienceMs(logs),
    killSignal: "SIGKILL",
  })
  const output = text(child.stdout)
  const ended = new AbortController()
  const { signal } = ended
  const exited = once(child, "exit").finally(() => ended.abort())
  const failure = async () =>
    new Error(`the contender ended with ${child.signalCode ?? child.exitCode}\n${await output}`)
  const read = () => ({ ms: performance.now(), cpuMs: cpuMsOfFamily(child.pid!), serverMs: cpuMsOfFamily(serverPid) })

  try {
    await chain.historyAsked(signal)
    const first = read()
    while (!(await hasLastRow(client, chain))) await setTimeout(POLL_MS, undefined, { signal })
    const last = read()
    const peakRss = memoryOf(child.pid!, "VmHWM") * 1024
    const contents = await contentsOf(client)
    if (contents.rows !== logs) throw new Error(`the table has ${contents.rows} rows instead of ${logs}`)
    child.kill("SIGTERM")
    await exited
    if (child.exitCode !== 0 && child.signalCode !== "SIGTERM") throw await failure()
    return {
      logs,
      ms: last.ms - first.ms,
      cpuMs: last.cpuMs - first.cpuMs,
      serverCpuMs: last.serverMs - first.serverMs,
      startUpMs: first.ms - spawnedAt,
      peakRss,
      contents,
    }
  } catch (error) {
    throw signal.aborted ? await failure() : error
  } finally {
    child.kill("SIGKILL")
    await client.end()
  }
}
