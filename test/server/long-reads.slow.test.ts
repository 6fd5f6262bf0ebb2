import { DatabaseSync } from "node:sqlite"
import { assert, layer } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { readFeed } from "../../bench/readers/clients.ts"
import { fillFeed, NETWORK } from "../../bench/readers/feed.ts"
import { Blockwatcher, Feed, layerSqlite } from "../../core/index.ts"
import { GraphqlServer } from "../../server/http.ts"
import { graphqlData } from "../support/graphql.ts"
import { recorder } from "../support/host-sinks.ts"
import { temporaryFolder } from "../support/process.ts"
import { definitions, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { waitUntil } from "../support/wait.ts"

const ITEMS = 100_000

const live = new ScriptedFeed()
const { sink, values } = recorder("a")

const server = Layer.unwrap(
  Effect.gen(function* () {
    const path = `${yield* temporaryFolder}/rows.db`
    yield* fillFeed(path, ITEMS)
    // As after a deep rewind, pages must skip most matches.
    const database = new DatabaseSync(path)
    database.exec(`UPDATE matches SET ended = 1 WHERE position > 500 AND position <= ${ITEMS - 500}`)
    database.close()
    return GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 2_000 }).pipe(
      Layer.provideMerge(
        Blockwatcher.layer({
          storage: layerSqlite({ path }),
          plugins: [scriptedSource(live)],
          resources: definitions([sink]),
        }),
      ),
    )
  }),
)

/** Runs `read`, and returns the most items that it counted in one turn of the event loop. A slower machine counts fewer. */
const mostPerTurn = Effect.fnUntraced(function* <E>(read: (count: () => void) => Effect.Effect<unknown, E>) {
  let inTurn = 0
  let most = 0
  yield* read(() => {
    if (inTurn++ === 0) setImmediate(() => (inTurn = 0))
    most = Math.max(most, inTurn)
  })
  return most
})

layer(server, { excludeTestServices: true, timeout: 120_000 })("a feed of 100,000 items", (it) => {
  it.effect(
    "reaches WebSocket and SSE readers completely, between deliveries and health checks",
    () =>
      Effect.gen(function* () {
        const { url } = yield* GraphqlServer
        const rounds = new Set<number>()
        const round = Effect.gen(function* () {
          yield* Effect.promise(async () => (await fetch(new URL("/healthz", url))).text())
          live.append([transfer(values.length)])
          yield* waitUntil("the match is delivered", () => values.length === live.blocks.length)
        })
        yield* round
        yield* Effect.forkChild(Effect.forever(round))
        const most = yield* mostPerTurn((count) => {
          const onItem = () => {
            count()
            rounds.add(values.length)
          }
          // Two read everything, and eighteen more compete with them at first.
          const readers = Array.from({ length: 20 }, (_, i) =>
            readFeed(url, i % 2 === 0 ? "websocket" : "sse", i < 2 ? ITEMS : 1_000, "id", onItem),
          )
          return Effect.promise(() => Promise.all(readers))
        })
        assert.isBelow(most, ITEMS / 4)
        assert.isAbove(rounds.size, 5)
      }),
    300_000,
  )

  it.effect("gives way to the event loop however many streams a program reads", () =>
    Effect.gen(function* () {
      const stream = yield* (yield* Feed).open({ network: NETWORK, kinds: ["MatchEmitted"], after: "0" })
      const most = yield* mostPerTurn((count) => {
        const read = stream.pipe(Stream.take(ITEMS / 100), Stream.map(count), Stream.runDrain)
        return Effect.replicateEffect(read, 100, { concurrency: "unbounded" })
      })
      assert.isBelow(most, ITEMS / 2)
    }),
  )

  it.effect("fills a page across a long run of retracted matches", () =>
    Effect.gen(function* () {
      const { url } = yield* GraphqlServer
      const query = `{ matches(network: "${NETWORK}", first: 1000) { edges { node { id } } pageInfo { hasNextPage } } }`
      const { matches } = yield* Effect.promise(() => graphqlData(url, query))
      assert.deepStrictEqual(
        matches.edges.map(({ node }: { node: { id: string } }) => Number(node.id)),
        Array.from({ length: 1000 }, (_, i) => (i < 500 ? i + 1 : ITEMS - 999 + i)),
      )
      assert.isFalse(matches.pageInfo.hasNextPage)
    }),
  )
})
