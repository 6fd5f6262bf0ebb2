/* The chains and the settings of the workloads in main.ts and compare.ts. */
import { Postgres } from "../test/support/postgres.ts"
import type { LiveRun, LiveTask } from "./contenders/live.ts"
import { type Launch, runContender, type ServedChain, serveChain } from "./processes.ts"

export const RANGE = 500
/** The range size at which the request target is checked. */
export const WIDE_RANGE = 1000
export const LONG = { blocks: 40_000, logsPerBlock: 10 }
export const SHORT = { blocks: 4_000, logsPerBlock: 10 }
/** Served by a slow node, in ranges of a fixed size. */
export const LATE = { blocks: 20_000, logsPerBlock: 1, latencyMs: 50 }
export const LATE_RANGE = 100
/** Posted to a webhook twice, first as the warm-up. */
export const POSTED = { blocks: 1_000, logsPerBlock: 10 }
export const WARM_UP = { blocks: 3_000, logsPerBlock: 10 }

/** As in the `blockwatcher` command, the Dockerfile and the systemd unit. */
export const SERVER_MEMORY: Launch = {
  execArgv: ["--no-allocation-site-pretenuring", "--max-semi-space-size=32"],
  env: { MALLOC_ARENA_MAX: "2" },
}

export const placeOf = ({ url, blocks, logsPerBlock }: ServedChain) => ({ url, blocks, logsPerBlock })

/** Blocks for 40 s, slow enough to be read one by one. */
const GROWTH = { from: 100, everyMs: 650 }
const LIVE = { blocks: 160, logsPerBlock: 10, live: GROWTH }
export const POLL_MS = 1000

export const runLive = async (database: string, announced: boolean, launch?: Launch): Promise<LiveRun> => {
  const chain = await serveChain(LIVE)
  const task = { url: chain.url, database, growth: GROWTH, pollMs: POLL_MS, announced }
  try {
    return await runContender<LiveRun>("live", task satisfies LiveTask, launch)
  } finally {
    chain.stop()
  }
}

/** Runs `use` with a temporary server that syncs its commits. */
export const onPostgres = async <A>(use: (server: Postgres) => Promise<A>): Promise<A> => {
  const server = await Postgres.start()
  try {
    await server.stop()
    await server.resume({ durable: true })
    return await use(server)
  } finally {
    await server.close()
  }
}
