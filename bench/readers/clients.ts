import { request } from "node:http"
import { WebSocket } from "ws"
import { NETWORK } from "./feed.ts"

export type Transport = "websocket" | "sse"

/** Starts a subscription, and returns a function that disconnects. */
type Subscribe = (options: {
  readonly url: string
  readonly query: string
  readonly operationName?: string
  readonly variables?: Record<string, unknown>
  readonly headers?: Record<string, string>
  readonly onMessage: (text: string) => void
  readonly onEnd: (cause: unknown) => void
}) => () => void

export const transports: Record<Transport, Subscribe> = {
  websocket: ({ url, headers = {}, onMessage, onEnd, ...payload }) => {
    const socket = new WebSocket(url, "graphql-transport-ws", { headers })
    socket.on("open", () => socket.send(JSON.stringify({ type: "connection_init" })))
    socket.once("message", () => {
      socket.on("message", (data) => onMessage(String(data)))
      socket.send(JSON.stringify({ type: "subscribe", id: "s", payload }))
    })
    socket.on("error", onEnd).on("close", onEnd)
    return () => socket.terminate()
  },
  sse: ({ url, headers: own, onMessage, onEnd, ...payload }) => {
    const headers = { ...own, "content-type": "application/json", accept: "text/event-stream" }
    const sent = request(url, { method: "POST", headers, agent: false }, (response) => {
      let rest = ""
      response.setEncoding("utf8").on("data", (chunk: string) => {
        const events = (rest + chunk).split("\n\n")
        rest = events.pop()!
        for (const event of events) if (!event.startsWith(":")) onMessage(event)
      })
    })
    sent.on("error", onEnd).on("close", onEnd).end(JSON.stringify(payload))
    return () => sent.destroy()
  },
}

/** Reads a filled feed from "0", and rejects unless each item comes once and in order. It parses little, to stay cheap. */
export const readFeed = (url: string, transport: Transport, items: number, fields: string, onItem: () => void) =>
  new Promise<void>((resolve, reject) => {
    let read = 0
    const close = transports[transport]({
      url,
      query: `subscription { matches(network: "${NETWORK}", after: "0") { position match { ${fields} } } }`,
      onMessage: (text) => {
        // The filled feed has no network, and the server warns about that.
        if (text.startsWith('{"type":"ping"')) return
        if (Number(/"id":"0+(\d+)"/.exec(text)?.[1]) === ++read) {
          onItem()
          if (read < items) return
          resolve()
        } else reject(new Error(`expected item ${read}, got ${text}`))
        close()
      },
      onEnd: (cause) => reject(new Error(`the subscription ended after ${read} items`, { cause })),
    })
  })
