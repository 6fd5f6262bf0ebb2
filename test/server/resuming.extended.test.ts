import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { EventSource } from "undici"
import { GraphqlServer } from "../../server/http.ts"
import { graphql, graphqlData, subscribe, webSocketClient } from "../support/graphql.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { allTransfers, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { waitFor, waitUntil } from "../support/wait.ts"

/** A server on a new database, with the monitor `all` on the network `test`. */
const startServer = Effect.gen(function* () {
  const feed = new ScriptedFeed()
  const networks = ["test", "other"].map((id) => ({ id, module: "scripted", config: {} }))
  const runtime = yield* startRuntime({
    plugins: [scriptedSource(feed)],
    resources: { networks, monitors: [allTransfers([])] },
  })
  const listen = Effect.fnUntraced(function* (port: number) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const layer = GraphqlServer.layer({ host: "127.0.0.1", port, token: null, closeTimeoutMs: 100 })
    const services = yield* Effect.provideContext(Layer.buildWithScope(Layer.fresh(layer), scope), runtime)
    return { ...Context.get(services, GraphqlServer), close: Scope.close(scope, Exit.void) }
  })
  let server = yield* listen(0)
  const pay = Effect.fnUntraced(function* (...values: ReadonlyArray<number>) {
    feed.append(values.map(transfer))
    yield* waitForCheckpoint(runtime, "test", feed.blocks.length)
  })
  return {
    url: server.url,
    resources: resourcesOf(runtime),
    ask: (query: string) => Effect.promise(() => graphqlData(server.url, query)),
    pay,
    payWhileDown: Effect.fnUntraced(function* (...values: ReadonlyArray<number>) {
      yield* server.close
      yield* pay(...values)
      server = yield* listen(server.address.port)
    }),
  }
})

/** Returns the events of an EventSource, once it is connected. */
const listenTo = Effect.fnUntraced(function* (url: string, field: string) {
  const address = `${url}?${new URLSearchParams({ query: `subscription { item: ${field} }` })}`
  const source = new EventSource(address, { node: { reconnectionTime: 20 } })
  yield* Effect.addFinalizer(() => Effect.sync(() => source.close()))
  const events = { open: [] as Array<any>, next: [] as Array<any>, warning: [] as Array<any> }
  for (const [name, seen] of Object.entries(events))
    source.addEventListener(name, (event: any) => seen.push(JSON.parse(event.data ?? "null")))
  yield* waitUntil("it is connected", () => events.open.length > 0)
  return events
})

/** Posts a subscription, and returns what the server sends up to this text. */
const readUntil = (url: string, query: string, end: string, headers: object = {}) =>
  Effect.promise(async () => {
    const response = await fetch(url, {
      method: "POST",
      headers: { "content-type": "application/json", accept: "text/event-stream", ...headers },
      body: JSON.stringify({ query }),
    })
    let text = ""
    for await (const chunk of response.body!.pipeThrough(new TextDecoderStream()))
      if ((text += chunk).includes(end)) break
    return text
  })

describe("a position of another database", () => {
  it.live("is refused by subscriptions and pages, also where this feed is longer", () =>
    Effect.gen(function* () {
      const [old, { url, pay }] = [yield* startServer, yield* startServer]
      yield* old.pay(1, 2, 3, 4, 5)
      yield* pay(1, 2, 3, 4, 5, 6, 7)
      for (const network of ["", `network: "test"`]) {
        const { matches } = yield* old.ask(
          `{ matches(${network} first: 9) { edges { cursor } pageInfo { endCursor } } }`,
        )
        const live = subscribe(old.url, `subscription { feed(${network} after: "0") { position } }`)
        const { feed } = yield* Effect.promise(() => live.next().finally(live.close))
        for (const position of [feed.position, matches.edges[1].cursor, matches.pageInfo.endCursor]) {
          const resumed = subscribe(url, `subscription { feed(${network} after: "${position}") { position } }`)
          const errors = yield* Effect.promise(() =>
            resumed
              .next()
              .catch((all) => all)
              .finally(resumed.close),
          )
          assert.strictEqual(errors[0]?.extensions.code, "INVALID_POSITION")
          for (const side of ["after", "before"]) {
            const query = `{ matches(${network} ${side}: "${position}") { edges { cursor } } }`
            const page = yield* Effect.promise(() => graphql(url, query))
            assert.strictEqual(page.errors[0]?.extensions?.code, "INVALID_POSITION")
          }
          const query = `subscription { feed(${network} after: "0") { position } }`
          assert.include(yield* readUntil(url, query, "}}", { "last-event-id": position }), "INVALID_POSITION")
        }
      }
    }),
  )
})

describe("an EventSource that reconnects", () => {
  it.live.each([
    ["matches { match { event } }", [2, 3, 4, 5, 6]],
    [`feed(network: "test") { ... on MatchEmitted { match { event message { text } } } }`, [2, 3, 4, 5, 6]],
    [`matches(after: "0") { position match { event } }`, [1, 2, 3, 4, 5, 6]],
  ] as const)("gets each match once, also before its first event: %s", ([field, expected]) =>
    Effect.gen(function* () {
      const { url, pay, payWhileDown } = yield* startServer
      yield* pay(1)
      const events = yield* listenTo(url, field)
      const values = () => events.next.flatMap(({ data }) => data.item.match?.event.args.value ?? []).map(Number)
      for (const [missed, live] of [
        [[2, 3], 4],
        [[5], 6],
      ] as const) {
        const connections = events.open.length
        yield* payWhileDown(...missed)
        yield* waitUntil("it is connected again", () => events.open.length > connections)
        yield* pay(live)
        yield* waitUntil("the live match arrives", () => values().includes(live))
      }
      assert.deepStrictEqual(values(), [...expected])
      assert.isEmpty(events.warning)
    }),
  )
})

describe("a subscription that can get nothing", () => {
  it.live("is told so apart from its results, and is a fault for as long as its monitor is missing", () =>
    Effect.gen(function* () {
      const { url, ask, pay, resources } = yield* startServer
      const untilFaults = (count: number) =>
        waitFor(
          `${count} faults`,
          ask("{ faults { cause text } }"),
          ({ faults }) =>
            faults.filter(({ cause, text }: any) => cause === "subscription_unmatched" && text.includes('"later"'))
              .length === count,
        )
      const client = webSocketClient(url)
      yield* Effect.addFinalizer(() => Effect.promise(async () => client.dispose()))
      const warnings: Array<any> = []
      client.on("ping", (_, payload) => warnings.push(payload?.["warning"]))
      const results = client.iterate({ query: `subscription { matches(monitor: "later") { match { monitor } } }` })
      yield* waitUntil("it is warned", () => warnings.length === 1)
      assert.strictEqual(warnings[0].code, "NOT_FOUND")
      assert.include(warnings[0].message, 'monitor "later" does not exist')
      yield* untilFaults(1)

      yield* resources.putMonitor(allTransfers([], { id: "later" }))
      yield* untilFaults(0)
      yield* pay(1)
      const first = yield* Effect.promise(() => results.next())
      assert.deepStrictEqual(first.value, { data: { matches: { match: { monitor: "later" } } } })

      yield* resources.deleteMonitor("later")
      yield* waitUntil("it is warned again", () => warnings.length === 2)
      yield* untilFaults(1)
      yield* Effect.promise(() => results.return!())
      yield* untilFaults(0)
    }),
  )

  it.live("is told so over server-sent events", () =>
    Effect.gen(function* () {
      const { url } = yield* startServer
      for (const [field, message] of [
        [`retractions(monitor: "a\\n\\nb")`, 'monitor "a\\n\\nb" does not exist'],
        [`feed(network: "tset")`, 'network "tset" does not exist'],
        [`checkpoints(network: "tset")`, 'network "tset" does not exist'],
        [`matches(network: "other", monitor: "all")`, 'monitor "all" watches network "test", not "other"'],
      ]) {
        const events = yield* listenTo(url, `${field} { network }`)
        yield* waitUntil("it is warned", () => events.warning.length > 0)
        assert.include(events.warning[0].message, message)
        assert.isEmpty(events.next)
        const posted = yield* readUntil(url, `subscription { ${field} { network } }`, "}\n")
        assert.include(posted, `\n: warning ${JSON.stringify(events.warning[0])}\n`)
        assert.notInclude(posted, "event:")
      }
    }),
  )
})
