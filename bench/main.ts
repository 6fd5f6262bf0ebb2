import { execFileSync } from "node:child_process"
import { mkdtemp, rm, stat } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect } from "effect"
import { startNats } from "../test/support/brokers/nats.ts"
import type { Postgres } from "../test/support/postgres.ts"
import type { Measured, Reported } from "./contender.ts"
import type { ProcessesTask, ProcessSpeeds } from "./contenders/action-processes.ts"
import { measureActions, measureDeposits } from "./actions.ts"
import type { Following, FollowingTask } from "./contenders/following.ts"
import type { InsertsTask } from "./contenders/inserts.ts"
import type { LettersTask, LetterTimes } from "./contenders/dead-letters.ts"
import type { PipelineTask } from "./contenders/pipeline.ts"
import type { SocketTask } from "./contenders/socket.ts"
import type { Stall, StalledTask } from "./contenders/stalled.ts"
import type { IdleMonitorsRun, IdleMonitorsTask } from "./contenders/idle-monitors.ts"
import type { StatementsTask, StatementTimes } from "./contenders/statements.ts"
import type { PostgresStatementsTask } from "./contenders/statements-postgres.ts"
import { compilePipeline, runContender, type ServedChain, serveChain } from "./processes.ts"
import { reportFollowing, reportLive } from "./report-live.ts"
import {
  type Round,
  report,
  reportActionProcesses,
  reportActions,
  reportDeposits,
  reportLetters,
  reportStatements,
} from "./report.ts"
import { runBareLoop, runWebhook } from "./webhook.ts"
import {
  LATE,
  LATE_RANGE,
  LONG,
  onPostgres,
  placeOf,
  POLL_MS,
  POSTED,
  RANGE,
  runLive,
  SERVER_MEMORY,
  SHORT,
  WARM_UP,
  WIDE_RANGE,
} from "./workloads.ts"

/**
 * `npm run bench` compares the pipeline with its baselines. Each contender runs once per round in its own process,
 * against nodes in other processes. The report shows the medians. See bench/README.md.
 *
 * `npm run bench -- 3 delivery inserts` runs three rounds of those two workloads.
 */

const ROUNDS = Number(process.argv[2] ?? 5)
const WORKLOADS = [
  "fetch",
  "parse",
  "catch-up",
  "catch-up-cold",
  "catch-up-default-heap",
  "delivery",
  "delivery-nats",
  "delivery-postgres",
  "inserts",
  "inserts-postgres",
  "webhook",
  "webhook-durable",
  "webhook-bare",
  "catch-up-requests",
  "slow-node-parse",
  "slow-node",
  "alone",
  "beside-stalled",
  "statements",
  "statements-postgres",
  "dead-letters",
  "queries",
  "action-queries",
  "search",
  "bitcoin",
  "latency",
  "few-monitors",
  "many-monitors",
  "varied-monitors",
  "block-requests",
  "actions",
  "deposits",
  "batches",
  "reorg",
  "following",
  "solana",
  "cost",
  "ledger",
]
const chosen = process.argv.length > 3 ? process.argv.slice(3) : WORKLOADS
if (!Number.isInteger(ROUNDS) || ROUNDS < 1 || chosen.some((name) => !WORKLOADS.includes(name))) {
  console.error(`usage: npm run bench -- [ROUNDS [WORKLOAD...]]\nworkloads: ${WORKLOADS.join(" ")}`)
  process.exit(1)
}
const isChosen = (...names: ReadonlyArray<string>) => names.some((name) => chosen.includes(name))

const folder = await mkdtemp(join(tmpdir(), "blockwatcher-bench-"))
// Node's type stripping holds memory that users of the package do not pay for.
const compiled = compilePipeline(join(folder, "dist"))
const [long, short, late, posted, warmUp] = await Promise.all(
  [LONG, SHORT, LATE, POSTED, WARM_UP].map(serveChain) as [
    Promise<ServedChain>,
    Promise<ServedChain>,
    Promise<ServedChain>,
    Promise<ServedChain>,
    Promise<ServedChain>,
  ],
)

const socket = (chain: ServedChain, range: number, parse: boolean) =>
  runContender<Reported<Measured>>("socket", { ...placeOf(chain), range, parse } satisfies SocketTask)

const pipeline = async (
  chain: ServedChain,
  database: string,
  matching: PipelineTask["matching"],
  warmUp?: ServedChain,
  range = RANGE,
  memory = SERVER_MEMORY,
) => {
  await chain.reset()
  const task: PipelineTask = {
    ...placeOf(chain),
    range,
    database,
    matching,
    ...(warmUp === undefined ? {} : { warmUp: placeOf(warmUp) }),
  }
  const measured = await runContender<Reported<Measured & { readonly delivered: number }>>("pipeline", task, {
    file: compiled,
    ...memory,
  })
  return { ...measured, stats: await chain.stats() }
}

const inserts = (contender: "inserts" | "inserts-postgres", from: string, database: string) =>
  runContender<Reported<Measured>>(contender, { from, database } satisfies InsertsTask)

const free = (database: string, stalled: ServedChain | null) =>
  runContender<Reported<Measured & { readonly stalled: Stall | null }>>("stalled", {
    ...placeOf(long),
    range: RANGE,
    database,
    beside: stalled?.url ?? null,
  } satisfies StalledTask)

const idleMonitors = (database: string, monitors: number, addresses: number, isVaried = false) =>
  runContender<Reported<IdleMonitorsRun>>(
    "idle-monitors",
    {
      ...placeOf(long),
      range: RANGE,
      database,
      monitors,
      addresses,
      isVaried,
    } satisfies IdleMonitorsTask,
    { execArgv: [...process.execArgv, "--expose-gc"] },
  )

const SIZES = [1_000, 1_000_000]

const statements = () =>
  runContender<{ readonly statements: ReadonlyArray<StatementTimes> }>("statements", {
    databases: SIZES.map((rows) => ({ path: join(folder, `${rows}.db`), rows })),
  } satisfies StatementsTask)

const statementsOnPostgres = () =>
  runContender<{ readonly statements: ReadonlyArray<StatementTimes> }>("statements-postgres", {
    sizes: SIZES,
  } satisfies PostgresStatementsTask)

const LETTERS = [1_000, 100_000]

const letters = () =>
  runContender<{ readonly times: ReadonlyArray<LetterTimes> }>("dead-letters", {
    databases: LETTERS.map((count) => ({ path: join(folder, `letters-${count}.db`), letters: count })),
  } satisfies LettersTask)

const DELIVERIES = 5_000

const actionProcesses = async () => {
  const results: Array<ProcessesTask & ProcessSpeeds> = []
  for (const task of [
    { deliveries: DELIVERIES, accounts: 1_000, oneAtATime: false },
    { deliveries: DELIVERIES, accounts: 20, oneAtATime: true },
    { deliveries: DELIVERIES / 2, accounts: 20, oneAtATime: false },
  ]) {
    results.push({ ...task, ...(await runContender<ProcessSpeeds>("action-processes", task)) })
  }
  return results
}

const live = (announced: boolean) => runLive(join(folder, `live-${announced}.db`), announced)

/** Runs `delivery`, and then its baseline. */
const allOnPostgres = async (server: Postgres): Promise<Round> => {
  const run = await pipeline(short, await server.database("bench"), "all", warmUp)
  const [stored] = await server.execute(
    "bench",
    "SELECT pg_total_relation_size('matches') + pg_total_relation_size('deliveries') AS bytes",
  )
  const round: Round = { "delivery-postgres": { ...run, bytes: Number(stored!["bytes"]) } }
  if (!isChosen("inserts-postgres")) return round
  // Otherwise the baseline would pay for writing out the pages of the run before it.
  await server.execute("bench", "VACUUM ANALYZE")
  await server.execute("bench", "CHECKPOINT")
  const copied = await inserts("inserts-postgres", server.url("bench"), await server.database("inserts"))
  return { ...round, "inserts-postgres": copied }
}

const allOnSqlite = async (database: string) => ({
  ...(await pipeline(short, database, "all", warmUp)),
  bytes: (await stat(database)).size,
})

/** Runs `delivery` with an ordered sink that publishes to a stream on disk. */
const allToNats = (database: string) =>
  Effect.gen(function* () {
    const { sink, count } = yield* startNats()
    const task: PipelineTask = {
      ...placeOf(short),
      range: RANGE,
      database,
      matching: "all",
      warmUp: placeOf(warmUp),
      // A run ends with its checkpoint, which waits only for the deliveries of this buffer.
      sink: { ...sink, buffer: "MEMORY" },
    }
    const run = yield* Effect.promise(() =>
      runContender<Reported<Measured>>("pipeline", task, { file: compiled, ...SERVER_MEMORY }),
    )
    const missing = run.logs + warmUp.blocks * warmUp.logsPerBlock - (yield* count)
    return missing === 0 ? run : yield* Effect.die(new Error(`the stream lacks ${missing} matches`))
  }).pipe(Effect.scoped, Effect.runPromise)

const webhook = (database: string, policies: Parameters<typeof runWebhook>[1] = {}) => {
  const task = { ...placeOf(posted), range: RANGE, database, warmUp: placeOf(posted) }
  return runWebhook(task, policies, { file: compiled, ...SERVER_MEMORY })
}

const runRound = async (number: number): Promise<Round> => {
  const database = (name: string) => join(folder, `${number}-${name}.db`)
  const round: Round = {}
  if (isChosen("fetch")) round.fetch = await socket(long, RANGE, false)
  if (isChosen("parse")) round.parse = await socket(long, RANGE, true)
  if (isChosen("catch-up")) round["catch-up"] = await pipeline(long, database("rare"), "rarely", warmUp)
  if (isChosen("catch-up-cold")) round["catch-up-cold"] = await pipeline(long, database("cold"), "rarely")
  if (isChosen("catch-up-default-heap"))
    round["catch-up-default-heap"] = await pipeline(long, database("embedded"), "rarely", warmUp, RANGE, {
      execArgv: [],
    })
  // `inserts` copies the rows of `delivery`.
  if (isChosen("delivery", "inserts", "delivery-nats")) round.delivery = await allOnSqlite(database("all"))
  if (isChosen("delivery-nats")) round["delivery-nats"] = await allToNats(database("nats"))
  if (isChosen("inserts")) round.inserts = await inserts("inserts", database("all"), database("inserts"))
  if (isChosen("delivery-postgres", "inserts-postgres")) Object.assign(round, await onPostgres(allOnPostgres))
  // `webhook-bare` repeats the requests of `webhook`.
  if (isChosen("webhook", "webhook-bare")) {
    const run = await webhook(database("webhook"))
    round.webhook = run.measured
    if (isChosen("webhook-bare")) round["webhook-bare"] = (await runBareLoop(run, join(folder, "posts.json"))).measured
  }
  if (isChosen("webhook-durable")) {
    round["webhook-durable"] = (await webhook(database("durable"), { buffer: "DURABLE" })).measured
  }
  if (isChosen("catch-up-requests")) {
    round.quiet = await pipeline(long, database("quiet"), "quiet")
    round.wide = await pipeline(long, database("wide"), "quiet", undefined, WIDE_RANGE)
  }
  if (isChosen("slow-node-parse")) round["slow-node-parse"] = await socket(late, LATE_RANGE, true)
  if (isChosen("slow-node")) round["slow-node"] = await pipeline(late, database("ahead"), "rarely", warmUp, LATE_RANGE)
  if (isChosen("alone")) round.alone = await free(database("alone"), null)
  if (isChosen("beside-stalled")) round["beside-stalled"] = await free(database("beside"), short)
  if (isChosen("few-monitors")) round["few-monitors"] = await idleMonitors(database("few"), 10, 60)
  if (isChosen("many-monitors")) round["many-monitors"] = await idleMonitors(database("many"), 10_000, 1)
  if (isChosen("varied-monitors")) round["varied-monitors"] = await idleMonitors(database("varied"), 10_000, 1, true)
  return round
}

try {
  const rounds: Array<Round> = []
  for (let round = 1; round <= ROUNDS; round++) {
    console.error(`round ${round} of ${ROUNDS}`)
    rounds.push(await runRound(round))
  }
  console.log(report(rounds, LONG.blocks))
  if (isChosen("statements")) {
    console.error(`statements at ${SIZES.join(" and ")} delivery rows`)
    console.log(
      reportStatements("statements: µs per statement, by delivery rows", (await statements()).statements, SIZES),
    )
  }
  if (isChosen("statements-postgres")) {
    const onPostgres = (await statementsOnPostgres()).statements
    console.log(
      reportStatements("statements-postgres: the same on PostgreSQL, many rows per statement", onPostgres, SIZES),
    )
  }
  if (isChosen("dead-letters")) {
    console.error(`dead letters: ${LETTERS.join(" and ")}`)
    console.log(reportLetters((await letters()).times, LETTERS))
  }
  for (const script of ["queries", "action-queries", "search", "cost", "ledger", "batches"].filter((name) =>
    isChosen(name),
  )) {
    execFileSync(process.execPath, [join(import.meta.dirname, `${script}.ts`)], { stdio: "inherit" })
  }
  for (const source of ["bitcoin", "solana"].filter((name) => isChosen(name))) {
    const { execArgv = [], env } = SERVER_MEMORY
    const args = [...execArgv, join(import.meta.dirname, `${source}.ts`)]
    execFileSync(process.execPath, args, { stdio: "inherit", env: { ...process.env, ...env } })
  }
  if (isChosen("deposits")) {
    console.error("deposits to an action")
    console.log(reportDeposits(await measureDeposits(folder, DELIVERIES)))
  }
  if (isChosen("actions")) {
    console.error("deliveries to actions")
    console.log(reportActions(await measureActions(folder, DELIVERIES)))
    console.log(reportActionProcesses(await actionProcesses()))
  }
  if (isChosen("latency", "block-requests")) {
    console.error("a chain that grows")
    console.log(reportLive(await live(true), await live(false), POLL_MS))
  }
  if (isChosen("reorg", "following")) {
    console.error("reorgs, and chains at a steady pace")
    console.log(reportFollowing(await runContender<Following>("following", { folder } satisfies FollowingTask)))
  }
} finally {
  for (const chain of [long, short, late, posted, warmUp]) chain.stop()
  await rm(folder, { recursive: true, force: true })
}
