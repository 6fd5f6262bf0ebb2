import { createRequire } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { contend } from "../contender.ts"
import { CHAIN_ID, TOKEN } from "../generated-chain.ts"
import { type Arrival, type Growth, type LiveTimes, machineMs } from "../live-head.ts"

/** Follows a growing chain with the code of a checkout, and tells the node when each block's matches reached a reader. */
export interface FeedLatencyTask {
  readonly checkout: string
  readonly reader: "stream" | "batches"
  readonly chainUrl: string
  /** A SQLite file or a PostgreSQL URL. */
  readonly database: string
  readonly growth: Growth
}

const EVENT = "event Transfer(address indexed from, address indexed to, uint256 value)"

await contend(async ({ checkout, reader, chainUrl, database, growth }: FeedLatencyTask) => {
  const { resolve } = createRequire(join(checkout, "package.json"))
  const load = (name: string) => import(pathToFileURL(resolve(name)).href)
  const { Effect, References, Stream }: typeof import("effect") = await load("effect")
  const core: typeof import("../../core/index.ts") = await load("./core/index.ts")
  const evm: typeof import("../../plugins/sources/evm-rpc/index.ts") = await load("./plugins/sources/evm-rpc/index.ts")
  const { Blockwatcher, defineNetwork, Feed, layerPostgres, layerSqlite } = core

  const network = defineNetwork({
    id: "live",
    module: evm.default,
    config: {
      chain_id: CHAIN_ID,
      url: chainUrl,
      ws_url: chainUrl.replace("http:", "ws:"),
      confirmations: 0,
      // By default, fast blocks are read together every 600 ms.
      poll_interval_ms: growth.everyMs - 5,
    },
  })
  const transfers = evm.evmEvent({ id: "transfers", network: network.id, address: TOKEN, event: EVENT, sinks: [] })

  let newest = growth.from
  const note = (number: number): void => {
    if (number <= newest) return
    newest = number
    const arrival: Arrival = { event: { block: { number } }, arrivedAt: machineMs() }
    void fetch(`${chainUrl}/hook`, { method: "POST", body: JSON.stringify(arrival) })
  }

  // Both begin in the past, as a reader with a table does.
  const readStream = () =>
    Stream.runForEach(Feed.stream(transfers, { from: "beginning" }), ({ cursor }) =>
      Effect.sync(() => note(cursor.primary)),
    )
  const readBatches = () =>
    Stream.runForEach(Feed.batches(transfers, { from: growth.from, ifChanged: "rebuild" }), ({ matches }) =>
      Effect.sync(() => matches.forEach(({ cursor }) => note(cursor.primary))),
    )

  const mine = Effect.gen(function* () {
    const feed = yield* Feed
    yield* Stream.runDrain(
      Stream.takeUntil(feed.checkpoints(network.id), ({ cursor }) => cursor.primary >= growth.from),
    )
    return yield* Effect.promise(async () => (await (await fetch(`${chainUrl}/mine?listeners=1`)).json()) as LiveTimes)
  })

  const storage = database.startsWith("postgres://")
    ? layerPostgres({ url: database })
    : layerSqlite({ path: database })
  return Effect.raceFirst(mine, Effect.andThen(reader === "stream" ? readStream() : readBatches(), Effect.never)).pipe(
    Effect.provide(Blockwatcher.layer({ storage, resources: { networks: [network], monitors: [transfers] } })),
    Effect.provideService(References.MinimumLogLevel, "Error"),
    Effect.runPromise,
  )
})
