import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { GraphqlServer } from "../../server/http.ts"
import { graphql, graphqlData, subscribe } from "../support/graphql.ts"
import { refuser } from "../support/host-sinks.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { acceptingPlugin, FAR_FUTURE } from "../support/routing.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { allTransfers, definitions, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { waitFor } from "../support/wait.ts"

/** A server whose critical monitor `all` delivers to `good` and `bad`. The monitor `quiet` is only in the feed. */
const serve = Effect.gen(function* () {
  const feed = new ScriptedFeed()
  const [good, bad] = [refuser("good"), refuser("bad")]
  good.accept()
  const monitors = [
    allTransfers(["good", "bad"], { severity: "critical" }),
    allTransfers([], { id: "quiet", severity: "info" }),
  ]
  const resources = { ...definitions([good.sink, bad.sink]), monitors }
  const runtime = yield* startRuntime({ plugins: [scriptedSource(feed), acceptingPlugin("chat", true)], resources })
  const layer = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 1_000 })
  const { url } = Context.get(yield* Layer.build(Layer.provide(layer, Layer.succeedContext(runtime))), GraphqlServer)
  const ask = (query: string) => Effect.promise(() => graphqlData(url, query, {}))
  const follow = (query: string) =>
    Effect.acquireRelease(
      Effect.sync(() => subscribe(url, query)),
      ({ close }) => Effect.promise(close),
    ).pipe(Effect.map(({ next }) => Effect.promise(next)))
  return { feed, runtime, url, ask, follow }
})

describe("matches in GraphQL", () => {
  it.live("are followed from the newest page without a gap or a repeat, also from an empty one", () =>
    Effect.gen(function* () {
      const { feed, runtime, ask, follow } = yield* serve
      const newest = `{ matches(last: 2, severity: [CRITICAL]) {
        edges { node { event } } pageInfo { hasPreviousPage hasNextPage endCursor } } }`
      const valuesAfter = Effect.fnUntraced(function* (cursor: string, count: number) {
        const next = yield* follow(
          `subscription { matches(after: "${cursor}", severity: CRITICAL) { match { monitor event } } }`,
        )
        const items = yield* Effect.replicateEffect(next, count)
        return items.map(({ matches: { match } }: any) => `${match.monitor} ${match.event.args.value}`)
      })
      const empty = (yield* ask(newest)).matches
      assert.isEmpty(empty.edges)
      feed.append([transfer(1), transfer(2), transfer(3)])
      yield* waitForCheckpoint(runtime, "test", 1)
      const { edges, pageInfo } = (yield* ask(newest)).matches
      assert.deepStrictEqual(
        edges.map(({ node }: any) => node.event.args.value),
        ["2", "3"],
      )
      assert.include(pageInfo, { hasPreviousPage: true, hasNextPage: false })
      feed.append([transfer(4)])
      assert.deepStrictEqual(yield* valuesAfter(pageInfo.endCursor, 1), ["all 4"])
      assert.deepStrictEqual(yield* valuesAfter(empty.pageInfo.endCursor, 4), ["all 1", "all 2", "all 3", "all 4"])
    }),
  )

  it.live("are acknowledged once, singly or as far as somebody has looked, with who and when", () =>
    Effect.gen(function* () {
      const { feed, runtime, url, ask } = yield* serve
      const acknowledge = (args: string) =>
        Effect.map(ask(`mutation { acknowledge(${args}) }`), (data) => data.acknowledge)
      const waiting = Effect.map(
        ask(`{ unacknowledged { cursor groups { monitor count newest { id event } } } }`),
        (data) => data.unacknowledged,
      )
      yield* waitForCheckpoint(runtime, "test", 0)
      feed.append([transfer(1), transfer(2), transfer(3)])
      yield* waitForCheckpoint(runtime, "test", 1)
      const { cursor, groups } = yield* waiting
      assert.containSubset(groups, [{ monitor: "all", count: 3 }])
      const { id } = groups[0].newest

      for (const [args, code] of [
        ["match: null", "INVALID"],
        [`search: " "`, "INVALID"],
        [`match: ""`, "NOT_FOUND"],
        [`match: "${id}", monitor: "all"`, "INVALID"],
        [`match: "${id}", comment: "${"x".repeat(1001)}"`, "INVALID"],
        [`upTo: "nonsense"`, "INVALID_POSITION"],
      ]) {
        const { errors } = yield* Effect.promise(() => graphql(url, `mutation { acknowledge(${args}) }`, {}))
        assert.strictEqual(errors[0]?.extensions?.code, code, args)
      }

      const before = Date.now()
      assert.strictEqual(yield* acknowledge(`match: " ${id.toUpperCase()}", comment: " Planned "`), 1)
      assert.strictEqual(yield* acknowledge(`match: "${id}", comment: "Again"`), 0)
      const { match, auditLog } =
        yield* ask(`{ match(id: "${id}") { needsAcknowledgement acknowledgement { by at comment } }
        auditLog(last: 1) { edges { node { actor operation resource } } } }`)
      const { by, at, comment } = match.acknowledgement
      assert.deepStrictEqual([comment, match.needsAcknowledgement], ["Planned", false])
      assert.isAtLeast(Date.parse(at), before - 1000)
      assert.deepStrictEqual(auditLog.edges[0].node, { actor: by, operation: "acknowledge", resource: id })

      feed.append([transfer(4)])
      yield* waitForCheckpoint(runtime, "test", 2)
      assert.strictEqual(yield* acknowledge(`severity: CRITICAL, upTo: "${cursor}"`), 2)
      assert.deepStrictEqual(
        (yield* waiting).groups.map(({ count, newest }: any) => [count, newest.event.args.value]),
        [[1, "4"]],
      )
      const { seen, unseen } = yield* ask(`{ seen: matches(acknowledged: true) { edges { cursor } }
        unseen: matches(acknowledged: false, last: 9) { edges { cursor } } }`)
      assert.deepStrictEqual([seen.edges.length, unseen.edges.length], [3, 5])
    }),
  )

  it.live("name the silences that keep them from destinations", () =>
    Effect.gen(function* () {
      const { feed, runtime, ask } = yield* serve
      const resources = resourcesOf(runtime)
      for (const id of ["chat", "pager"]) yield* resources.putSink({ id, module: "chat", config: {} })
      yield* resources.putRoute({ id: "people", match: { severity: "critical" }, sinks: ["chat", "pager"] })
      yield* resources.putSilence({ id: "night", match: {}, until: FAR_FUTURE, sinks: ["pager"] })
      const sent = `{ matches(monitor: "all", last: 1) { edges { node { silences { id: silence sinks } deliveries { sink state } } } } }`
      // A batch that began before the changes does not see them.
      let block = 0
      const next = Effect.gen(function* () {
        feed.append([transfer(++block)])
        yield* waitForCheckpoint(runtime, "test", block)
        return (yield* ask(sent)).matches.edges[0].node
      })
      const stateAt = (node: any, id: string) => node.deliveries.find(({ sink }: any) => sink === id)?.state
      const node = yield* waitFor("it is silenced", next, (one) => stateAt(one, "pager") === "SILENCED")
      assert.deepStrictEqual([node.silences, stateAt(node, "chat")], [[{ id: "night", sinks: ["pager"] }], "DELIVERED"])
      yield* resources.deleteSilence("night")
      assert.isEmpty((yield* ask(sent)).matches.edges[0].node.silences)
    }),
  )

  it.live("show what happened at each sink, in a page and alone, and refuse filters that cannot be meant", () =>
    Effect.gen(function* () {
      const { feed, runtime, url, ask } = yield* serve
      yield* waitForCheckpoint(runtime, "test", 0)
      feed.append([transfer(1)], [transfer(2)])
      yield* waitForCheckpoint(runtime, "test", 2)
      const fields = "id retracted silences { id: silence } deliveries { sink state attempts deadLetter }"
      const { matches, deadLetters } = yield* ask(`{
        matches(monitor: "all", last: 5) { totalCount edges { node { ${fields} } } }
        deadLetters(network: "test") { edges { node { id } } } }`)
      const nodes = matches.edges.map(({ node }: any) => node)
      for (const [i, { deliveries }] of nodes.entries())
        assert.deepStrictEqual(deliveries, [
          { sink: "good", state: "DELIVERED", attempts: 1, deadLetter: null },
          { sink: "bad", state: "DEAD", attempts: 1, deadLetter: deadLetters.edges[i].node.id },
        ])
      const { id } = nodes[1]
      assert.deepStrictEqual(yield* ask(`{ match(id: "${id}") { ${fields} } none: match(id: "0") { id } }`), {
        match: nodes[1],
        none: null,
      })

      yield* resourcesOf(runtime).pauseNetwork("test")
      yield* resourcesOf(runtime).rewindNetwork("test", { primary: 1, secondary: 2_147_483_647 })
      const retracted = `{ match(id: "${id}") { retracted message { retracted } deliveries { retraction { state } } }
        held: matches(monitor: "all", last: 5) { edges { node { retracted } } }
        all: matches(monitor: "all", last: 5, includeRetracted: true) { edges { node { retracted } } } }`
      const { match, held, all } = yield* Effect.repeat(ask(retracted), {
        until: (data) => data.match.retracted === true && data.match.deliveries[0].retraction?.state === "DELIVERED",
      })
      assert.deepInclude(match, { retracted: true, message: { retracted: true } })
      assert.deepStrictEqual(
        [held, all].map(({ edges }) => edges.map(({ node }: any) => node.retracted)),
        [[false], [false, true]],
      )

      for (const [args, code] of [
        ["last: 0", "INVALID"],
        ["severity: []", "INVALID"],
        [`since: "2030-01-02T00:00:00Z", until: "2030-01-01T00:00:00Z"`, "INVALID"],
        [`before: "nonsense"`, "INVALID_POSITION"],
      ]) {
        const { errors } = yield* Effect.promise(() => graphql(url, `{ matches(${args}) { totalCount } }`, {}))
        assert.strictEqual(errors[0]?.extensions?.code, code, args)
      }
    }),
  )
})
