import { assert, it } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { logs, makeInstallation } from "../../core/storage/backup/installation.ts"
import { postgres } from "../../support/postgres.ts"
import { startServe, temporaryFolder, writeFiles } from "../../support/process.ts"
import { startReceiver } from "../../support/receiver.ts"
import { waitUntil } from "../../support/wait.ts"
import { canMount, serveOnSmallDisks } from "./small-disks.ts"

const makeSetting = Effect.gen(function* () {
  const { chain, node, network, monitor } = yield* makeInstallation
  const [seeds, watchdog] = [yield* temporaryFolder, yield* startReceiver()]
  yield* writeFiles(seeds, {
    "networks/net.json": { ...network, config: { ...network.config, poll_interval_ms: 1000 } },
    "monitors/all.json": { ...monitor, sinks: [] },
  })
  const miner = { isOn: true }
  yield* Effect.sync(() => miner.isOn && chain.mine(1, logs)).pipe(
    Effect.delay("2 seconds"),
    Effect.forever,
    Effect.forkScoped,
  )
  const variables = { SEEDS_DIR: seeds, HEARTBEAT_URL: `${watchdog.origin}/ping`, DATABASE_URL: "memory:" }
  return { node, miner, watchdog, variables }
})

interface Fault {
  readonly begin: Effect.Effect<unknown>
  readonly end: Effect.Effect<unknown, never, Scope.Scope>
}

/** Each starts a server, and returns how to break and repair it. */
const FAULTS: Record<
  string,
  (setting: Effect.Success<typeof makeSetting>) => Effect.Effect<Fault, never, Scope.Scope>
> = {
  SIGKILL: ({ variables }) =>
    Effect.map(startServe(variables), ({ kill }) => ({ begin: kill, end: startServe(variables) })),
  SIGSTOP: ({ variables }) => Effect.map(startServe(variables), ({ freeze, thaw }) => ({ begin: freeze, end: thaw })),
  "a dead database": Effect.fnUntraced(function* ({ variables }) {
    const database = yield* postgres
    yield* startServe({ ...variables, DATABASE_URL: database.url("postgres") })
    return { begin: Effect.promise(() => database.stop()), end: Effect.promise(() => database.resume()) }
  }),
  "a dead node": ({ variables, node }) =>
    Effect.as(startServe(variables), {
      begin: Effect.sync(() => (node.fault = () => "drop")),
      end: Effect.sync(() => (node.fault = () => undefined)),
    }),
  "a chain without new blocks": ({ variables, miner }) =>
    Effect.as(startServe(variables), {
      begin: Effect.sync(() => (miner.isOn = false)),
      end: Effect.sync(() => (miner.isOn = true)),
    }),
  "a full disk": Effect.fnUntraced(function* ({ variables }) {
    const { fill } = yield* serveOnSmallDisks(variables)
    let free: () => void
    return { begin: Effect.sync(() => (free = fill("data"))), end: Effect.sync(() => free()) }
  }),
}

const check = Effect.fnUntraced(function* (name: string) {
  const setting = yield* makeSetting
  const { requests } = setting.watchdog
  const { begin, end } = yield* FAULTS[name]!(setting)
  yield* waitUntil(`two heartbeats before ${name}`, () => requests.length === 2, 120_000)
  yield* begin
  // The next heartbeats are due after 60 and 120 seconds. The second must not come.
  yield* Effect.sleep("90 seconds")
  const before = requests.length
  yield* Effect.sleep("65 seconds")
  assert.lengthOf(requests, before, name)
  yield* end
  yield* waitUntil(`a heartbeat after ${name}`, () => requests.length > before, 120_000)
}, Effect.scoped)

it.live.runIf(canMount())(
  "the heartbeat of a real process stops within two minutes of each fault, and resumes after it",
  () => Effect.forEach(Object.keys(FAULTS), check, { concurrency: "unbounded" }),
  500_000,
)
