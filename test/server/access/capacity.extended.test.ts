/* What all callers of one scope can make a server hold. bench/readers/crowd.ts measures that with a small heap. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch, Layer, Redacted } from "effect"
import { WebSocket } from "ws"
import { Feed } from "../../../core/index.ts"
import type { Scope } from "../../../server/access/caller.ts"
import { graphql, webSocketClient } from "../../support/graphql.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { startRuntime } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { wait, waitUntil } from "../../support/wait.ts"
import { bearer, serve } from "./support.ts"

const PAGE = "{ matches(last: 1000) { nodes { id event } } }"

/** A server whose tokens are the names of the scopes. Its pages wait until `pages.allowed` opens. */
const start = Effect.fnUntraced(function* (sale: object = {}) {
  const chain = new ScriptedFeed()
  const runtime = yield* startRuntime({
    plugins: [scriptedSource(chain)],
    resources: {
      networks: [{ id: "shop", module: "scripted", config: {} }],
      monitors: [{ id: "sales", network: "shop", selector: { name: "Sale" }, sinks: [] }],
    },
  })
  chain.append([{ name: "Sale", value: 1n, ...sale }])
  yield* waitForCheckpoint(runtime, "shop", 1)
  const feed = yield* Effect.provideContext(Feed, runtime)
  const pages = { allowed: yield* Latch.make(), begun: 0 }
  const matches: typeof feed.matches = (request) => {
    pages.begun++
    return pages.allowed.whenOpen(feed.matches(request))
  }
  const url = yield* serve({
    authenticate: async (token) => {
      const scope = Redacted.value(token) as Scope
      return { name: scope, scope, ...(scope === "subscribe" && { monitors: ["sales"] }) }
    },
  }).pipe(Effect.provide(Layer.succeed(Feed, { ...feed, matches })), Effect.provideContext(runtime))
  yield* Effect.addFinalizer(() => pages.allowed.open)
  return { url, pages }
})

/** Sends operations over one WebSocket, and collects the code of each answer. */
const sendAll = Effect.fnUntraced(function* (url: string, token: Scope, count: number, variables = {}, query = PAGE) {
  let socket: WebSocket
  const client = webSocketClient(url, { connectionParams: bearer(token) })
  client.on("opened", (opened) => (socket = opened as WebSocket))
  yield* Effect.addFinalizer(() => Effect.sync(() => client.terminate()))
  const answers: Array<unknown> = []
  const sink = {
    next: ({ errors }: { readonly errors?: ReadonlyArray<any> }) => answers.push(errors?.[0].extensions.code ?? "OK"),
    error: (errors: unknown) => Array.isArray(errors) && answers.push(errors[0].extensions.code),
    complete: () => {},
  }
  for (let i = 0; i < count; i++) client.subscribe({ query, variables }, sink)
  return { answers, leave: () => socket.terminate() }
})

const countOf = (answers: ReadonlyArray<unknown>, code: string) => answers.filter((one) => one === code).length

describe("the queries of a scope", () => {
  it.live.each([
    ["subscribe", 5],
    ["read", 28],
    ["admin", 28],
  ] as const)("of %s run %i at once, and beyond 2,000 waiting ones they are refused", ([scope, atOnce]) =>
    Effect.gen(function* () {
      const { url, pages } = yield* start()
      const { answers } = yield* sendAll(url, scope, atOnce + 2_001)
      yield* waitUntil("one is refused", () => answers.length > 0, 30_000)
      assert.deepStrictEqual(answers, ["UNAVAILABLE"])
      yield* waitUntil("the first ones run", () => pages.begun >= atOnce)

      const refused = yield* wait(() => fetch(`${url}?query=${PAGE}`, { headers: bearer(scope) }))
      assert.deepStrictEqual([refused.status, refused.headers.get("retry-after")], [503, "5"])
      const ofOperator = yield* wait(() => graphql(url, "{ me { name } }", {}, bearer("operate")))
      assert.deepStrictEqual(ofOperator.data, { me: { name: "operate" } })
      assert.strictEqual(pages.begun, atOnce)

      yield* pages.allowed.open
      yield* waitUntil("all are answered", () => answers.length === atOnce + 2_001)
      assert.strictEqual(countOf(answers, "OK"), atOnce + 2_000)
    }),
  )

  it.live("do not run if their callers have left", () =>
    Effect.gen(function* () {
      const { url, pages } = yield* start()
      const crowd = yield* sendAll(url, "subscribe", 2_006)
      yield* waitUntil("the queue is full", () => crowd.answers.length > 0, 30_000)
      crowd.leave()

      // A query waits once the crowd has gone. Its caller then gives up too.
      let isWaiting = false
      while (!isWaiting) {
        const options = { headers: bearer("subscribe"), signal: AbortSignal.timeout(1_000) }
        isWaiting = (yield* wait(() => fetch(`${url}?query=${PAGE}`, options).catch(() => null))) === null
      }
      yield* wait(() => graphql(url, "{ me { name } }", {}, bearer("admin")))
      yield* pages.allowed.open
      const { data } = yield* wait(() => graphql(url, PAGE, {}, bearer("subscribe")))
      assert.lengthOf(data.matches.nodes, 1)
      assert.strictEqual(pages.begun, 5 + 1)
    }),
  )

  it.live("keep their room until the callers have received their results", () =>
    Effect.gen(function* () {
      const { url, pages } = yield* start({ name: "Sale", value: BigInt("9".repeat(100_000)) })
      yield* pages.allowed.open
      const copies = Array.from({ length: 29 }, (_, i) => `copy${i}: event`)
      const query = `{ matches(last: 1) { nodes { ${copies} } } }`
      const socket = new WebSocket(url.replace("http", "ws"), "graphql-transport-ws", { headers: bearer("subscribe") })
      yield* Effect.addFinalizer(() => Effect.sync(() => socket.terminate()))
      let results = 0
      socket.on("open", () => socket.send(JSON.stringify({ type: "connection_init" })))
      socket.on("message", (message) => {
        const { type } = JSON.parse(String(message))
        if (type === "next") results++
        if (type !== "connection_ack") return
        socket.pause()
        for (let id = 0; id < 60; id++)
          socket.send(JSON.stringify({ id: `${id}`, type: "subscribe", payload: { query } }))
      })
      // Each result has 2.9 MB, so 35 of them leave no room for another.
      yield* waitUntil("the room is taken", () => pages.begun >= 35)
      for (let i = 0; i < 20; i++) yield* wait(() => graphql(url, "{ me { name } }", {}, bearer("admin")))
      assert.isBelow(pages.begun, 45)
      socket.resume()
      yield* waitUntil("all have arrived", () => results === 60)
    }),
  )
})

it.live.each([
  ["queries that wait", PAGE],
  ["subscriptions", 'subscription { matches(after: "0") { position } }'],
] as const)("large %s cannot fill the heap", ([, query]) =>
  Effect.gen(function* () {
    const { url } = yield* start()
    const { answers } = yield* sendAll(url, "subscribe", 60, { unused: "x".repeat(900_000) }, query)
    yield* waitUntil("some are refused", () => answers.includes("UNAVAILABLE"), 30_000)
  }),
)
