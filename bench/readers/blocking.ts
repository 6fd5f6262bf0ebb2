// Measures the longest that a page, replay, discard or template holds the event loop.
// node bench/readers/blocking.ts
import { loadavg } from "node:os"
import { monitorEventLoopDelay } from "node:perf_hooks"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Context, Effect, Layer, Logger } from "effect"
import { Blockwatcher, layerSqlite } from "../../core/index.ts"
import { encodePayload } from "../../core/model/sink-event.ts"
import { Storage } from "../../core/storage/storage.ts"
import { compileTemplate } from "../../core/plugin/template.ts"
import { GraphqlServer } from "../../server/http.ts"
import { temporaryFolder } from "../../test/support/process.ts"
import { ScriptedFeed, scriptedSource } from "../../test/support/scripted-source.ts"

const ROUNDS = 5
const GROUP = 100
const SINKS = Array.from({ length: ROUNDS }, (_, i) => `s${i}`)

/** Stores matches of `size` bytes, each a dead letter of every sink. */
const fill = Effect.fnUntraced(function* (count: number, size: number) {
  const storage = yield* Storage
  const owner = yield* storage.claim("net", { holder: "bench", ms: 1, isGone: () => false })
  yield* storage.begin(owner, { primary: 0, secondary: 0 })
  for (let start = 1; start <= count; start += GROUP) {
    const matches = Array.from({ length: GROUP }, (_, i) => {
      const id = `${start + i}`
      const payload = encodePayload({ id, monitor: "m", network: "net", event: { input: "a".repeat(size) } })
      const cursor = { primary: 0, secondary: start + i }
      return { id, monitor: "m", revision: "r", cursor, time: null, payload, sinks: SINKS }
    })
    const rest = { checkpoint: null, anchors: [], offer: new Map(), durable: new Set<string>(), effective: [] }
    const { rows } = yield* storage.commitBatch(owner, { upTo: matches.at(-1)!.cursor, matches, ...rest })
    const outcomes = rows.map(({ seq }) => ({ seq, state: "dead", attempts: 8, reason: "transient: down" }) as const)
    yield* storage.settle(owner, { outcomes, offered: [] })
  }
})

const measure = Effect.fnUntraced(function* <E>(name: string, work: (sink: string) => Effect.Effect<unknown, E>) {
  const longest: Array<number> = []
  for (const sink of SINKS) {
    const delay = monitorEventLoopDelay({ resolution: 1 })
    delay.enable()
    // The monitor needs a tick before and after the work.
    yield* Effect.all([Effect.sleep(5), work(sink), Effect.sleep(5)])
    delay.disable()
    longest.push(Math.round(delay.max / 1e6))
  }
  const sorted = longest.toSorted((a, b) => a - b)
  yield* Console.log(`  ${name}: median ${sorted[ROUNDS >> 1]} ms, worst ${sorted.at(-1)} ms`)
})

const measureServer = Effect.fnUntraced(function* (count: number, size: number) {
  const path = `${yield* temporaryFolder}/rows.db`
  yield* Effect.provide(fill(count, size), layerSqlite({ path }))
  const runtime = Blockwatcher.layer({
    storage: layerSqlite({ path }),
    plugins: [scriptedSource(new ScriptedFeed())],
    resources: {
      networks: [{ id: "net", module: "scripted", config: {} }],
      sinks: SINKS.map((id) => ({ id, deliver: () => Effect.void })),
    },
  })
  const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 2_000 })
  const { url } = Context.get(yield* Layer.build(Layer.provide(server, runtime)), GraphqlServer)
  const send = (query: string) =>
    Effect.promise(async () => {
      const headers = { "content-type": "application/json" }
      const body = await (await fetch(url, { method: "POST", headers, body: JSON.stringify({ query }) })).text()
      if (!body.startsWith('{"data"')) throw new Error(body)
    })
  yield* send("{ networks { id } }")

  yield* Console.log(`${count} matches of ${size} bytes`)
  yield* measure("a page of matches", () => send("{ matches(first: 1000) { edges { node { id event } } } }"))
  yield* measure("a page of dead letters", (sink) =>
    send(`{ deadLetters(network: "net", sink: "${sink}", first: 1000) { edges { node { id payload } } } }`),
  )
  yield* measure("replaying a fifth", (sink) =>
    send(`mutation { replayDeadLetters(network: "net", sink: "${sink}", first: ${count / 5}) { delivered } }`),
  )
  yield* measure("discarding the rest", (sink) =>
    send(`mutation { discardDeadLetters(network: "net", sink: "${sink}") }`),
  )
}, Effect.scoped)

Effect.gen(function* () {
  yield* measureServer(10_000, 500)
  yield* measureServer(1_000, 256_000)
  const template = yield* compileTemplate("{% for m in matches %}{{ m.value | units(18) }}\n{% endfor %}", [])
  const digest = JSON.stringify({
    matches: Array.from({ length: 10_000 }, (_, i) => ({ value: `${i}`, input: "a".repeat(500) })),
  })
  yield* Console.log("a digest of 10000 matches")
  yield* measure("a template", () => template.render(digest, { bodySecrets: {}, hidden: [] }))
  yield* Console.log(`load average ${loadavg()[0]!.toFixed(1)}`)
}).pipe(Effect.scoped, Effect.provide(Logger.layer([])), NodeRuntime.runMain)
