import { existsSync } from "node:fs"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import type { Measured } from "./contender.ts"
import type { ActionsTask } from "./contenders/actions.ts"
import type { PipelineTask } from "./contenders/pipeline.ts"
import { type Launch, runContender, serveChain } from "./processes.ts"
import { median, row } from "./report.ts"
import { startWorkloads } from "./start.ts"
import { runWebhook } from "./webhook.ts"
import { LONG, onPostgres, placeOf, POSTED, RANGE, runLive, SERVER_MEMORY, SHORT, WARM_UP } from "./workloads.ts"

/**
 * Runs workloads of this checkout and of another by turns, because the machine's speed drifts by more than most changes gain.
 *
 * `node bench/compare.ts ../release 5 delivery` runs five pairs. The other checkout needs its own `npm ci`.
 */

const contenderIn = (checkout: string, name: string): Launch => ({
  ...SERVER_MEMORY,
  file: resolve(checkout, `bench/contenders/${name}.ts`),
})

const speedOf = ({ logs, ms }: Measured): number => (logs * 1000) / ms

const catchUp = async (checkout: string, database: string): Promise<number> => {
  const task: PipelineTask = { ...placeOf(long), range: RANGE, database, matching: "rarely", warmUp: placeOf(warmUp) }
  return speedOf(await runContender("pipeline", task, contenderIn(checkout, "pipeline")))
}

const delivery = async (checkout: string, database: string): Promise<number> => {
  const task: PipelineTask = { ...placeOf(short), range: RANGE, database, matching: "all", warmUp: placeOf(warmUp) }
  return speedOf(await runContender("pipeline", task, contenderIn(checkout, "pipeline")))
}

const deliveryOnPostgres = (checkout: string): Promise<number> =>
  onPostgres(async (server) => delivery(checkout, await server.database("bench")))

const webhook = async (checkout: string, database: string): Promise<number> => {
  const task = { ...placeOf(posted), range: RANGE, database, warmUp: placeOf(posted) }
  return speedOf((await runWebhook(task, {}, contenderIn(checkout, "pipeline"))).measured)
}

const latency = async (checkout: string, database: string): Promise<number> => {
  const { delivered, notified } = await runLive(database, true, contenderIn(checkout, "live"))
  return median(delivered.map((ms, i) => ms - notified[i]!))
}

const actions = async (checkout: string, database: string, work: ActionsTask["work"] = "em"): Promise<number> => {
  const launch = { file: resolve(checkout, "bench/contenders/actions.ts") }
  const task: ActionsTask = { database, deliveries: 4_000, work }
  await runContender("actions", { ...task, work: "fill" } satisfies ActionsTask, launch)
  return speedOf(await runContender("actions", task, launch))
}

const actionsOnPostgres = (work: ActionsTask["work"]) => (checkout: string) =>
  onPostgres(async (server) => actions(checkout, await server.database("bench"), work))

const WORKLOADS = [
  { name: "catch-up", unit: "logs/s", run: catchUp },
  { name: "delivery", unit: "logs/s", run: delivery },
  { name: "delivery-postgres", unit: "logs/s", run: deliveryOnPostgres },
  { name: "webhook", unit: "logs/s", run: webhook },
  { name: "actions", unit: "deliveries/s", run: actions },
  { name: "actions-em", unit: "deliveries/s", run: actionsOnPostgres("em") },
  { name: "actions-pg", unit: "deliveries/s", run: actionsOnPostgres("fromPg") },
  { name: "latency", unit: "ms after the node's notification", run: latency },
  ...Object.entries(startWorkloads).map(([name, run]) => ({ name, unit: "ms of CPU time", run })),
]

const [other, pairs = "5", ...names] = process.argv.slice(2)
const chosen = WORKLOADS.filter(({ name }) => names.length === 0 || names.includes(name))
if (other === undefined || !/^[1-9]\d*$/.test(pairs) || chosen.length < names.length) {
  console.error("usage: node bench/compare.ts CHECKOUT [PAIRS [WORKLOAD...]]")
  console.error(`workloads: ${WORKLOADS.map(({ name }) => name).join(" ")}`)
  process.exit(1)
}
if (!existsSync(join(other, "node_modules"))) {
  console.error(`${other} has no node_modules; check out blockwatcher there, and run npm ci`)
  process.exit(1)
}

const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
const chains = await Promise.all([serveChain(LONG), serveChain(SHORT), serveChain(POSTED), serveChain(WARM_UP)])
const [long, short, posted, warmUp] = chains
try {
  console.log(row(`medians of ${pairs} pairs`, "here", "there", "ratio", "least", "most"))
  for (const { name, unit, run } of chosen) {
    const here = { checkout: join(import.meta.dirname, ".."), figures: [] as Array<number> }
    const there = { checkout: other, figures: [] as Array<number> }
    for (let pair = 0; pair < Number(pairs); pair++) {
      for (const [turn, { checkout, figures }] of (pair % 2 === 0 ? [here, there] : [there, here]).entries()) {
        figures.push(await run(checkout, join(folder, `${name}-${pair}-${turn}.db`)))
      }
    }
    const ratios = here.figures.map((figure, pair) => figure / there.figures[pair]!)
    const medians = [here, there].map(({ figures }) => median(figures).toFixed(1))
    const spread = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((ratio) => ratio.toFixed(2))
    console.log(row(`${name}: ${unit}`, ...medians, ...spread))
  }
} finally {
  for (const chain of chains) chain.stop()
  await rm(folder, { recursive: true, force: true })
}
