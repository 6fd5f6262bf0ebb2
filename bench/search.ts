import { hash } from "node:crypto"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { Context, Effect, Layer, References } from "effect"
import { Blockwatcher, layerPostgres, layerSqlite } from "../core/index.ts"
import { type NewMatch, Storage } from "../core/storage/storage.ts"
import { GraphqlServer } from "../server/http.ts"
import { temporaryFolder } from "../test/support/process.ts"
import { graphqlData } from "../test/support/graphql.ts"
import { postgres } from "../test/support/postgres.ts"
import { definitions, transfer } from "../test/support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../test/support/scripted-source.ts"

/** `node bench/search.ts [sqlite|postgres]` times searches over HTTP, and the deliveries of another network meanwhile. */

const [MATCHES, GROUP] = [100_000, 1_000]
const ROUNDS = 5
const LIMIT_MS = 1_000
const BLOCK_MS = 20

const hex = (name: string, digits = 64) => `0x${hash("sha256", name, "hex").slice(0, digits)}`
const TOKEN = hex("token", 40)

const SEARCHES = {
  "the oldest transaction": [hex("transaction 1"), 1],
  "an unknown address": [hex("nobody", 40), 0],
  "an address in every match": [TOKEN, 50],
} as const

const matchAt = (n: number): NewMatch => {
  const [id, from, to] = [hex(`match ${n}`).slice(2), hex(`from ${n}`, 40), hex(`to ${n}`, 40)]
  const event = {
    kind: "event",
    name: "Transfer",
    signature: "Transfer(address,address,uint256)",
    address: TOKEN,
    args: { from, to, value: `${n}000000` },
    token: { symbol: "USDC", decimals: 6 },
    transaction: { hash: hex(`transaction ${n}`), index: 0, from, to: TOKEN },
    block: { number: n, hash: hex(`block ${n}`), timestamp: n },
  }
  const payload = JSON.stringify({ id, monitor: "transfers", network: "past", event })
  return { id, monitor: "transfers", revision: "r", cursor: { primary: n, secondary: 0 }, time: n, payload, sinks: [] }
}

const fill = Effect.gen(function* () {
  const storage = yield* Storage
  const owner = yield* storage.claim("past", { holder: "bench", ms: 1e9, isGone: () => false })
  yield* storage.begin(owner, { primary: 0, secondary: 0 })
  for (let start = 1; start <= MATCHES; start += GROUP) {
    const matches = Array.from({ length: GROUP }, (_, i) => matchAt(start + i))
    const rest = { checkpoint: null, anchors: [], offer: new Map(), durable: new Set<string>(), effective: [] }
    yield* storage.commitBatch(owner, { ...rest, upTo: matches.at(-1)!.cursor, matches })
  }
})

const spread = (times: ReadonlyArray<number>): string =>
  [times.toSorted((a, b) => a - b)[times.length >> 1]!, Math.max(...times)]
    .map((ms) => ms.toFixed(0).padStart(7))
    .join("")

const timeSearch = async (url: string, search: string, expected: number): Promise<ReadonlyArray<number>> => {
  const times: Array<number> = []
  for (let round = -1; round < ROUNDS; round++) {
    const start = performance.now()
    const { matches } = await graphqlData<{ matches: { edges: ReadonlyArray<unknown> } }>(
      url,
      `{ matches(search: "${search}", last: 50) { edges { node { id event } } } }`,
    )
    if (matches.edges.length !== expected) throw new Error(`found ${matches.edges.length} of ${expected} matches`)
    if (round >= 0) times.push(performance.now() - start)
  }
  return times
}

const measure = Effect.fnUntraced(function* (storage: Layer.Layer<Storage, unknown>) {
  yield* Effect.provide(fill, storage)
  const feed = new ScriptedFeed()
  let delivered = Promise.withResolvers<void>()
  const resources = definitions([{ id: "ledger", deliver: () => Effect.sync(delivered.resolve) }])
  const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 100 }).pipe(
    Layer.provide(Blockwatcher.layer({ storage, plugins: [scriptedSource(feed)], resources })),
  )
  const { url } = Context.get(yield* Layer.build(server), GraphqlServer)

  /** The ms from when each block is due to its delivery, which includes any time that the thread is held. */
  const deliverDuring = async (work: Promise<unknown>): Promise<ReadonlyArray<number>> => {
    const times: Array<number> = []
    while (true) {
      const due = performance.now() + BLOCK_MS
      if (await Promise.race([work.then(() => true), setTimeout(BLOCK_MS, false)])) return times
      delivered = Promise.withResolvers()
      feed.append([transfer(1)])
      await delivered.promise
      times.push(performance.now() - due)
    }
  }

  yield* Effect.promise(async () => {
    await deliverDuring(setTimeout(1_000))
    console.log(`  ${"no search".padEnd(44)}${spread(await deliverDuring(setTimeout(2_000)))}`)
    for (const [name, [search, expected]] of Object.entries(SEARCHES)) {
      const searching = timeSearch(url, search, expected)
      const [deliveries, times] = [await deliverDuring(searching), await searching]
      console.log(
        `  ${name.padEnd(30)}${spread(times)}${spread(deliveries)}${Math.max(...times) > LIMIT_MS ? "  TOO SLOW" : ""}`,
      )
    }
  })
})

const DATABASES = {
  sqlite: Effect.flatMap(temporaryFolder, (folder) => measure(layerSqlite({ path: join(folder, "search.db") }))),
  postgres: Effect.gen(function* () {
    const server = yield* postgres
    yield* measure(layerPostgres({ url: yield* Effect.promise(() => server.database("search")) }))
  }),
}

for (const [name, run] of Object.entries(DATABASES).filter(([each]) => each === (process.argv[2] ?? each))) {
  const size = `${MATCHES} matches of ${matchAt(MATCHES).payload.length} bytes`
  console.log(`search on ${name}, ${size}: median and longest ms of a search, and of a delivery meanwhile`)
  await run.pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "Error"), Effect.runPromise)
}
