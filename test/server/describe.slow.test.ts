import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Blockwatcher, layerSqlite } from "../../core/index.ts"
import { builtInDirectories } from "../../core/plugin/loader/builtin.ts"
import { GraphqlServer } from "../../server/http.ts"
import { EXAMPLES } from "../../server/http/graphiql-examples.ts"
import { graphql, graphqlData, subscribe } from "../support/graphql.ts"

const TRANSFER = { kind: "event", event: "event Transfer(address indexed from, address indexed to, uint256 value)" }

/** No monitor is enabled, so the node is never asked. */
const monitor = (id: string, more: object = {}) => ({
  id,
  network: "main",
  selector: TRANSFER,
  enabled: false,
  ...more,
})

const SUM = { type: "sum", of: "args.value", above: 100, window: "1h" }

const runtime = Blockwatcher.layer({
  storage: layerSqlite({ path: ":memory:" }),
  pluginDirectories: builtInDirectories,
  resources: {
    networks: [{ id: "main", module: "evm-rpc", config: { chain_id: 1, urls: ["http://127.0.0.1:1"] } }],
    lists: [{ id: "deposits", values: [] }],
    monitors: Array.from({ length: 200 }, (_, i) => monitor(`m${i}`, { sinks: [], ...(i === 199 && { gate: SUM }) })),
  },
})

const server = Layer.provide(
  GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 2_000 }),
  runtime,
)

const PUT = "mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }"

layer(server, { excludeTestServices: true })("what a console asks", (it) => {
  const test = (name: string, run: (url: string) => Promise<void>) =>
    it.effect(name, () => GraphqlServer.use(({ url }) => Effect.promise(() => run(url))))

  test("a search gives pages, and the cost of what is nested in them counts", async (url) => {
    const { searchMonitors } = await graphqlData(
      url,
      `{ searchMonitors(text: "M19", first: 1) {
      totalCount pageInfo { hasNextPage } edges { node { id network { monitorCount } } } } }`,
    )
    assert.deepStrictEqual(searchMonitors, {
      totalCount: 11,
      pageInfo: { hasNextPage: true },
      edges: [{ node: { id: "m19", network: { monitorCount: 200 } } }],
    })
    const nested = "{ searchMonitors { edges { node { network { monitors { network { monitors { id } } } } } } } }"
    assert.strictEqual((await graphql(url, nested)).errors[0]?.extensions?.code, "TOO_COMPLEX")
  })

  test("a search tells what a route would select, and refuses what a route would", async (url) => {
    const query = "query ($match: MatcherInput) { searchMonitors(match: $match) { totalCount } }"
    const found = await graphqlData(url, query, { match: { monitors: ["m19", "gone"], networks: null } })
    assert.strictEqual(found.searchMonitors.totalCount, 1)
    const { errors } = await graphql(url, query, { match: { monitors: [] } })
    assert.strictEqual(errors[0]?.extensions?.code, "INVALID")
    assert.include(errors[0]?.message, "match.monitors")
  })

  test("a monitor that is saved as it was read keeps its revision, also with a number as its limit", async (url) => {
    const { input, revision } = (await graphqlData(url, '{ monitor(id: "m199") { input revision } }')).monitor
    const revisionWith = async (above: string) => {
      const changed = { ...input, gate: { ...input.gate, above }, validateOnly: true }
      const put = "mutation ($input: MonitorInput!) { putMonitor(input: $input) { revision } }"
      return (await graphqlData(url, put, { input: changed })).putMonitor.revision
    }
    assert.strictEqual(await revisionWith(input.gate.above), revision)
    assert.notStrictEqual(await revisionWith("101"), revision)
  })

  test("an empty ifRevision only creates", async (url) => {
    const puts = { Sink: { id: "once", module: "log", config: {} }, List: { id: "once", values: [] } }
    for (const [kind, input] of Object.entries(puts)) {
      const put = () =>
        graphql(url, `mutation ($input: ${kind}Input!) { put${kind}(input: $input) { id } }`, {
          input: { ...input, ifRevision: "" },
        })
      assert.deepStrictEqual((await put()).errors, [])
      assert.strictEqual((await put()).errors[0]?.message, `${kind.toLowerCase()} "once" already exists`)
      await graphqlData(url, `mutation { delete${kind}(id: "once") }`)
    }
  })

  test("a search finds the monitors that reach a sink through a route", async (url) => {
    const count = async () =>
      (await graphqlData(url, '{ searchMonitors(sink: "routed") { totalCount } }')).searchMonitors.totalCount
    await graphqlData(url, 'mutation { putSink(input: { id: "routed", module: "log", config: {} }) { id } }')
    assert.strictEqual(await count(), 0)
    await graphqlData(
      url,
      'mutation { putRoute(input: { id: "two", match: { monitors: ["m1", "m2"] }, sinks: ["routed"] }) { id } }',
    )
    assert.strictEqual(await count(), 2)
  })

  test("a node that cannot be recognised is refused without its key", async (url) => {
    const query = "query ($module: String!, $url: String!) { recogniseNode(module: $module, url: $url) { config } }"
    const cases = [
      ["evm-rpc", url.replace("/graphql", "/k3y-of-the-provider"), /url: the node cannot be used/],
      ["evm-rpc", "env:NO_SUCH_NODE_URL", /url: secret env:NO_SUCH_NODE_URL/],
      ["evm-rpc", "", /url: the node's URL is not valid/],
      ["http-json", url, /module: cannot recognise/],
    ] as const
    for (const [module, node, message] of cases) {
      const { errors } = await graphql(url, query, { module, url: node })
      assert.match(errors[0]!.message, message)
      assert.notInclude(JSON.stringify(errors), "k3y")
    }
  })

  test("GraphiQL's queries run", async (url) => {
    for (const example of EXAMPLES) if (!/^(mutation|subscription) /m.test(example)) await graphqlData(url, example)
  })

  test("plugins have schemas", async (url) => {
    const { plugins } = await graphqlData(url, "{ plugins { name destination configSchema selectorSchema } }")
    const [slack, evm] = ["slack", "evm-rpc"].map((name) => plugins.find((one: any) => one.name === name))
    assert.deepInclude(slack, { destination: true, selectorSchema: null })
    assert.deepNestedInclude(evm, {
      destination: false,
      "configSchema.required": ["chain_id"],
      "configSchema.properties.confirmations.default": 12,
      "selectorSchema.anyOf[0].properties.kind.enum": ["event"],
    })
  })

  test("the checker accepts every described field, and agrees on its type", async (url) => {
    const DESCRIBE = `query ($network: ID!, $selector: JSON!) { describeSelector(network: $network, selector: $selector) }`
    const selector = { kind: "event", event: "event E(uint8, bool in, (address maker, bytes data)[] orders)" }
    const { fields, functions, lists } = (await graphqlData(url, DESCRIBE, { network: "main", selector }))
      .describeSelector
    assert.includeDeepMembers(fields, [
      { path: 'args["in"]', type: "bool", optional: false },
      { path: "args.orders[0].maker", type: "address", optional: false },
    ])
    assert.deepInclude(functions, { name: "units", receiver: null, signature: "units(string, int)", result: "int" })
    assert.deepStrictEqual(lists, ["deposits"])
    for (const { path, type } of fields) {
      const { errors } = await graphql(url, PUT, { input: monitor("x", { selector, predicate: `[${path}]` }) })
      assert.include(errors[0]!.message, `the predicate is a list<${type}>;`, path)
    }
    for (const [variables, code] of [
      [{ network: "nope", selector }, "NOT_FOUND"],
      [{ network: "main", selector: { kind: "event", event: "nonsense(" } }, "INVALID"],
      [{ network: "main", selector: [] }, "INVALID"],
    ] as const) {
      assert.strictEqual((await graphql(url, DESCRIBE, variables)).errors[0]?.extensions?.code, code)
    }
  })

  const BEFORE = "// größer 😀\r\n'é😀' != '' &&\n  "

  /** The path of each problem, and the part of the source that it marks. */
  const marked = async (url: string, operation: string, input: object, source: string) => {
    const { errors } = await graphql(url, operation, { input })
    return errors[0]!.extensions!.problems!.map(({ path, start, end }) => [path, source.slice(start, end)])
  }

  test("a problem in a predicate marks the wrong word", async (url) => {
    for (const [written, ...words] of [
      ["args.valeu > 1 && vlaue > 1", "valeu", "vlaue"],
      ["args['é😀'] > 1", "'é😀'"],
      ["sise(name) > 1", "sise"],
      ["(name) // startWith\n . startWith('a')", "startWith"],
      ["args.to == '0x12'", "'0x12'"],
      ["args.value == name", "args.value == name"],
      ["args.to in list('nope')", "'nope'"],
      ["args.value = 1", "="],
      ["args.value > 😀", "😀"],
      ["größe > 1", "öße"],
      ["true and false", "and"],
      ["not true", "not"],
      ["args.value >", ""],
    ]) {
      const predicate = BEFORE + written
      const found = await marked(url, PUT, monitor("x", { predicate, validateOnly: true }), predicate)
      assert.deepStrictEqual(
        found,
        words.map((word) => ["predicate", word]),
        written,
      )
    }
  })

  test("also in a gate, a test and a backtest", async (url) => {
    const source = `${BEFORE}args.to in list('nope')`
    const gated = monitor("x", { gate: { type: "EDGE", resolves: source } })
    assert.deepStrictEqual(await marked(url, PUT, gated, source), [["gate.resolves", "'nope'"]])
    const by = monitor("x", { gate: { type: "EDGE", by: "args.too" } })
    assert.deepStrictEqual(await marked(url, PUT, by, "args.too"), [["gate.by", "too"]])
    const distinct = monitor("x", { gate: { type: "THRESHOLD", count: 2, window: "1h", distinct: "args.too" } })
    assert.deepStrictEqual(await marked(url, PUT, distinct, "args.too"), [["gate.distinct", "too"]])

    const predicate = `${BEFORE}args.valeu > 1`
    const input = monitor("x", { predicate })
    const tried = "query ($input: MonitorInput!) { testMonitor(input: $input, block: 1) { id } }"
    assert.deepStrictEqual(await marked(url, tried, input, predicate), [["predicate", "valeu"]])
    const backtest = subscribe(
      url,
      `subscription ($input: MonitorInput) { backtest(input: $input, last: "5") { __typename } }`,
      { input },
    )
    const [error] = await backtest
      .next()
      .catch((errors) => errors)
      .finally(backtest.close)
    const start = predicate.indexOf("valeu")
    assert.deepInclude(error.extensions.problems[0], { start, end: start + 5 })
  })

  test("a check gives problems as data, and writes nothing", async (url) => {
    const CHECK = `query ($input: MonitorInput!) { checkMonitor(input: $input) { warning problems { path start end } } }`
    const check = async (more: object) =>
      (await graphqlData(url, CHECK, { input: monitor("draft", more) })).checkMonitor
    assert.deepStrictEqual(await check({ predicate: "args.valeu > 1" }), {
      warning: null,
      problems: [{ path: "predicate", start: 5, end: 10 }],
    })
    assert.include((await check({})).warning, "reaches no sink")
    const stored = await graphqlData(
      url,
      `{ monitor(id: "draft") { id } auditLog(resource: "draft") { edges { cursor } } }`,
    )
    assert.deepStrictEqual(stored, { monitor: null, auditLog: { edges: [] } })
  })

  test("a monitor's input can be put again without a change", async (url) => {
    const put = async (input: object) =>
      (await graphqlData(url, PUT.replace("{ id }", "{ input revision }"), { input })).putMonitor
    for (const more of [
      {},
      { sinks: [], gate: { type: "THRESHOLD", count: 2, windowMs: 1500 } },
      { title: "T", severity: "INFO", labels: { a: "b" }, message: "m", predicate: "true" },
      { gate: { type: "SUM", of: "args.value", above: "5", window: "1h", by: "args.to" } },
    ]) {
      const stored = await put(monitor("again", more))
      assert.containsAllKeys(stored.input, ["id", ...Object.keys(more)])
      assert.deepStrictEqual(await put(stored.input), stored)
    }
  })

  test("a preview words a match with a template that is not stored", async (url) => {
    const PREVIEW = `query ($input: MonitorInput!, $payloads: [String!]!) {
      previewMessage(input: $input, payloads: $payloads) { problem message { title text } } }`
    const payload = JSON.stringify({ id: "a", monitor: "old", network: "main", event: { args: { value: "1500000" } } })
    const preview = (message: string, payloads = [payload]) =>
      graphql(url, PREVIEW, { input: monitor("draft", { message }), payloads })
    assert.deepStrictEqual((await preview("{{ event.args.value | units(6) }} left")).data.previewMessage, {
      problem: null,
      message: { title: "draft", text: "1.5 left" },
    })
    assert.include((await preview("{{ event.no.such }}")).data.previewMessage.problem, "the default sentence is used")
    for (const payloads of [[], ["{"], ["{}"], ["[".repeat(100_000)]])
      assert.strictEqual((await preview("x", payloads)).errors[0]?.extensions?.code, "INVALID")
  })

  test("a subscription reports changes", async (url) => {
    const changes = subscribe(url, "subscription { changes { kind id: resource what } }")
    try {
      assert.deepStrictEqual(await changes.next(), { changes: [] })
      await graphqlData(url, `mutation { deleteMonitor(id: "m0") }`)
      let batch
      do batch = (await changes.next()).changes
      while (batch[0].kind !== "MONITOR")
      assert.deepStrictEqual(batch[0], { kind: "MONITOR", id: "m0", what: "DELETED" })
    } finally {
      await changes.close()
    }
  })
})
