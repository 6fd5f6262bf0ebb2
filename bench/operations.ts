import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { launchNode } from "../test/support/process.ts"
import { cpuOf, memoryOf } from "./readers/measure.ts"
import { row } from "./report.ts"

/** Measures the largest GraphQL operations that are admitted, each on a new server with 10,000 monitors. */

const PROGRAM = join(import.meta.dirname, "../test/server/many-monitors.ts")

const aliased = (count: number, field: string) => Array.from({ length: count }, (_, i) => `a${i}: ${field}`).join(" ")

/** The fields of each monitor. */
const OPERATIONS = [
  { name: "ordinary fields", fields: "id selector error network { id } sinks { id }" },
  { name: "the most objects", fields: aliased(13, "sinks { id }") },
  { name: "the most text", fields: aliased(8, "selector") },
  { name: "the same as server-sent events", fields: aliased(8, "selector"), accept: "text/event-stream" },
  { name: "three nested lists", fields: "network { monitors { network { monitors { id } } } }" },
]

console.log(row("operation", "result, MB", "memory, MB", "CPU, s"))
for (const { name, fields, accept = "application/json" } of OPERATIONS) {
  await Effect.gen(function* () {
    const child = yield* launchNode(["--max-old-space-size=200", PROGRAM], { cwd: import.meta.dirname, env: {} })
    yield* child.waitUntil("it listens", () => child.output.stdout.endsWith("graphql\n"))
    const url = child.output.stdout.trim().split(" ").at(-1)!
    // Resets the peak, which the start has raised.
    writeFileSync(`/proc/${child.pid}/clear_refs`, "5")
    const before = { kib: memoryOf(child.pid), cpu: cpuOf(child.pid) }
    const headers = { "content-type": "application/json", accept }
    const body = JSON.stringify({ query: `{ monitors { ${fields} } }` })
    const result = yield* Effect.promise(async () => (await fetch(url, { method: "POST", headers, body })).text())
    const size = /"code":"(\w+)"/.exec(result)?.[1] ?? (Buffer.byteLength(result) / 1e6).toFixed(1)
    const rise = ((memoryOf(child.pid, "VmHWM") - before.kib) * 1024) / 1e6
    console.log(row(name, size, rise.toFixed(), (cpuOf(child.pid) - before.cpu).toFixed(1)))
  }).pipe(Effect.scoped, Effect.runPromise)
}
