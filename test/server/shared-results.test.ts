import { assert, layer } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { assertScalarType } from "graphql"
import { afterEach, vi } from "vitest"
import { type Transport, transports } from "../../bench/readers/clients.ts"
import { Blockwatcher, layerSqlite } from "../../core/index.ts"
import { currentSchema } from "../../server/graphql/plugin-inputs/schema.ts"
import { GraphqlServer } from "../../server/http.ts"
import { recorder } from "../support/host-sinks.ts"
import { definitions, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { waitUntil } from "../support/wait.ts"

const TRANSPORTS = ["websocket", "sse"] as const

const chain = new ScriptedFeed()
chain.append([transfer(0), transfer(1)])
let matches = 2

const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 2_000 }).pipe(
  Layer.provideMerge(
    Blockwatcher.layer({
      storage: layerSqlite({ path: ":memory:" }),
      plugins: [scriptedSource(chain)],
      resources: definitions([recorder("a").sink]),
    }),
  ),
  Layer.provide(Logger.layer([])),
)

/** Subscribes, and returns the growing list of raw messages once it has all earlier matches. */
const follow = Effect.fnUntraced(function* (transport: Transport, query: string, rest = {}, skipped = 0) {
  const { url } = yield* GraphqlServer
  const messages: Array<string> = []
  const onMessage = (text: string) => messages.push(text)
  yield* Effect.acquireRelease(
    Effect.sync(() => transports[transport]({ url, query, ...rest, onMessage, onEnd: () => {} })),
    (close) => Effect.sync(close),
  )
  yield* waitUntil("the reader has caught up", () => messages.length === matches - skipped)
  return messages
})

/** Adds matches, and returns the messages that each reader gets for them. */
const publish = Effect.fnUntraced(function* (readers: ReadonlyArray<Array<string>>, count: number) {
  for (const messages of readers) messages.length = 0
  chain.append(Array.from({ length: count }, () => transfer(matches++)))
  yield* waitUntil("all readers have the matches", () => readers.every(({ length }) => length === count))
  return readers
})

const resultOf = (message: string) => {
  const parsed = JSON.parse(message.slice(message.indexOf("{"), message.lastIndexOf("}") + 1))
  return parsed.payload ?? parsed
}

const spyOnEvents = Effect.map(currentSchema, ({ schema }) =>
  vi.spyOn(assertScalarType(schema.getType("JSON")), "serialize"),
)
afterEach(() => vi.restoreAllMocks())

layer(server, { excludeTestServices: true })("subscribers", (it) => {
  it.effect("with equal documents share one execution and serialisation, whatever their transport and start", () =>
    Effect.gen(function* () {
      const query = (after: string) => `subscription { matches(after: "${after}") { position match { event } } }`
      const readers = yield* Effect.forEach(TRANSPORTS, (transport) => follow(transport, query("0")))
      const { position } = resultOf(readers[0]![0]!).data.matches
      for (const transport of TRANSPORTS) readers.push(yield* follow(transport, query(position), {}, 1))
      const toJSON = vi.fn(() => "event")
      const executed = (yield* spyOnEvents).mockReturnValue({ toJSON })

      const received = yield* publish(readers, 3)
      assert.deepStrictEqual([executed.mock.calls.length, toJSON.mock.calls.length], [3, 3])
      const results = received[0]!.map((message) => JSON.stringify(resultOf(message)))
      const overWebSocket = results.map((json) => `{"id":"s","type":"next","payload":${json}}`)
      const overSse = results.map((json) => `event: next\ndata: ${json}\nid: ${JSON.parse(json).data.matches.position}`)
      assert.deepStrictEqual(received, [overWebSocket, overSse, overWebSocket, overSse])
    }),
  )

  it.effect("get their own result if the operation, a variable in the selection or the position differs", () =>
    Effect.gen(function* () {
      const query = `subscription A($network: ID, $monitor: ID, $life: Boolean = true) {
          matches(network: $network, monitor: $monitor, after: "0") { position life @include(if: $life) match { event } } }
        subscription B { matches(after: "0") { late } }`
      const readers = yield* Effect.forEach(
        [{}, { monitor: "all" }, { life: false }, { network: "test" }],
        (variables) => follow("websocket", query, { operationName: "A", variables }),
      )
      readers.push(yield* follow("websocket", query, { operationName: "B" }))
      const executed = yield* spyOnEvents

      const received = yield* publish(readers, 1)
      const [plain, ofMonitor, withoutLife, ofNetwork, other] = received.map(([text]) => resultOf(text!).data.matches)
      assert.hasAllKeys(plain, ["position", "life", "match"])
      assert.deepStrictEqual(ofMonitor, plain)
      assert.hasAllKeys(withoutLife, ["position", "match"])
      assert.notStrictEqual(ofNetwork.position, plain.position)
      assert.deepStrictEqual(other, { late: false })
      assert.lengthOf(executed.mock.calls, 3)
    }),
  )

  it.effect("get a masked error in place of an item that cannot be serialised, and then the next item", () =>
    Effect.gen(function* () {
      const query = `subscription { matches(after: "0") { match { event } } }`
      const readers = yield* Effect.forEach(TRANSPORTS, (transport) => follow(transport, query))
      const first = matches
      const serialize = yield* spyOnEvents
      serialize.mockImplementation((event) => {
        const value = Number((event as { args: { value: string } }).args.value)
        if (value === first + 1) throw new Error("broken")
        return value
      })
      for (const messages of yield* publish(readers, 3)) {
        assert.deepStrictEqual(
          messages.map(resultOf).map(({ data, errors }) => errors?.[0].extensions.code ?? data.matches.match.event),
          [first, "INTERNAL_SERVER_ERROR", first + 2],
        )
      }
    }),
  )
})
