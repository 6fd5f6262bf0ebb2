import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { networkAt } from "../support/network.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { type StartedServer, startServe, writeFiles } from "../support/process.ts"
import { respond } from "../support/receiver.ts"
import { waitFor } from "../support/wait.ts"
import { PATHS, type Pipeline, setUpPipeline, sinkOf, transfers } from "./pipeline.ts"

const TIMEOUT_MS = 300_000

/** A process looks each second whether it may take a network over; the rest is for a machine that is busy. */
const AT_ONCE_MS = 9_000

/** The lease of sinks whose attempts are short. */
const LEASE_MS = 15_000

/** An attempt that times out is rightly repeated, and a busy machine can hold a process up for seconds. */
const NO_TIMEOUT_MS = 60_000

/** Names the process in each of its requests. */
const WHO = "x-process"

const databases = [
  ["SQLite", Effect.succeed(undefined)],
  ["PostgreSQL", newDatabase],
] as const

const stateIs = (server: StartedServer, state: string) =>
  waitFor(`the network is ${state}`, networkAt(server.url, "net"), (network) => network.state === state)

/** Two servers over one database: the first runs the network and has caught up with it, the second stands by. */
const twoServers = Effect.fnUntraced(function* (databaseUrl: string | undefined, attemptMs?: number) {
  const pipeline = yield* setUpPipeline(databaseUrl)
  const { chain, receiver, variables, caughtUp } = pipeline
  const sink = (path: string) => {
    const { config, ...rest } = sinkOf(receiver.origin, path, attemptMs)
    return { ...rest, config: { ...config, headers: { [WHO]: "env:WHO" } } }
  }
  yield* writeFiles(variables.SEEDS_DIR, Object.fromEntries(PATHS.map((path) => [`sinks${path}.json`, sink(path)])))
  const start = (who: string) => startServe(variables, { env: { WHO: who } })
  chain.mine(10, transfers())
  const first = yield* start("first")
  yield* caughtUp(first.url)
  const second = yield* start("second")
  yield* stateIs(second, "STANDBY")
  receiver.always(respond(200, { afterMs: 3 }))
  return { pipeline, first, second, start }
})

const by = ({ receiver }: Pipeline, who: string) => receiver.requests.filter(({ headers }) => headers[WHO] === who)

/** Waits until a server has sent something; answers how long that took. */
const untilSends = Effect.fnUntraced(function* (pipeline: Pipeline, who: string) {
  const since = performance.now()
  const before = by(pipeline, who).length
  yield* waitFor(
    `${who} sends`,
    Effect.sync(() => by(pipeline, who).length),
    (count) => count > before,
  )
  return performance.now() - since
})

/** Mines more than is delivered soon, and waits until its delivery is under way. */
const keepBusy = Effect.fnUntraced(function* (pipeline: Pipeline, who: string) {
  pipeline.chain.mine(25, transfers())
  yield* untilSends(pipeline, who)
})

/** Whether another process may write to an SQLite database. */
const isFree = (url: string): boolean => {
  const database = new DatabaseSync(url.slice("sqlite:".length))
  try {
    database.exec("BEGIN IMMEDIATE; ROLLBACK")
    return true
  } catch (error) {
    if (error instanceof Error && error.message.includes("locked")) return false
    throw error
  } finally {
    database.close()
  }
}

/** Stops a server where it is. One that stands in the middle of a write to SQLite lets nobody else write, whoever owns what. */
const freezeBetweenWrites = (pipeline: Pipeline, server: StartedServer): Effect.Effect<void> =>
  Effect.gen(function* () {
    yield* server.freeze
    const url = pipeline.variables.DATABASE_URL
    if (!url.startsWith("sqlite:") || isFree(url)) return
    yield* server.thaw
    yield* untilSends(pipeline, "first")
    yield* freezeBetweenWrites(pipeline, server)
  })

/** What `who` sent after the first request of another server: nothing, but for what was on the wire, one a sink. */
const lateFrom = ({ receiver }: Pipeline, who: string, other: string) => {
  const since = receiver.requests.findIndex(({ headers }) => headers[WHO] === other)
  return receiver.requests.slice(since).filter(({ headers }) => headers[WHO] === who)
}

for (const [name, database] of databases) {
  describe.concurrent(`two servers over one ${name} database`, { tags: [name] }, () => {
    it.live(
      "of which the owner is killed: the other takes over, as soon as it sees that the process has gone",
      () =>
        Effect.gen(function* () {
          const { pipeline, first, second } = yield* twoServers(yield* database)
          assert.include(second.output.stdout, `the network is run by process ${first.pid} on`)
          yield* keepBusy(pipeline, "first")
          yield* first.kill
          const tookMs = yield* untilSends(pipeline, "second")
          console.info(`${name}: taken over ${Math.round(tookMs)} ms after SIGKILL`)
          assert.isBelow(tookMs, AT_ONCE_MS)
          yield* pipeline.settled(second.url)
          assert.strictEqual(yield* second.stop, 0)
          assert.deepStrictEqual(pipeline.faults(), [])
          assert.deepStrictEqual(lateFrom(pipeline, "first", "second"), [])
        }),
      TIMEOUT_MS,
    )

    it.live(
      "of which the owner is stopped by SIGTERM: the other takes over at once, and nothing is sent twice",
      () =>
        Effect.gen(function* () {
          const { pipeline, first, second, start } = yield* twoServers(yield* database, NO_TIMEOUT_MS)
          yield* keepBusy(pipeline, "first")
          assert.strictEqual(yield* first.stop, 0)
          pipeline.chain.reorg(3, { length: 5, logs: transfers(1) })
          const tookMs = yield* untilSends(pipeline, "second")
          console.info(`${name}: taken over ${Math.round(tookMs)} ms after the end by SIGTERM`)
          assert.isBelow(tookMs, AT_ONCE_MS)
          const third = yield* start("third")
          yield* stateIs(third, "STANDBY")
          yield* pipeline.settled(second.url)
          assert.strictEqual(yield* second.stop, 0)
          yield* stateIs(third, "RUNNING")
          assert.strictEqual(yield* third.stop, 0)
          assert.deepStrictEqual(pipeline.faults(), [])
          const ids = pipeline.receiver.requests.map(({ path, headers }) => `${path} ${headers["webhook-id"]}`)
          const logs = [first, second, third].map(({ output }) => output.stdout + output.stderr)
          assert.strictEqual(new Set(ids).size, ids.length, logs.join("\n"))
        }),
      TIMEOUT_MS,
    )

    it.live(
      "of which the owner stands still for longer than its lease: it sends nothing after the other took over",
      () =>
        Effect.gen(function* () {
          const { pipeline, first, second } = yield* twoServers(yield* database)
          const { chain } = pipeline
          yield* keepBusy(pipeline, "first")
          yield* freezeBetweenWrites(pipeline, first)
          const sent = by(pipeline, "first").length
          chain.reorg(20, { length: 22, logs: transfers(1) })
          const tookMs = yield* untilSends(pipeline, "second")
          console.info(`${name}: taken over ${Math.round(tookMs)} ms after SIGSTOP`)
          assert.isAbove(tookMs, LEASE_MS / 2)
          yield* pipeline.settled(second.url)
          yield* first.thaw
          yield* stateIs(first, "STANDBY")
          chain.reorg(2, { length: 4, logs: transfers(2) })
          yield* pipeline.settled(second.url)
          const late = lateFrom(pipeline, "first", "second")
          assert.isAtMost(late.length, PATHS.length)
          assert.strictEqual(new Set(late.map(({ path }) => path)).size, late.length)
          assert.isAtMost(by(pipeline, "first").length, sent + PATHS.length)
          assert.strictEqual(yield* first.stop, 0)
          assert.strictEqual(yield* second.stop, 0)
          assert.deepStrictEqual(pipeline.faults(), [])
        }),
      TIMEOUT_MS,
    )
  })
}
