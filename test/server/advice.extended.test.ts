/* An operation with a usual mistake gets the real cause, and the fix. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { GraphqlServer } from "../../server/http.ts"
import { startRuntime } from "../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import log from "../../plugins/sinks/log/index.ts"
import { wait } from "../support/wait.ts"

const putMonitor = (fields: string) => `putMonitor(input: { id: "a", ${fields} }) { id }`
const SELECTOR = `selector: { name: "Transfer" }`

const MISTAKES: ReadonlyArray<readonly [operation: string, advice: string]> = [
  [
    `mutation { ${putMonitor(`network: "test", gate: { type: THRESHOLD, windowMs: 99999999999 }`)} }`,
    "Write a number between -2,147,483,648 and 2,147,483,647.",
  ],
  ["{ matches(search: 0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48) { nodes { id } } }", "an address or an ID in quotes"],
  ["{ matches(network: my-chain) { nodes { id } } }", "an address or an ID in quotes"],
  [`{ ${putMonitor(`network: "test"`)} }`, 'Begin the operation with the word "mutation".'],
  [putMonitor(`network: "test"`), 'An operation begins with "query", "mutation", "subscription" or "{".'],
  ["{ feed { position } }", 'Begin the operation with the word "subscription".'],
  ["mutation { monitors { id } }", 'Begin the operation with the word "query".'],
  [`mutation { ${putMonitor(`network: "tset", ${SELECTOR}`)} }`, 'network "tset" does not exist; there are "test"'],
  [`mutation { ${putMonitor(`network: "tset"`)} }`, 'network "tset" does not exist; there are "test"'],
  [`mutation { ${putMonitor(`network: "test", ${SELECTOR}, sinks: ["lgo"]`)} }`, 'there are "log"'],
  [`mutation { putRoute(input: { id: "a", match: {}, sinks: ["lgo"] }) { id } }`, 'there are "log"'],
  [`mutation { ${putMonitor(`network: "test"`)} }`, "select: { scripted: {"],
]

it.live("names the cause of each mistake, and its fix", () =>
  Effect.gen(function* () {
    const runtime = yield* startRuntime({
      plugins: [scriptedSource(new ScriptedFeed()), log],
      resources: {
        networks: [{ id: "test", module: "scripted", config: {} }],
        sinks: [{ id: "log", module: "log", config: {} }],
      },
    })
    const server = yield* GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true }).pipe(
      Layer.provide(Layer.succeedContext(runtime)),
      Layer.build,
    )
    const { url } = Context.get(server, GraphqlServer)
    const unhelpful: Array<string> = []
    for (const [query, advice] of MISTAKES) {
      const request = {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ query }),
      }
      const { errors } = yield* wait<any>(() => fetch(url, request).then((response) => response.json()))
      if (!errors[0].message.includes(advice)) unhelpful.push(`${query}: ${errors[0].message}`)
    }
    assert.strictEqual(unhelpful.join("\n"), "")
  }),
)
