import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Operation, transports } from "../access/support.ts"
import { startApi } from "./api.ts"

const SECRET = "s3cret"

/** The only error of an operation, which must be the same over HTTP and WebSocket, and when it is sent again. */
const errorOf = (url: string, operation: Operation) =>
  Effect.promise(async () => {
    const found: Array<string> = []
    for (const send of [transports.http, transports.webSocket, transports.http]) {
      const { errors = [] } = await send(url, "any", operation)
      found.push(errors.map(({ extensions, message }) => `${extensions?.code}: ${message}`).join("\n"))
    }
    assert.deepStrictEqual(found, [found[0], found[0], found[0]])
    assert.notInclude(found[0]!, SECRET)
    return found[0]!
  })

const NETWORK = { network: "x" }

/** A mistake: the kind of resource, the keys inline and as JSON, the path of the wrong key, and the fix. */
const MISTAKES: ReadonlyArray<readonly [kind: string, inline: string, json: object, path: string, fix: RegExp]> = [
  ["Monitor", 'network: "x", severity: HIGH', { ...NETWORK, severity: "HIGH" }, "severity", /CRITICAL, INFO, WARNING/],
  ["Sink", `buffer: "${SECRET}"`, { buffer: SECRET }, "buffer", /DURABLE, MEMORY/],
  ["Sink", 'concurrency: "2"', { concurrency: "2" }, "concurrency", /whole number without quotes/],
  ["Sink", `validateOnly: "${SECRET}"`, { validateOnly: SECRET }, "validateOnly", /true or false/],
  ["Sink", 'plugin: "log"', { plugin: "log" }, "plugin", /Write an object.* log, /],
  ["Sink", "plugin: { log: { lvl: 1 } }", { plugin: { log: { lvl: 1 } } }, "plugin.log", /level/],
  [
    "Sink",
    `plugin: { slack: { token: ["${SECRET}"] } }`,
    { plugin: { slack: { token: [SECRET] } } },
    "plugin.slack.token",
    /in quotes/,
  ],
  [
    "Monitor",
    `network: "x", select: { evm_rpc: { event: "event ${SECRET}()" } }`,
    { ...NETWORK, select: { evm_rpc: { event: `event ${SECRET}()` } } },
    "select.evm_rpc.event",
    /Write an object.* address, /,
  ],
  [
    "Route",
    'sinks: ["x"], match: { severity: [INFO, HIGH] }',
    { sinks: ["x"], match: { severity: ["INFO", "HIGH"] } },
    "match.severity[1]",
    /CRITICAL/,
  ],
  ["Silence", `match: {}, until: "${SECRET}"`, { match: {}, until: SECRET }, "until", /2026-01-31T12:00:00Z/],
]

it.live("a value of the wrong type gets its path and the fix, inline and in a variable", () =>
  Effect.gen(function* () {
    const { url } = yield* startApi()
    for (const [kind, inline, json, path, fix] of MISTAKES) {
      for (const operation of [
        { query: `mutation { put${kind}(input: { id: "x", ${inline} }) { id } }` },
        {
          query: `mutation ($input: ${kind}Input!) { put${kind}(input: $input) { id } }`,
          variables: { input: { id: "x", ...json } },
        },
      ]) {
        const error = yield* errorOf(url, operation)
        assert.include(error, `input.${path}`)
        assert.match(error, fix)
        assert.match(error, /^GRAPHQL_VALIDATION_FAILED: [^\n]+$/)
      }
    }
  }),
)

it.live("every mistake in an operation or its variables has a code", () =>
  Effect.gen(function* () {
    const { url } = yield* startApi()
    const sink = "query ($id: ID!) { sink(id: $id) { id } }"
    const large = { id: "x", config: { text: "x".repeat(50_000) }, modul: "log" }
    for (const operation of [
      { query: sink },
      { query: sink, variables: { id: null } },
      { query: sink, variables: { id: { key: SECRET } } },
      { query: 'query ($id: ID = "x") { sink(id: $id) { id } }', variables: { id: null } },
      { query: "mutation ($input: SinkInput!) { putSink(input: $input) { id } }", variables: { input: large } },
    ]) {
      assert.match(yield* errorOf(url, operation), /^GRAPHQL_VALIDATION_FAILED: /)
    }
    assert.match(yield* errorOf(url, { query: "{ sinks {" }), /^GRAPHQL_PARSE_FAILED: /)

    const subscription = { query: "subscription ($a: String) { feed(after: $a) { position } }", variables: { a: [] } }
    for (const send of [transports.sse, transports.webSocket]) {
      const { errors } = yield* Effect.promise(() => send(url, "any", subscription))
      assert.strictEqual(errors[0].extensions?.code, "GRAPHQL_VALIDATION_FAILED")
    }
  }),
)

it.live("a put without its plugin or selector names the typed form", () =>
  Effect.gen(function* () {
    const { refusal } = yield* startApi()
    assert.match(yield* refusal("put", "sink", {}), /^INVALID: .*plugin: is missing.*plugin: \{ webhook: /s)
    assert.match(yield* refusal("put", "network", {}), /^INVALID: .*plugin: is missing.*plugin: \{ evm_rpc: /s)
    for (const input of [NETWORK, { ...NETWORK, select: null }])
      assert.match(yield* refusal("put", "monitor", input), /^INVALID: .*select: is missing.*select: \{ evm_rpc: /s)
  }),
)
