/*
 * The CPU time of operations that must not grow with everything that is stored, in a real `serve`.
 * Usage: node bench/growth.ts [--in CHECKOUT] [seeds] [unacknowledged] [yaml] [list] [backup]. It reads /proc.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import { Effect, References, type Scope } from "effect"
import { stringify } from "yaml"
import { open } from "../core/storage/sqlite/open.ts"
import { graphql, graphqlData } from "../test/support/graphql.ts"
import { launchProgram, temporaryFolder, writeFiles } from "../test/support/process.ts"
import { serveChain } from "./processes.ts"
import { fillSqlite } from "./queries-database.ts"
import { idleAddress, idleMonitors, network } from "./runtime.ts"

const { values, positionals } = parseArgs({ options: { in: { type: "string" } }, allowPositionals: true })
const BIN = resolve(values.in ?? join(import.meta.dirname, ".."), "bin/blockwatcher.js")

const PUT = "mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }"
const SINK = { id: "out", module: "log", config: {} }

/** The CPU time of all threads of a process, or of its children that have ended. Linux counts in steps of 10 ms. */
const cpuMsOf = (pid: number, whose: "own" | "children" = "own"): number => {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ").map(Number)
  return 10 * (whose === "own" ? stat[11]! + stat[12]! : stat[13]! + stat[14]!)
}

/** The median CPU time of three rounds of some work, in ms. */
const medianCpuMs = Effect.fnUntraced(function* (pid: number, work: Effect.Effect<unknown>) {
  const rounds: Array<number> = []
  while (rounds.length < 3) {
    const before = cpuMsOf(pid)
    yield* work
    rounds.push(cpuMsOf(pid) - before)
  }
  return rounds.toSorted((a, b) => a - b)[1]!
})

const launch = (args: ReadonlyArray<string>, cwd: string, env: Record<string, string>) =>
  launchProgram([process.execPath, BIN, ...args], { cwd, env })

const serve = Effect.fnUntraced(function* (env: Record<string, string>) {
  const server = yield* launch(["serve"], yield* temporaryFolder, { BLOCKWATCHER_PORT: "0", ...env })
  const urlOf = () => /open (http\S+)/.exec(server.output.stdout)?.[1]
  yield* server.waitUntil("the server is up", () => urlOf() !== undefined)
  return { ...server, url: urlOf()! }
})

const fileOf = ({ id }: { readonly id: string }) => `monitors/${id}.yaml`

/** An idle server with a file for each monitor, the edit of one file, and one `putMonitor`. */
const seeds = Effect.fnUntraced(function* (count: number) {
  const chain = yield* Effect.acquireRelease(
    Effect.promise(() => serveChain({ blocks: 10, logsPerBlock: 1 })),
    ({ stop }) => Effect.sync(stop),
  )
  const folder = yield* temporaryFolder
  const [edited, put, ...others] = idleMonitors("net", "out", count + 1, 1)
  yield* writeFiles(folder, {
    "networks/net.json": network("net", chain.url, 500),
    "sinks/out.json": SINK,
    ...Object.fromEntries([edited!, ...others].map((monitor) => [fileOf(monitor), stringify(monitor)])),
  })
  const server = yield* serve({ BLOCKWATCHER_SEEDS_DIR: folder })
  let addresses = 2 * count
  const changed = (monitor: typeof edited) => ({
    ...monitor!,
    selector: { ...monitor!.selector, address: [idleAddress(++addresses)] },
  })
  const applied = () => server.output.stdout.split("after a change").length
  const edit = Effect.suspend(() => {
    const before = applied()
    writeFileSync(join(folder, fileOf(edited!)), stringify(changed(edited)))
    return server.waitUntil("the edit is applied", () => applied() > before)
  })
  const putOne = Effect.promise(() => graphqlData(server.url, PUT, { input: changed(put) }))
  /** The pauses are longer than a poll of the node, so that the source takes up each change by itself. */
  const putFour = Effect.repeat(Effect.andThen(putOne, Effect.sleep("2500 millis")), { times: 3 })

  yield* Effect.sleep("20 seconds")
  const idle = (yield* medianCpuMs(server.pid, Effect.sleep("10 seconds"))) / 10_000
  console.log(`${count} seed files: ${(100 * idle).toFixed(1)} % of a core while idle`)
  console.log(`${count} seed files: ${yield* medianCpuMs(server.pid, edit)} ms for the edit of one`)
  yield* putOne
  const ofPuts = (yield* medianCpuMs(server.pid, putFour)) - idle * 10_000
  console.log(`${count} monitors: ${Math.round(ofPuts / 4)} ms for one putMonitor`)
}, Effect.scoped)

/** A database in which every match is critical, and none is acknowledged. No network of it can reach its node. */
const criticalMatches = Effect.fnUntraced(function* (matches: number) {
  const [filled] = yield* fillSqlite([{ monitors: 100, matches }])
  yield* Effect.scoped(
    Effect.map(open(filled!.address), ({ native }) =>
      native.exec(`delete from deliveries;
        update matches set acknowledgement = null where acknowledgement is not null;
        update monitors set definition = json_set(definition, '$.severity', 'critical')`),
    ),
  )
  return { BLOCKWATCHER_DATABASE_URL: `sqlite:${filled!.address}`, BLOCKWATCHER_FEED_RETENTION: String(matches) }
})

const unacknowledged = Effect.fnUntraced(function* (matches: number) {
  const server = yield* serve(yield* criticalMatches(matches))
  const ask = (query: string) => Effect.promise(() => graphqlData(server.url, query))
  yield* ask("{ matches(last: 1) { edges { cursor } } }")
  yield* Effect.sleep("5 seconds")
  const before = cpuMsOf(server.pid)
  const answer = yield* ask("{ unacknowledged { groups { count } } }")
  const used = cpuMsOf(server.pid) - before
  console.log(`${matches} critical matches: ${used} ms for ${answer.unacknowledged.groups.length} groups, at first`)
}, Effect.scoped)

const yaml = Effect.gen(function* () {
  const server = yield* serve({})
  const text = `id: m\n${Array.from({ length: 70_000 }, (_, i) => `key${i}: 1\n`).join("")}`
  const queries = {
    parseMonitorYaml: "query ($text: String!) { parseMonitorYaml(text: $text) { problems { message } } }",
    applySeeds: `mutation ($text: String!) {
      applySeeds(files: [{ kind: MONITOR, path: "monitors/m.yaml", text: $text }]) { unchanged } }`,
  }
  for (const [name, query] of Object.entries(queries)) {
    const upload = Effect.promise(() => graphql(server.url, query, { text }))
    const answer = JSON.stringify(yield* upload).slice(0, 200)
    console.log(`70000 keys of YAML: ${yield* medianCpuMs(server.pid, upload)} ms in ${name}, for ${answer}`)
  }
})

/** Runs a command to its end, and prints what it took. */
const timeCommand = Effect.fnUntraced(function* (name: string, ...command: Parameters<typeof launch>) {
  const [cpuBefore, start] = [cpuMsOf(process.pid, "children"), performance.now()]
  const { ended, output } = yield* launch(...command)
  const code = yield* ended
  const took = `${cpuMsOf(process.pid, "children") - cpuBefore} ms of CPU in ${Math.round(performance.now() - start)} ms`
  console.log(`${name}: ended with ${code} after ${took}: ${(output.stdout + output.stderr).trim().slice(0, 300)}`)
})

const list = Effect.fnUntraced(function* (count: number) {
  const folder = yield* temporaryFolder
  yield* writeFiles(folder, { "lists/l.txt": Array.from({ length: count }, (_, i) => idleAddress(i)).join("\n") })
  const env = { BLOCKWATCHER_SEEDS_DIR: folder, NODE_OPTIONS: "--max-old-space-size=512" }
  yield* timeCommand(`check of ${count} addresses`, ["check"], folder, env)
}, Effect.scoped)

const backup = Effect.gen(function* () {
  const env = yield* criticalMatches(100_000)
  const cwd = yield* temporaryFolder
  // Linux shares the CPU between sessions first, so the load runs in the backup's own.
  const busy = `"$0" -e "for (;;);" & `.repeat(2 * availableParallelism())
  const start = performance.now()
  const script = `${busy} "$0" "$1" backup backup.db; echo "ended with $?"; wait`
  const { output, waitUntil } = yield* launchProgram(["sh", "-c", script, process.execPath, BIN], { cwd, env })
  yield* waitUntil("the backup has ended", () => output.stdout.includes("ended with"))
  console.log(`backup with every core busy: ${Math.round(performance.now() - start)} ms by the clock: ${output.stdout}`)
})

const WORKLOADS: Record<string, Effect.Effect<unknown, unknown, Scope.Scope>> = {
  seeds: Effect.forEach([1_000, 10_000], (count) => seeds(count)),
  unacknowledged: Effect.forEach([100_000, 1_000_000], (count) => unacknowledged(count)),
  yaml,
  list: Effect.forEach([1_000_000, 6_000_000], (count) => list(count)),
  backup,
}

for (const name of positionals.length > 0 ? positionals : Object.keys(WORKLOADS))
  await Effect.runPromise(
    WORKLOADS[name]!.pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "Error")),
  )
