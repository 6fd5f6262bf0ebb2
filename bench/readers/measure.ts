import { readFileSync } from "node:fs"
import { Console, Effect, Schema } from "effect"

export const Count = Schema.FiniteFromString.check(Schema.isInt(), Schema.isGreaterThan(0))

/** Prints the percentiles, and returns whether p99 is within the limit. */
export const report = (name: string, samples: ReadonlyArray<number>, limitMs: number) => {
  const sorted = samples.toSorted((a, b) => a - b)
  const [p50, p99, max] = [0.5, 0.99, 1].map((share) => Math.round(sorted[Math.ceil(share * sorted.length) - 1]!))
  return Effect.as(
    Console.log(`  ${sorted.length} ${name}: p50 ${p50} ms, p99 ${p99} ms, max ${max} ms`),
    p99! <= limitMs,
  )
}

/** The CPU time of a process's main thread, in seconds. */
export const cpuOf = (pid: number) => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1e9

/** The time for which the host of a virtual machine has withheld its cores, in seconds. */
export const stolenTime = () => Number(readFileSync("/proc/stat", "utf8").split(/ +/)[8]) / 100

/** The resident set of a process or its peak, in KiB. */
export const memoryOf = (pid: number, field: "VmRSS" | "VmHWM" = "VmRSS") =>
  Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1])
