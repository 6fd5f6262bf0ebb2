import { join } from "node:path"
import { afterEach, assert, beforeEach, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { WebSocket } from "ws"
import { graphql, graphqlData, type GraphqlError, webSocketClient } from "../support/graphql.ts"
import { launchNode } from "../support/process.ts"
import { deadLetter, emitted, match, monitor } from "./fake-engine.ts"
import { serveFake } from "./serve-fake.ts"

let server: Awaited<ReturnType<typeof serveFake>>
beforeEach(async () => {
  server = await serveFake()
  server.engine.monitors = Array.from({ length: 300 }, (_, i) => monitor({ id: `m${i}` }))
})
afterEach(() => server.close())

type Variables = Record<string, unknown>

const post = (body: string, accept = "application/json") =>
  fetch(server.url, { method: "POST", headers: { "content-type": "application/json", accept }, body })

/** The errors of an operation that is refused, by transport. */
const TRANSPORTS: Record<string, (query: string, variables: Variables) => Promise<ReadonlyArray<GraphqlError>>> = {
  HTTP: async (query, variables) => (await graphql(server.url, query, variables)).errors,
  SSE: async (query, variables) => {
    const text = await (await post(JSON.stringify({ query, variables }), "text/event-stream")).text()
    return JSON.parse(/^data: (.+)$/m.exec(text)![1]!).errors ?? []
  },
  WebSocket: async (query, variables) => {
    const client = webSocketClient(server.url)
    const errors = await client
      .iterate({ query, variables })
      .next()
      .then(
        () => [],
        (refusal: ReadonlyArray<GraphqlError>) => refusal,
      )
    await client.dispose()
    return errors
  },
}

const assertRefused = async (limit: RegExp, query: string, variables: Variables = {}) => {
  for (const [name, send] of Object.entries(TRANSPORTS)) {
    const errors = await send(query, variables)
    assert.deepEqual(
      errors.map(({ extensions }) => extensions?.code),
      ["TOO_COMPLEX"],
      `${name}: ${query.slice(0, 80)}`,
    )
    assert.match(errors[0]!.message, limit)
  }
}

const COST = /more than 25 MB/
const aliased = (count: number, field: string) => Array.from({ length: count }, (_, i) => `a${i}: ${field}`).join(" ")
const addresses = (count: number) => Array.from({ length: count }, (_, i) => `0x${String(i).padStart(40, "0")}`)
const CUBED = "monitors { network { monitors { network { monitors { id } } } } }"

describe("the cost of an operation", () => {
  it("counts the real lengths of lists, also through fragments and variables", async () => {
    await assertRefused(COST, `{ ${CUBED} }`)
    const query = `query ($all: Boolean!) { monitors { id ...A @include(if: $all) } }
      fragment A on Monitor { network { monitors { ... on Monitor { network { monitors { id } } } } } }`
    await assertRefused(COST, query, { all: true })
    assert.lengthOf((await graphqlData(server.url, query, { all: false })).monitors, 300)
    server.engine.monitors.length = 3
    assert.lengthOf((await graphqlData(server.url, `{ ${CUBED} }`)).monitors, 3)
  })

  it("counts the real size of values and of aliases", async () => {
    server.engine.monitors[0] = monitor({ id: "m0", selector: { address: addresses(30_000) } })
    await assertRefused(COST, `{ monitor(id: "m0") { ${aliased(30, "selector")} } }`)
    await assertRefused(COST, `{ monitors { network { monitors { selector } } } }`)
    await assertRefused(COST, `{ monitors { ${"x".repeat(200_000)}: id } }`)
    await graphqlData(server.url, `{ monitor(id: "m1") { ${aliased(30, "selector")} } monitors { selector } }`)
  })

  it("counts pages whose size is a variable, and the items of subscriptions", async () => {
    const pages = `query ($first: Int) { ${aliased(30, "matches(first: $first) { edges { node { id event } } }")} }`
    await assertRefused(COST, pages, { first: 1000 })
    await graphqlData(server.url, pages, { first: 50 })
    await assertRefused(COST, `subscription { feed { ... on MatchEmitted { match { ${aliased(30, "event")} } } } }`)
    assert.strictEqual(server.engine.running, 0)
  })

  it("counts introspection", async () => {
    await assertRefused(COST, `{ __schema { types { fields { ${"x".repeat(200_000)}: name } } } }`)
  })

  it("refuses a mutation before it changes anything, and counts what it would store", async () => {
    await assertRefused(COST, `mutation { deleteSink(id: "alerts") pauseNetwork(id: "devnet") { ${CUBED} } }`)
    const put = `mutation ($input: MonitorInput!) {
      putMonitor(input: $input) { network { monitors { network { monitors { selector } } } } } }`
    const input = { id: "new", network: "devnet", selector: { address: addresses(20_000) }, sinks: [] }
    await assertRefused(COST, put, { input })
    assert.deepEqual(server.engine.calls, [])
    const { putMonitor } = await graphqlData(server.url, put, { input: { ...input, selector: {} } })
    assert.lengthOf(putMonitor.network.monitors, 301)
  })

  it("is checked again when stored events are larger than assumed", async () => {
    const event = { input: "0".repeat(1_900_000) }
    server.engine.items = [{ ...emitted(1), match: match(1, { event }) }]
    server.engine.letters = [{ ...deadLetter(1), payload: JSON.stringify({ event }) }]
    for (const query of [
      `{ matches(first: 1) { edges { node { ${aliased(30, "event")} } } } }`,
      `{ ${aliased(30, `deadLetters(network: "devnet", first: 1) { totalCount }`)} }`,
    ]) {
      const { data, errors } = await graphql(server.url, query)
      assert.notExists(data)
      assert.strictEqual(errors[0]?.extensions?.code, "TOO_COMPLEX")
    }
  })

  it("cannot be multiplied by a batch", async () => {
    const response = await post(JSON.stringify([{ query: "{ monitors { id } }" }, { query: "{ monitors { id } }" }]))
    assert.deepEqual([response.status, server.engine.reads], [400, 0])
  })
})

describe("nested input", () => {
  const NESTING = /nested more than 256 levels/
  const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth)

  it("is refused in a literal, a selection and a variable", async () => {
    const put = (config: string) => `putSink(input: { id: "s", module: "log", config: ${config} }) { id }`
    await assertRefused(NESTING, `mutation { ${put(`{ a: ${nested(1900)} }`)} }`)
    await assertRefused(NESTING, `mutation { ${put(`{ a: ${nested(100_000)} }`)} }`)
    await assertRefused(NESTING, `{ __type(name: "Sink") { ${"ofType { ".repeat(1000)} name ${"}".repeat(1000)} } }`)
    await assertRefused(NESTING, `mutation ($config: JSON!) { ${put("$config")} }`, {
      config: JSON.parse(nested(1000)),
    })
    const deep = await post(
      `{"query":"query ($id: ID!) { sink(id: $id) { id } }","variables":{"id":${nested(200_000)}}}`,
    )
    assert.match(await deep.text(), NESTING)
    assert.deepEqual(server.engine.calls, [])
  })

  it("closes a WebSocket if it is not part of an operation", async () => {
    const socket = new WebSocket(server.url.replace("http", "ws"), "graphql-transport-ws")
    socket.on("open", () => socket.send(`{"type":"ping","payload":{"a":${nested(100_000)}}}`))
    const closed = await new Promise<string>((resolve) => socket.on("close", (code, why) => resolve(`${code} ${why}`)))
    assert.strictEqual(closed, "4400 The message is nested more than 256 levels deep, which is the limit")
  })
})

it("names the limit of a request's size", async () => {
  const { errors } = await graphql(server.url, "{ sinks { id } }", { filler: "x".repeat(1_000_000) })
  assert.match(errors[0]!.message, /larger than 1000000 bytes/)
})

it("does not repeat a large variable for each of its unknown fields", async () => {
  const input = Object.fromEntries(Array.from({ length: 20_000 }, (_, i) => [`k${i}`, i]))
  const { errors } = await graphql(server.url, "mutation ($input: SinkInput!) { putSink(input: $input) { id } }", {
    input,
  })
  assert.lengthOf(errors, 20)
  assert.isBelow(JSON.stringify(errors).length, 10_000)
})

it("refuses variables in a URL that are not JSON", async () => {
  const response = await fetch(`${server.url}?query={sinks{id}}&variables=${"[".repeat(3000)}`)
  assert.strictEqual(response.status, 400)
  assert.include(await response.text(), "is not valid JSON")
})

describe("a server with 10,000 monitors", () => {
  /** Operations whose memory goes into text, and into the objects of a mutation's result. */
  const SHAPES: ReadonlyArray<(count: number) => string> = [
    (count) => `{ monitors { ${aliased(count, "selector")} } }`,
    (count) => `mutation { pauseNetwork(id: "devnet") { monitors { ${aliased(count, "sinks { id }")} } } }`,
  ]

  it.live("answers ordinary queries, and the largest that are admitted, in a heap of 200 MB", () =>
    Effect.gen(function* () {
      const program = join(import.meta.dirname, "many-monitors.ts")
      const child = yield* launchNode(["--max-old-space-size=200", program], { cwd: import.meta.dirname, env: {} })
      yield* child.waitUntil("it listens", () => child.output.stdout.endsWith("graphql\n"))
      const url = child.output.stdout.trim().split(" ").at(-1)!
      yield* Effect.promise(async () => {
        const all = await graphqlData(url, "{ monitors { id selector error network { id } sinks { id } } }")
        assert.deepEqual(all.monitors.at(-1).sinks, [{ id: "s19" }, { id: "s0" }])
        assert.lengthOf((await graphqlData(url, "{ networks { monitors { id } } }")).networks[0].monitors, 10_000)
        for (const shape of SHAPES) {
          let count = 15
          const codeAt = async () => (await graphql(url, shape(count))).errors[0]?.extensions?.code
          let code = await codeAt()
          for (; code === "TOO_COMPLEX"; code = await codeAt()) count--
          assert.isUndefined(code)
          assert.isTrue(count > 5 && count < 15, `${shape(1)} is admitted ${count} times`)
        }
      })
    }),
  )
})
