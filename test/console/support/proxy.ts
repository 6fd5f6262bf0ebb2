import { once } from "node:events"
import { createServer, request as send } from "node:http"
import { type AddressInfo, connect } from "node:net"
import type { Duplex } from "node:stream"

/** A reverse proxy that serves a server under a path prefix, with WebSocket. It keeps the `Host` header. */
export const startProxy = async (target: string, prefix: string) => {
  const to = { host: "127.0.0.1", port: Number(new URL(target).port) }
  const sockets = new Set<Duplex>()
  let isDown = false
  const pathOf = (url = "") => (url.startsWith(prefix) ? url.slice(prefix.length).replace(/^\/?/, "/") : null)

  const server = createServer((request, response) => {
    const path = pathOf(request.url)
    if (path === null || isDown) return void response.writeHead(isDown ? 502 : 404).end()
    const forwarded = send({ ...to, path, method: request.method, headers: request.headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    )
    request.pipe(forwarded.on("error", () => response.destroy()))
  })
  server.on("upgrade", ({ url, headers }, socket) => {
    const path = pathOf(url)
    if (path === null || isDown) return void socket.destroy()
    const upstream = connect(to)
    for (const end of [socket, upstream]) sockets.add(end.on("error", () => {}))
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`)
    upstream.write(`GET ${path} HTTP/1.1\r\n${lines.join("")}\r\n`)
    socket.pipe(upstream).pipe(socket)
  })
  await once(server.listen(0, "127.0.0.1"), "listening")

  const cut = () => sockets.forEach((socket) => socket.destroy())
  return {
    /** Without a final slash. */
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`,
    /** While it is down, it has no WebSocket and answers 502. */
    setDown: (value: boolean) => void ((isDown = value) && cut()),
    close: () => (cut(), server.close().closeAllConnections()),
  }
}
