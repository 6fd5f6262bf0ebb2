/*
 * Follows a long chain with the monitors of `add`, through forks, edits, backtests and subscribers, and checks that the heap
 * and every table level off. That takes the soak's 100,000 blocks. The suite `slow` only checks that the run works.
 */
import { DatabaseSync } from "node:sqlite"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Stream } from "effect"
import { toFunctionSelector } from "viem"
import { type Transport, transports } from "../../bench/readers/clients.ts"
import { Blockwatcher, layerSqlite, Resources } from "../../core/index.ts"
import { LOGGED_VERSIONS } from "../../core/storage/operations/resources.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { transfer } from "../../server/devnet/simulated/transfer.ts"
import type { StateOf } from "../../server/devnet/simulated/view.ts"
import { GraphqlServer } from "../../server/index.ts"
import { startChains } from "../released/presets.ts"
import { databaseFile } from "../support/runtime.ts"
import { isSoak } from "../support/seed.ts"
import { waitFor } from "../support/wait.ts"

setFlagsFromString("--expose-gc")
const collectGarbage: () => void = runInNewContext("gc")

const BLOCKS = isSoak ? 100_000 : 1_000

/** Blocks that are mined together, and blocks between two edits, backtests and readers. */
const [STEP, ROUND] = [25, 500]

const AMOUNTS = new Set(["balanceOf(address)", "totalAssets()", "totalSupply()"].map(toFunctionSelector))

/** Funds waver, and lose half for a while in every 4,000 blocks. All else is zero. */
const state: StateOf = ({ kind, data }, { number }) => {
  if (kind === "balance" || AMOUNTS.has(data.slice(0, 10) as `0x${string}`))
    return BigInt((number % 4_000 < 3_000 ? 2_000 : 1_000) + (number % 7)) * 10n ** 18n
  return kind === "call" ? `0x${"00".repeat(256)}` : kind === "code" ? 100n : 0n
}

/** The monitors of every preset that needs no value, for a token, a vault and a Safe. */
const generateMonitors = Effect.gen(function* () {
  const { resources, contracts } = yield* startChains("0.5.0")
  const [token, , vault, safe] = contracts
  const generated = yield* Effect.forEach([token!, vault!, safe!], (address) =>
    Effect.flatMap(resources.inspectAddress("evm", address), (found) =>
      Effect.forEach(
        found.suggestions.filter(({ missing, preset }) => missing.length === 0 && preset.name !== "failed-calls"),
        ({ preset }) => resources.generateMonitors(found, preset.name, {}),
      ),
    ),
  )
  return { token: token!, monitors: generated.flat(2).map(({ definition }) => ({ ...definition, sinks: ["sink"] })) }
}).pipe(Effect.scoped)

const FEED = `subscription { feed { __typename ... on MatchEmitted { match { id event } } } }`

/** The rows of each table, and the heap in MB. */
const measure = (path: string): Record<string, number> => {
  using database = new DatabaseSync(path, { readOnly: true })
  const tables = database.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").all()
  const rowsOf = (name: unknown) => Number(database.prepare(`SELECT count(*) AS rows FROM ${name}`).get()!["rows"])
  collectGarbage()
  const { heapUsed, external } = process.memoryUsage()
  return {
    heap: Math.round((heapUsed + external) / 1e5) / 10,
    ...Object.fromEntries(tables.map(({ name }) => [name, rowsOf(name)])),
  }
}

const run = Effect.gen(function* () {
  const { token, monitors } = yield* generateMonitors
  const path = yield* databaseFile
  const chain = new SimulatedChain({ keep: 1_500, state, timestampOf: (number) => 1_700_000_000 + 2 * number }).mine(2)
  const node = yield* simulatedNode(chain)
  const transfers = {
    id: "transfers",
    network: "evm",
    severity: "critical",
    selector: {
      kind: "event",
      address: token,
      event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    },
    sinks: ["sink"],
  }
  const runtime = Blockwatcher.layer({
    storage: layerSqlite({ path }),
    plugins: [evmRpc],
    settings: { feedRetention: 1_000, auditRetentionMs: 1_000 },
    resources: {
      networks: [
        {
          id: "evm",
          module: "evm-rpc",
          config: { chain_id: 1, url: node.url, confirmations: 0, poll_interval_ms: 50 },
        },
      ],
      monitors: [...monitors, transfers],
      sinks: [{ id: "sink", deliver: () => Effect.void }],
    },
  })
  const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 100 })
  const services = yield* Layer.build(Layer.provideMerge(server, runtime))
  const [resources, { url }] = [Context.get(services, Resources), Context.get(services, GraphqlServer)]

  const logs = (number: number) =>
    number % 4 === 0 ? [{ ...transfer(0, number, number + 1, number), address: token.toLowerCase() }] : []
  const caughtUp = waitFor(
    "the network has read the head",
    resources.networks,
    ([network]) => network!.checkpoint?.cursor.primary === chain.head.number,
  )
  let heard = 0
  const subscribe = (transport: Transport) =>
    Effect.acquireRelease(
      Effect.sync(() => transports[transport]({ url, query: FEED, onMessage: () => heard++, onEnd: () => {} })),
      (close) => Effect.sync(close),
    )
  const round = Effect.fnUntraced(function* (number: number) {
    yield* subscribe(number % 2 === 0 ? "websocket" : "sse")
    for (let mined = 0; mined < ROUND; mined += STEP) {
      if (mined % 250 === 100) chain.reorg(1 + (number % 5), { length: STEP + 1 + (number % 5), logs })
      else chain.mine(STEP, logs)
      yield* caughtUp
    }
    const edited = monitors[number % monitors.length]!
    yield* resources.putMonitor({ ...edited, predicate: `(${edited.predicate ?? true}) && ${number} >= 0` })
    yield* Stream.runDrain(resources.backtest([edited.id, "transfers"], { last: 100 }))
  }, Effect.scoped)

  yield* subscribe("websocket")
  const samples: Array<Record<string, number>> = []
  for (let number = 0; number < BLOCKS / ROUND; number++) {
    yield* round(number)
    samples.push(measure(path))
  }
  const errors = (yield* resources.monitors).flatMap(({ id, error }) => (error === null ? [] : [`${id}: ${error}`]))
  return { samples, heard, errors }
}).pipe(Effect.provide(Logger.layer([])))

/** The medians of the third and the last quarter. Before, the windows, the histories of values and the live feed still fill. */
const trendsOf = (samples: ReadonlyArray<Record<string, number>>) =>
  Object.keys(samples[0]!).map((name) => {
    const [from = 0, to = 0] = [2, 3].map((quarter) => {
      const part = samples.slice((quarter * samples.length) / 4, ((quarter + 1) * samples.length) / 4)
      return part.map((sample) => sample[name]!).toSorted((a, b) => a - b)[part.length >> 1]
    })
    return { name, from, to }
  })

/** These follow something else than blocks, and have a bound that the run does not reach. */
const BOUNDS: Readonly<Record<string, number>> = {
  resource_changes: LOGGED_VERSIONS,
  // 200 for each of the monitors whose critical matches nobody acknowledges.
  spared_matches: 200 * 7,
  // The clock adds a row for each of the 14 sampled monitors, and 60 rows of one are replaced by one.
  monitor_values: 60 * 14,
  // One for each edit.
  pruned_matches: BLOCKS / ROUND,
}

/** Pruning runs by the clock, so a table holds a few seconds more on a faster machine. */
const allowed = (name: string, before: number): number =>
  BOUNDS[name] ?? (name === "heap" ? before + 3 : before * 1.25 + 10)

it.live(
  `the heap and every table level off over ${BLOCKS} blocks`,
  () =>
    Effect.gen(function* () {
      const { samples, heard, errors } = yield* run
      assert.deepStrictEqual(errors, [])
      assert.isAbove(heard, BLOCKS / 4)
      const trends = trendsOf(samples)
      console.table(trends)
      if (isSoak)
        assert.deepStrictEqual(
          trends.filter(({ name, from, to }) => to > allowed(name, from)),
          [],
        )
    }),
  3_600_000,
)
