import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Permanent } from "../../core/index.ts"
import { GraphqlServer } from "../../server/http.ts"
import { lettersIn } from "../support/dead-letters.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { refuser } from "../support/host-sinks.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { startRuntime } from "../support/runtime.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"

const NETWORKS = ["one", "two"]

/** Each network has three dead letters with HTTP 401, and then two with HTTP 400. No two reasons are equal. */
const serve = Effect.gen(function* () {
  const feed = new ScriptedFeed()
  const a = refuser("a")
  const resources = {
    networks: NETWORKS.map((id) => ({ id, module: "scripted", config: {} })),
    sinks: [a.sink],
    monitors: NETWORKS.map((network) => allTransfers(["a"], { id: `of-${network}`, network })),
  }
  const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], resources })
  let requests = 0
  for (const [block, status, values] of [
    [1, 401, [1, 2, 3]],
    [2, 400, [4, 5]],
  ] as const) {
    a.answer(() => new Permanent({ reason: `HTTP ${status} from https://a.example: request ${++requests}` }))
    feed.append(values.map((value) => transfer(value)))
    for (const network of NETWORKS) yield* waitForCheckpoint(runtime, network, block)
  }
  const layer = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 1_000 })
  const { url } = Context.get(yield* Layer.build(Layer.provide(layer, Layer.succeedContext(runtime))), GraphqlServer)
  const ask = (query: string, variables = {}) => Effect.promise(() => graphqlData(url, query, variables))
  const codeOf = (query: string) =>
    Effect.promise(async () => (await graphql(url, query, {})).errors[0]?.extensions?.code)
  const counts = Effect.map(ask("{ deadLetterGroups { count } }"), (data) =>
    data.deadLetterGroups.map(({ count }: any) => count),
  )
  return { a, runtime, ask, codeOf, counts }
})

const [UNAUTHORISED, REFUSED] = [401, 400].map((status) => `a:permanent: HTTP ${status} from https://a.example`)

describe("dead letters of all networks", () => {
  it.live("are grouped by cause, and a group is listed and replayed step by step", () =>
    Effect.gen(function* () {
      const { a, ask, counts } = yield* serve
      const { deadLetterGroups: groups, ofMonitor } = yield* ask(`{
        deadLetterGroups { id: group count canonical networks reason oldestAt newestAt }
        ofMonitor: deadLetterGroups(monitor: "of-two", first: 1) { count networks } }`)
      assert.deepInclude(groups[0], { id: UNAUTHORISED, count: 6, canonical: 6, networks: NETWORKS })
      assert.deepInclude(groups[1], { id: REFUSED, count: 4 })
      assert.match(groups[1].reason, /^permanent: HTTP 400 .*: request \d+$/)
      assert.isTrue(groups[0].oldestAt <= groups[0].newestAt && groups[0].newestAt <= groups[1].oldestAt)
      assert.deepStrictEqual(ofMonitor, [{ count: 3, networks: ["two"] }])

      const list = `query ($group: ID, $after: String) {
        deadLetters(group: $group, first: 4, after: $after) { totalCount edges { node { id reason } } pageInfo { endCursor } } }`
      const first = (yield* ask(list, { group: UNAUTHORISED })).deadLetters
      const second = (yield* ask(list, { group: UNAUTHORISED, after: first.pageInfo.endCursor })).deadLetters
      const reasons = [...first.edges, ...second.edges].map(({ node }) => node.reason)
      assert.deepStrictEqual([first.totalCount, reasons.length, new Set(reasons).size], [6, 6, 6])
      for (const reason of reasons) assert.include(reason, "HTTP 401")
      assert.strictEqual((yield* ask(list)).deadLetters.totalCount, 10)

      const replay = `mutation ($group: ID, $after: String) {
        replayDeadLetters(group: $group, first: 4, after: $after) { delivered failed endCursor } }`
      a.answer(() => new Permanent({ reason: "HTTP 400 from https://a.example" }))
      const failed = (yield* ask(replay, { group: UNAUTHORISED })).replayDeadLetters
      assert.include(failed, { delivered: 0, failed: 4 })
      assert.deepStrictEqual(yield* counts, [8, 2])
      a.accept()
      const rest = (yield* ask(replay, { group: UNAUTHORISED, after: failed.endCursor })).replayDeadLetters
      assert.deepStrictEqual(rest, { delivered: 2, failed: 0, endCursor: null })
      assert.deepStrictEqual(yield* counts, [8])
    }),
  )

  it.live("are discarded only as far as they are selected, and never all by accident", () =>
    Effect.gen(function* () {
      const { runtime, ask, codeOf, counts } = yield* serve
      for (const [args, code] of [
        ["network: null", "INVALID"],
        ["kind: MATCH", "INVALID"],
        [`sink: "a", first: 0`, "INVALID"],
        [`sink: ""`, "NOT_FOUND"],
        [`monitor: ""`, "NOT_FOUND"],
        [`group: ""`, "NOT_FOUND"],
        [`network: "one", monitor: "of-two"`, "NOT_FOUND"],
      ])
        assert.strictEqual(yield* codeOf(`mutation { discardDeadLetters(${args}) }`), code, args)
      assert.strictEqual((yield* Effect.flip(lettersIn(runtime).discardAll({})))._tag, "Conflict")
      assert.deepStrictEqual(yield* counts, [6, 4])
      const discard = (args: string) => Effect.map(ask(`mutation { n: discardDeadLetters(${args}) }`), ({ n }) => n)
      assert.strictEqual(yield* discard(`group: "${REFUSED}", first: 3`), 3)
      assert.strictEqual(yield* discard(`group: "${UNAUTHORISED}", monitor: "of-one"`), 3)
      assert.deepStrictEqual(yield* counts, [3, 1])
      assert.strictEqual(yield* discard("all: true"), 4)
      assert.deepStrictEqual(yield* counts, [])
    }),
  )

  it.live("are kept by a discard if they are newer than `until`", () =>
    Effect.gen(function* () {
      const { ask, counts } = yield* serve
      const { deadLetters } = yield* ask("{ deadLetters { edges { node { createdAt } } } }")
      const times: Array<string> = deadLetters.edges.map(({ node }: any) => node.createdAt).toSorted()
      const discard = (until: string) =>
        ask(`mutation ($until: DateTime) { n: discardDeadLetters(all: true, until: $until) }`, { until })
      assert.deepStrictEqual(yield* discard(new Date(Date.parse(times[0]!) - 1).toISOString()), { n: 0 })
      assert.deepStrictEqual(yield* discard(times[5]!), { n: 6 })
      assert.deepStrictEqual(yield* counts, [4])
    }),
  )
})
