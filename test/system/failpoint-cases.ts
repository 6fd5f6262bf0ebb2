import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Failpoint, news, onRequest, steps } from "../support/failpoints.ts"
import { networkAt } from "../support/network.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import type { DATABASES } from "../support/suites/databases.ts"
import type { Server } from "../support/process.ts"
import { waitFor, waitUntil } from "../support/wait.ts"
import { arm, launchWithFailpoint } from "./failpoint-launch.ts"
import { isSoak } from "../support/seed.ts"
import {
  mutate,
  PATHS,
  PAUSE,
  type Pipeline,
  PUT_SINK,
  RESUME,
  rewindTo,
  setUpPipeline,
  sinkOf,
  transfers,
} from "./pipeline.ts"

const TIMEOUT_MS = isSoak ? 7_200_000 : 900_000

/** Each point is passed so many times before the kill. */
const PASSINGS = isSoak ? [1, 2, 3, 5, 8] : [1]

/** Everything in a network's life takes less time than this. */
const LIFE_MS = 60_000

/** The end of a process is seen within this time. */
const END_MS = 5_000

/** Steps that only a start takes; the first of them only the first start. */
const STARTING = ["begin", "claim"]

/** Steps that a server takes once. */
const ONCE = new Set([...STARTING, "release"])

/** Steps that a server takes by the clock, whatever it goes through. */
const BY_CLOCK = new Set(["renew", "prune"])

const stepOf = ({ point }: Failpoint): string => point.split(":")[0]!

const launch = (pipeline: Pipeline, failpoint: Failpoint | null) =>
  launchWithFailpoint(pipeline, failpoint, { FINDS_LATE: "1" })

/** Everything that a network can go through while its server is up. */
const live = Effect.fnUntraced(function* ({ chain, receiver, caughtUp }: Pipeline, server: Server) {
  const url = yield* server.url
  chain.mine(2, transfers())
  yield* caughtUp(url)
  yield* mutate(url, PAUSE)
  chain.mine(2, transfers())
  yield* waitFor("the network rests", networkAt(url, "net"), ({ state }) => state === "PAUSED")
  yield* mutate(url, RESUME)
  // Another one each time.
  const input = sinkOf(receiver.origin, PATHS[0], 2_000 + chain.head.number)
  yield* mutate(url, PUT_SINK, { input })
  yield* caughtUp(url)
  const fork = chain.fork()
  chain.reorg(4, { length: 6, logs: transfers(1) })
  yield* caughtUp(url)
  yield* rewindTo(url, chain.head.number - 3)
  chain.mine(1, transfers())
  yield* caughtUp(url)
  chain.switchTo(fork).mine(6, transfers(2))
  yield* caughtUp(url)
})

/** Lets a server live until it comes to its failpoint. */
const liveUntil = Effect.fnUntraced(function* (pipeline: Pipeline, server: Server, failpoint: Failpoint) {
  const step = stepOf(failpoint)
  const again: Effect.Effect<never> = Effect.suspend(() => Effect.andThen(live(pipeline, server), again))
  const life = step === "release" ? server.stop : BY_CLOCK.has(step) ? Effect.never : again
  const told = life.pipe(
    // What is told to a server that was just killed fails, maybe before its end is seen.
    Effect.catchCause((cause) => Effect.andThen(Effect.sleep(END_MS), Effect.failCause(cause))),
  )
  const reached = () => server.output.stderr.includes(news.reached(failpoint))
  yield* Effect.raceFirst(waitUntil("it comes to its failpoint", reached, failpoint.passing * LIFE_MS), told)
  assert.isTrue(reached())
})

/** The other fork, then the first one again; whoever looks at them may see either, or both. */
const flip = Effect.fnUntraced(function* ({ chain }: Pipeline, betweenMs: number) {
  const fork = chain.fork()
  chain.reorg(5, { length: 7, logs: transfers(3) })
  yield* Effect.sleep(betweenMs)
  chain.switchTo(fork).mine(4, transfers(4))
})

/** Kills a server at a point, and flips the chain; answers the next server once all has settled. */
const killAt = Effect.fnUntraced(function* (
  pipeline: Pipeline,
  running: Server | null,
  failpoint: Failpoint,
  round: number,
) {
  let server = running
  if (STARTING.includes(stepOf(failpoint))) {
    if (server !== null) yield* server.stop
    server = yield* launch(pipeline, failpoint)
  } else {
    server ??= yield* launch(pipeline, null)
    yield* server.url
    yield* arm(pipeline, server, failpoint)
  }
  yield* liveUntil(pipeline, server, failpoint)
  assert.strictEqual(yield* server.ended, "SIGKILL")
  const isDown = round % 2 === 0
  if (isDown) yield* flip(pipeline, 0)
  const next = yield* launch(pipeline, null)
  const url = yield* next.url
  yield* mutate(url, RESUME)
  if (!isDown) yield* flip(pipeline, 100)
  yield* pipeline.settled(url)
  assert.deepStrictEqual(pipeline.faults(), [])
  return next
})

const killAtEach = Effect.fnUntraced(function* (failpoints: ReadonlyArray<Failpoint>, databaseUrl?: string) {
  const pipeline = yield* setUpPipeline(databaseUrl)
  pipeline.chain.mine(12, transfers())
  let server: Server | null = null
  for (const [round, failpoint] of failpoints.entries()) {
    server = yield* killAt(pipeline, server, failpoint, round).pipe(
      Effect.catchDefect((cause) =>
        Effect.die(new Error(`killed at ${failpoint.point}, passing ${failpoint.passing}: ${cause}`, { cause })),
      ),
    )
  }
  if (server !== null) yield* server.stop
  assert.deepStrictEqual(pipeline.faults(), [])
})

/** Freezes a server at a point until another one has taken over and all has settled; then they change back. */
const freezeAt = Effect.fnUntraced(function* (failpoint: Failpoint, databaseUrl?: string) {
  const pipeline = yield* setUpPipeline(databaseUrl)
  const { chain } = pipeline
  chain.mine(12, transfers())
  const frozen = yield* launch(pipeline, null)
  yield* frozen.url
  yield* arm(pipeline, frozen, failpoint)
  yield* liveUntil(pipeline, frozen, failpoint)
  yield* flip(pipeline, 0)
  const other = yield* launch(pipeline, null)
  const otherUrl = yield* other.url
  yield* mutate(otherUrl, RESUME)
  yield* pipeline.settled(otherUrl)
  yield* frozen.thaw
  const url = yield* frozen.url
  yield* waitFor("it stands by", networkAt(url, "net"), ({ state }) => state === "STANDBY")
  yield* flip(pipeline, 0)
  yield* pipeline.settled(otherUrl)
  yield* other.stop
  yield* flip(pipeline, 0)
  yield* pipeline.settled(url)
  yield* frozen.stop
  assert.deepStrictEqual(pipeline.faults(), [])
})

/** Asks a server to end that hangs at a point; the next one goes on. */
const hangAt = Effect.fnUntraced(function* (failpoint: Failpoint, databaseUrl?: string) {
  const impatient = { DRAIN_TIMEOUT_MS: "500" }
  const made = yield* setUpPipeline(databaseUrl)
  const pipeline = { ...made, variables: { ...made.variables, ...impatient } }
  pipeline.chain.mine(12, transfers())
  const hanging = yield* launch(pipeline, null)
  yield* hanging.url
  yield* arm(pipeline, hanging, failpoint)
  yield* liveUntil(pipeline, hanging, failpoint)
  yield* hanging.stop
  yield* flip(pipeline, 0)
  const next = yield* launch(pipeline, null)
  const url = yield* next.url
  yield* mutate(url, RESUME)
  yield* pipeline.settled(url)
  yield* next.stop
  assert.deepStrictEqual(pipeline.faults(), [])
})

const failpointsOf = (side: "before" | "after"): ReadonlyArray<Failpoint> =>
  [...STARTING, ...steps.filter((step) => !STARTING.includes(step) && !onRequest.has(step))].flatMap((step) =>
    PASSINGS.filter((passing) => passing === 1 || !ONCE.has(step)).map((passing): Failpoint => ({
      point: `${step}:${side}`,
      passing,
      fate: "kill",
    })),
  )

/** Two pipelines go through the steps at the same time. One is killed before each step, and the other after it. */
const failpointsByTurns = [failpointsOf("before"), failpointsOf("after")]

const both = (names: ReadonlyArray<string>) => names.flatMap((step) => [`${step}:before`, `${step}:after`])
const FLOW = both(["commitBatch", "offer", "settle", "checkpoint", "invalidate", "retract", "rewind"])
const HANGING = [...FLOW, ...both(["deliver"])]

/** Declares the tests that kill, freeze and hang a server at its durable steps, on one database. */
export const describeFailpoints = (name: (typeof DATABASES)[number]): void => {
  const database = name === "SQLite" ? Effect.undefined : newDatabase
  describe.concurrent(`a chain that flips over ${name}`, { tags: [name] }, () => {
    for (const [turn, failpoints] of failpointsByTurns.entries()) {
      it.live(
        `after its server was killed at each durable step, ${turn + 1} of ${failpointsByTurns.length}: nothing is lost and nothing untrue stays`,
        () => Effect.flatMap(database, (url) => killAtEach(failpoints, url)),
        TIMEOUT_MS,
      )
    }
    for (const point of FLOW) {
      it.live(
        `while its server is frozen at ${point} and another takes over: nothing is lost and nothing untrue stays`,
        () => Effect.flatMap(database, (url) => freezeAt({ point, passing: 1, fate: "freeze" }, url)),
        TIMEOUT_MS,
      )
    }
    for (const point of HANGING) {
      it.live(
        `after its server hung at ${point} and was asked to end: nothing is lost and nothing untrue stays`,
        () => Effect.flatMap(database, (url) => hangAt({ point, passing: 1, fate: "hang" }, url)),
        TIMEOUT_MS,
      )
    }
  })
}
