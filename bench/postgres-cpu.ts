import { readdirSync, readFileSync } from "node:fs"
import { type Measured, startClock } from "./contender.ts"

/** What one run cost a contender and its PostgreSQL. */
export interface MeasuredWithServer extends Measured {
  /** CPU time of all the server's processes over the same period, in ms. */
  readonly serverCpuMs: number
}

/** Linux counts CPU time in hundredths of a second. */
const TICK_MS = 10

/** The fields of a process's `stat` after its name, or none if it has ended. */
const statOf = (pid: string): ReadonlyArray<number> => {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)!.split(" ").map(Number)
  } catch {
    return []
  }
}

/** The CPU time of a process and its children, both running and ended, in ms. */
export const cpuMsOfFamily = (parent: number): number =>
  readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      const stat = statOf(pid)
      return Number(pid) === parent || stat[1] === parent ? stat.slice(11, 15) : []
    })
    .reduce((sum, ticks) => sum + ticks * TICK_MS, 0)

/** Starts a clock that also counts the CPU time of the PostgreSQL whose main process is `serverPid`. */
export const startClockWithServer = (serverPid: number): ((events: number) => MeasuredWithServer) => {
  const before = cpuMsOfFamily(serverPid)
  const read = startClock()
  return (events) => ({ ...read(events), serverCpuMs: cpuMsOfFamily(serverPid) - before })
}
