/*
 * What one putMonitor costs in a cluster of three, early and late in a series, while the network reads a block a second.
 * Usage: node bench/cluster/puts.ts [monitors]. It reads CPU times from /proc.
 */
import { readdirSync, readFileSync } from "node:fs"
import { Effect } from "effect"
import { addressOf, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { graphqlData } from "../../test/support/graphql.ts"
import { waitUntil } from "../../test/support/wait.ts"
import { makeBenchCluster } from "./bench-cluster.ts"

const MONITORS = Number(process.argv[2] ?? 5_000)

/** Puts per measurement. A measurement must span several blocks, because the source takes up the changes at each. */
const WINDOW = 300

/** The first measurement replaces monitors, and so stays at this number. */
const FEW = 50

const MS_PER_TICK = 10

const PUT = "mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }"

/** The fields of /proc/PID/stat after the name; none if the process has ended. */
const statOf = (pid: string): ReadonlyArray<number> => {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ").map(Number)
  } catch {
    return []
  }
}

/** The CPU time of processes and their children, living or ended. */
const cpuMs = (pids: ReadonlyArray<number>): number =>
  readdirSync("/proc")
    .filter((pid) => /^\d+$/.test(pid))
    .map((pid) => ({ pid: Number(pid), stat: statOf(pid) }))
    .filter(({ pid, stat }) => pids.includes(pid) || pids.includes(stat[1]!))
    .flatMap(({ stat }) => stat.slice(11, 15))
    .reduce((sum, ticks) => sum + ticks * MS_PER_TICK, 0)

const main = Effect.gen(function* () {
  const { streams, counts, chain, database, start, mine } = yield* makeBenchCluster(1)
  const servers = [yield* start("same"), yield* start("same"), yield* start("same")]
  const [backend] = yield* Effect.promise(() =>
    database.execute("postgres", "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"),
  )
  const postmaster = statOf(String(backend!["pid"]))[1]!
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.sync(mine), "1 second")))
  yield* waitUntil("the network runs", () => counts.delivered > 0)

  let puts = 0
  const put = (monitor: number) => {
    const selector = { kind: "event", address: [addressOf(1_000 + ++puts)], event: TRANSFER }
    const input = { id: `m-${monitor}`, network: streams[0]!.network, selector, sinks: ["hook"] }
    return Effect.promise(() => graphqlData(servers[puts % servers.length]!.url, PUT, { input }))
  }

  const used = () => [cpuMs(servers.map(({ pid }) => pid)), cpuMs([postmaster]), counts.statements, performance.now()]

  const measure = Effect.fnUntraced(function* (what: string, monitorOf: (i: number) => number) {
    const before = used()
    for (let i = 0; i < WINDOW; i++) yield* put(monitorOf(i))
    const [own = 0, postgres = 0, statements = 0, ms = 0] = used().map((total, i) => (total - before[i]!) / WINDOW)
    const cpu = `${own.toFixed(1)} ms of CPU in the servers, ${postgres.toFixed(1)} in PostgreSQL`
    console.log(`${what.padEnd(18)}${ms.toFixed(1)} ms, ${cpu}, ${Math.round(statements)} statements`)
    return { ms, cpu: own + postgres }
  })

  // Otherwise the compiler's work on cold code would make the early puts look costly.
  for (let i = 0; i < 2 * WINDOW; i++) yield* put(i % FEW)
  const early = yield* measure(`at ${FEW} monitors`, (i) => i % FEW)
  for (let i = FEW; i < MONITORS - WINDOW; i++) yield* put(i)
  const late = yield* measure(`up to ${MONITORS}`, (i) => MONITORS - WINDOW + i)
  console.log(
    `late / early      ${(late.ms / early.ms).toFixed(2)} in latency, ${(late.cpu / early.cpu).toFixed(2)} in CPU time`,
  )

  const { number } = chain.head
  yield* waitUntil("all is delivered", () => streams[0]!.block >= number)
  console.log(
    `matches           ${counts.delivered} in order, ${counts.repeated} repeated, ${counts.skipped} after a gap`,
  )
  if (counts.skipped > 0) process.exitCode = 1
})

await Effect.runPromise(Effect.scoped(main))
