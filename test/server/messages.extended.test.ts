import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Feed } from "../../core/index.ts"
import { GraphqlServer } from "../../server/http.ts"
import { graphql, graphqlData, subscribe } from "../support/graphql.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"

const serve = Effect.fnUntraced(function* (keys: object = {}) {
  const feed = new ScriptedFeed()
  const runtime = yield* startRuntime({
    plugins: [scriptedSource(feed)],
    resources: { networks: [{ id: "test", module: "scripted", config: {} }], monitors: [allTransfers([], keys)] },
  })
  const layer = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 1_000 })
  const { url } = Context.get(yield* Layer.build(Layer.provide(layer, Layer.succeedContext(runtime))), GraphqlServer)
  const ask = (query: string, variables = {}) => Effect.promise(() => graphqlData(url, query, variables))
  const follow = (query: string) =>
    Effect.acquireRelease(
      Effect.sync(() => subscribe(url, query)),
      ({ close }) => Effect.promise(close),
    ).pipe(Effect.map(({ next }) => Effect.promise(next)))
  return { feed, runtime, url, ask, follow }
})

describe("messages in GraphQL", () => {
  it.live("take the keys of monitors and networks, and show their defaults", () =>
    Effect.gen(function* () {
      const { ask } = yield* serve()
      const [ofMonitor, ofNetwork] = ["{ title severity labels message }", "{ names explorer }"]
      assert.deepStrictEqual(yield* ask(`{ monitors ${ofMonitor} networks ${ofNetwork} }`), {
        monitors: [{ title: "all", severity: "WARNING", labels: {}, message: null }],
        networks: [{ names: {}, explorer: null }],
      })
      const putMonitor = { title: "T", severity: "CRITICAL", labels: { team: "a" }, message: "{{ id }}" }
      const putNetwork = { names: { a: "Vault" }, explorer: "https://scan.example" }
      const put = `mutation ($m: MonitorInput!, $n: NetworkInput!) {
        putMonitor(input: $m) ${ofMonitor} putNetwork(input: $n) ${ofNetwork} }`
      const n = { id: "test", module: "scripted", config: {}, ...putNetwork }
      assert.deepStrictEqual(yield* ask(put, { m: allTransfers([], putMonitor), n }), { putMonitor, putNetwork })
    }),
  )

  it.live("fill a whole page, show a failing template, and use the tested definition in testMonitor", () =>
    Effect.gen(function* () {
      const { ask, feed, runtime, url } = yield* serve({
        title: "Stored",
        message: "{{ 1000 // event.args.value }} each",
      })
      feed.append(Array.from({ length: 200 }, (_, i) => transfer(i)))
      yield* waitForCheckpoint(runtime, "test", 1)
      const message = "message { title severity text url time status fields { name value url } links { name url } }"
      const { matches } = yield* ask(`{ matches(first: 1000) { edges { node { ${message} } } } }`)
      const [failed, ...others] = matches.edges.map(({ node }: any) => node.message.text)
      assert.match(failed, /^(?!.*each)./)
      assert.deepStrictEqual(
        others,
        Array.from({ length: 199 }, (_, i) => `${Math.floor(1000 / (i + 1))} each`),
      )
      assert.match((yield* ask("{ monitors { warning } }")).monitors[0].warning, /message: line 1: /)

      const input = allTransfers([], {
        title: "Tested",
        predicate: "args.value == 5",
        message: "{{ event.args.value }}!",
      })
      const test = "query ($input: MonitorInput!) { testMonitor(input: $input, block: 1) { message { title text } } }"
      assert.deepStrictEqual((yield* ask(test, { input })).testMonitor, [{ message: { title: "Tested", text: "5!" } }])

      const aliases = Array.from({ length: 10 }, (_, i) => `a${i}: ${message}`).join(" ")
      const dear = yield* Effect.promise(() =>
        graphql(url, `{ matches(first: 1000) { edges { node { ${aliases} } } } }`),
      )
      assert.strictEqual(dear.errors[0]?.extensions?.code, "TOO_COMPLEX")
    }),
  )

  it.live("reach subscribers for matches and retractions, and stay as they were after an edit", () =>
    Effect.gen(function* () {
      const { feed, follow, runtime } = yield* serve({ title: "Before", message: "Got {{ event.args.value }}" })
      const message = "message { title text retracted fields { name } }"
      const query = `subscription { feed(after: "0") {
        ... on MatchEmitted { match { ${message} } } ... on MatchRetracted { ${message} } } }`
      const nextOf = (items: Effect.Effect<any>) =>
        items.pipe(
          Effect.map(({ feed: item }) => (item.match ?? item).message),
          Effect.repeat({ until: (one) => one !== undefined }),
        )
      const live = nextOf(yield* follow(query))
      feed.append([transfer(7)])
      assert.include(yield* live, { title: "Before", text: "Got 7", retracted: false })
      feed.fork(0, "b", [], [])
      const retraction = yield* live
      assert.match(retraction.text, /^Removed by a reorg.*Got 7$/)
      assert.isTrue(retraction.retracted)

      yield* resourcesOf(runtime).putMonitor(allTransfers([], { title: "After" }))
      assert.strictEqual((yield* nextOf(yield* follow(query))).title, "Before")
      const cursor = { primary: 1, secondary: 0 }
      const pruned = { position: "", network: "test", monitor: "all", matchId: "gone", life: 1, cursor }
      assert.isNull(yield* Context.get(runtime, Feed).retractedMatch({ _tag: "MatchRetracted", ...pruned }))
    }),
  )
})
