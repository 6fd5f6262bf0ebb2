import { assert, layer } from "@effect/vitest"
import { Effect, Layer, Logger, Redacted } from "effect"
import { Blockwatcher, layerSqlite } from "../../../core/index.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import { GraphqlServer } from "../../../server/http.ts"
import { graphql, webSocketClient } from "../../support/graphql.ts"

const KEY = "sk_4eC39HqLyj"
const config = { url: "https://example.org", headers: { authorization: `Bearer ${KEY}; "x" at "y"` } }
const sink = { id: "s", module: "webhook", config }
const PUT = "mutation ($input: SinkInput!) { putSink(input: $input) { __typename } }"
const put = (fields: string) => `mutation { putSink(input: { id: "s", ${fields} }) { __typename } }`

const log: Array<string> = []

const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: Redacted.make("t"), closeTimeoutMs: 100 }).pipe(
  Layer.provide(Blockwatcher.layer({ storage: layerSqlite({ path: ":memory:" }), plugins: [webhook] })),
  Layer.provide(Logger.layer([Logger.map(Logger.formatSimple, (line) => void log.push(line))])),
)
const headers = { authorization: "Bearer t" }

const CASES: ReadonlyArray<readonly [query: string, input: unknown, says: string]> = [
  [PUT, { ...sink, modul: "x" }, '"modul"'],
  [PUT, { config }, '"id"'],
  [PUT, { ...sink, 'a", found: 1.': "x" }, "unknown field"],
  [PUT, { ...sink, retry: 4321 }, '"RetryInput" to be an object. Write an object'],
  [PUT, { id: "s", config }, "module: is missing"],
  [PUT, JSON.stringify(sink), "SinkInput"],
  [PUT, { ...sink, module: config }, '*** at "input.module"; String cannot represent'],
  [PUT, { ...sink, concurrency: KEY }, "input.concurrency"],
  [PUT, { ...sink, concurrency: 1.5 }, "non-integer value: 1.5"],
  [PUT, { ...sink, buffer: KEY }, "BufferType"],
  [PUT, { ...sink, buffer: "MEMROY" }, 'Did you mean the enum value "MEMORY"'],
  [PUT, { ...sink, config: JSON.stringify({ headers: config.headers }) }, "config"],
  [PUT, { ...sink, config: { ...config, headers: `Bearer ${KEY}` } }, "config.headers"],
  [PUT, { ...sink, config: { ...config, headers: { [`Authorization: Bearer ${KEY}`]: "" } } }, "header name"],
  [PUT, { ...sink, config: { url_secret: KEY, signing_secrets: KEY } }, "config.signing_secrets"],
  [put(`config: {}, module: { key: "${KEY}" }`), null, "String cannot represent"],
  [put(`config: {}, module: ${KEY}`), null, "string value: ***. Write it in quotes."],
  [`{ sink(id: ${KEY}) { id } }`, null, "value: ***. Write it in quotes."],
  [put(`config: {}, module: 1234`), null, "string value: ***. Write it in quotes."],
  [put(`config: {}, module: "m", buffer: "${KEY}"`), null, "BufferType"],
  [put(`config: {}, module: "m", buffer: "MEMORY"`), null, '"MEMORY"? Write it without quotes.'],
  [put(`config: {}, module: "m", retry: ["${KEY}"]`), null, "RetryInput"],
  [put(`config: { key: "${KEY}" }, modul: "m"`), null, 'unknown field "modul". Did you mean "module"? Its keys'],
  [put(`config: { key: "${KEY}" }, other: "m"`), null, 'unknown field "other". Its keys'],
  [`mutation { putSink(input: { config: { key: "${KEY}" } }) { id } }`, null, 'required field "id". Its keys'],
  [`mutation ($a: SinkInput! = { config: { key: "${KEY}" } }) { putSink(input: $a) { id } }`, null, 'field "id".'],
  [put(`plugin: { webhook: { url: "${KEY}" } }, concurrency: ["${KEY}"]`), null, "input.concurrency: Int cannot"],
  [put(`config: { pin: .4321 }`), null, 'before ".", did you mean ***?'],
  [put(`config: { key "${KEY}" }`), null, 'Expected ":", found String ***'],
  [put(`config: { key """\n${KEY}\n""" }`), null, "BlockString ***"],
  [put(`config: { key ${KEY} }`), null, "found Name ***"],
  [`mutation { recheckNetwork(id: "n", from: "${KEY}") { found } }`, null, "BigInt"],
  [put(`config: { password: 12345678901234567890 }`), null, "JSON: this number would lose digits"],
  [
    `mutation ($input: BigInt!) { recheckNetwork(id: "n", from: $input) { found } }`,
    2 ** 60,
    "BigInt: this number has",
  ],
]

layer(server, { excludeTestServices: true })("an error does not repeat the input", (it) => {
  const assertHidden = (answer: unknown, says: string) => {
    assert.notInclude(JSON.stringify([answer, log]), KEY.slice(0, 6))
    assert.include(JSON.stringify(answer), JSON.stringify(says).slice(1, -1))
  }

  it.effect("of an operation, over HTTP or WebSocket", () =>
    GraphqlServer.use(({ url }) =>
      Effect.promise(async () => {
        const client = webSocketClient(url, { headers })
        for (const [query, input, says] of CASES) {
          assertHidden((await graphql(url, query, { input }, headers)).errors, says)
          const next = client.iterate({ query, variables: { input } }).next()
          assertHidden(await next.catch((errors: unknown) => errors), says)
        }
        await client.dispose()
      }),
    ),
  )

  it.effect("of a request that is not JSON", () =>
    GraphqlServer.use(({ url }) =>
      Effect.promise(async () => {
        const broken = `{"key": ${KEY}}`
        const posted = { method: "POST", headers: { ...headers, "content-type": "application/json" }, body: broken }
        assertHidden(await (await fetch(url, posted)).json(), "invalid JSON")
        const search = new URLSearchParams({ query: "{ __typename }", variables: broken })
        assertHidden(await (await fetch(`${url}?${search}`, { headers })).json(), "JSON")
      }),
    ),
  )
})
