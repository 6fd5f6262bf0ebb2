import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { WebSocket } from "ws"
import { GraphqlServer } from "../../server/http.ts"
import { FakeEngine } from "./fake-engine.ts"

const FORGED = "level=ERROR-forged"

it.live("a client of another WebSocket protocol is logged once, in none of its own words", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.make(({ message, logLevel }) => void (logLevel === "Warn" && lines.push(String(message))))
    const server = yield* GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 100 }).pipe(
      Layer.provide(new FakeEngine().layer),
      Layer.provide(Logger.layer([logger])),
      Layer.build,
    )
    const url = Context.get(server, GraphqlServer).url.replace("http", "ws")
    const connect = (...protocols: Array<string>) =>
      Effect.callback<void>((resume) => {
        const socket = new WebSocket(`${url}?%0A${FORGED}`, protocols, { headers: { "user-agent": FORGED } })
        socket.on("open", () => socket.close())
        socket.on("error", () => {})
        socket.on("close", () => resume(Effect.void))
      })

    yield* connect("graphql-ws", "graphql-transport-ws")
    assert.deepEqual(lines, [])

    for (let i = 0; i < 5; i++) yield* Effect.andThen(connect(`forged-${i}`), connect())
    assert.lengthOf(lines, 1)
    assert.notInclude(lines[0], "subscriptions-transport-ws")

    for (let i = 0; i < 5; i++) yield* connect(`forged-${i}`, "graphql-ws")
    assert.lengthOf(lines, 2)
    assert.include(lines[1], "subscriptions-transport-ws")
    for (const line of lines) {
      assert.include(line, "graphql-transport-ws")
      assert.notMatch(line, /forged|\n/)
    }
  }).pipe(Effect.scoped),
)
