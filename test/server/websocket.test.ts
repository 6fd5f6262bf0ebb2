import { once } from "node:events"
import { assert, it, onTestFinished, vi } from "vitest"
import { WebSocket } from "ws"
import { waitUntilAsync } from "../support/wait.ts"
import { emitted } from "./fake-engine.ts"
import { serveFake } from "./serve-fake.ts"

const SUBSCRIBE = { type: "subscribe", id: "1", payload: { query: "subscription { matches { position } }" } }

/** Subscribes without a library, and collects what the server then sends. */
const subscribe = async () => {
  const { engine, url, close } = await serveFake()
  onTestFinished(close)
  const socket = new WebSocket(url, "graphql-transport-ws")
  onTestFinished(() => socket.terminate())
  const send = (message: object) => socket.send(JSON.stringify(message))
  await once(socket, "open")
  send({ type: "connection_init" })
  await once(socket, "message")
  const received: Array<string> = []
  socket.on("message", (data) => received.push(JSON.parse(String(data)).type))
  send(SUBSCRIBE)
  await waitUntilAsync("the stream runs", () => engine.running === 1)
  return { engine, socket, send, received }
}

it("keeps a client that is too busy to answer pings, and goes on sending it heartbeats", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] })
  onTestFinished(() => void vi.useRealTimers())
  const { engine, socket, received } = await subscribe()
  let heartbeats = 0
  for (const frame of ["ping", "pong"]) socket.on(frame, () => heartbeats++)
  socket.pause()
  engine.publish(...Array.from({ length: 100 }, (_, i) => emitted(i)))
  vi.advanceTimersByTime(3_600_000)
  socket.resume()
  let closed: string | undefined
  socket.on("close", (code, reason) => (closed = `${code} ${reason}`))
  await waitUntilAsync("all has come", () => received.length === 100 || closed !== undefined)
  assert.isUndefined(closed)
  // TCP notices a dead peer only if something is sent to it.
  assert.strictEqual(heartbeats, 300)
})

it("serves a subscription that reuses the id of one which was just completed", async () => {
  const { engine, send, received } = await subscribe()
  send({ type: "complete", id: "1" })
  send({ ...SUBSCRIBE, payload: { query: 'subscription { matches(after: "0") { position } }' } })
  await waitUntilAsync("it is opened", () => engine.calls.length === 2)
  engine.publish(emitted(1))
  await waitUntilAsync("it answers", () => received.length > 0)
  assert.deepStrictEqual(received, ["next"])
  send({ type: "complete", id: "1" })
  await waitUntilAsync("no stream is left", () => engine.running === 0)
})
