import { once } from "node:events"
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"

/**
 * Receives webhooks in a child process that exits with its parent, and sends back `{ url }`. It keeps each POST and
 * accepts it at once. `GET /?count=N` answers when it has that many, and a plain GET returns them.
 */

export interface Received {
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

const received: Array<Received> = []
const waiting = new Map<number, ServerResponse>()

const server = createServer((request, response) => {
  if (request.method === "GET") {
    const count = new URL(request.url!, url).searchParams.get("count")
    if (count === null) response.end(JSON.stringify(received))
    else if (received.length >= Number(count)) response.end()
    else waiting.set(Number(count), response)
    return
  }
  const chunks: Array<Buffer> = []
  request.on("data", (chunk: Buffer) => chunks.push(chunk))
  request.on("end", () => {
    response.end()
    received.push({ headers: request.headers, body: Buffer.concat(chunks).toString() })
    waiting.get(received.length)?.end()
  })
})
server.listen(0, "127.0.0.1")
await once(server, "listening")
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
process.on("disconnect", () => process.exit(0))
process.send?.({ url })
