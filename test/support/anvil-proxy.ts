/*
 * anvil 1.7.1 decides that a requested block is its newest before it locks its state (`with_database_at`). So a read at
 * block N that overlaps the mining of block N + 1 can return the state of N + 1. This proxy lets the two take turns.
 */
import { once } from "node:events"
import { createServer } from "node:http"
import { type AddressInfo, connect, type Socket } from "node:net"
import { pipeline } from "node:stream"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { Pool } from "undici"

const READS_STATE = /"eth_(call|getBalance|getCode|getStorageAt|getTransactionCount)"/
const MAY_MINE = /"(anvil_|evm_|eth_send)\w+"/
const SENDS = /"eth_send\w+"/

const JSON_TYPE = { "content-type": "application/json" }

export interface AnvilProxy {
  readonly url: string
  readonly close: () => Promise<void>
}

/** Other requests and WebSockets pass at once. Mining by a timer (`--block-time`) still has the race. */
export const startAnvilProxy = async (node: URL, port: number): Promise<AnvilProxy> => {
  const pool = new Pool(node.origin)
  const post = async (body: string) => {
    const response = await pool.request({ path: "/", method: "POST", headers: JSON_TYPE, body })
    return { status: response.statusCode, body: await response.body.text() }
  }
  const ask = async (method: string) =>
    JSON.parse((await post(JSON.stringify({ jsonrpc: "2.0", id: 1, method, params: [] }))).body).result

  /** anvil returns a transaction's hash first, and mines it afterwards. */
  const untilMined = async () => {
    if (!(await ask("anvil_getAutomine"))) return
    while (Number((await ask("txpool_status")).pending) > 0) await setTimeout(2)
  }

  let lastTurn: Promise<unknown> = Promise.resolve()
  const postInTurn = (body: string) => {
    const answer = lastTurn.then(() => post(body))
    // A failure reaches the client through `answer`.
    lastTurn = answer.then(() => (SENDS.test(body) ? untilMined() : undefined)).catch(() => {})
    return answer
  }

  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    text(request)
      .then((body) => (READS_STATE.test(body) || MAY_MINE.test(body) ? postInTurn(body) : post(body)))
      .then(({ status, body }) => response.writeHead(status, JSON_TYPE).end(body))
      .catch(() => response.destroy())
  })
  server.on("upgrade", ({ headers }, client: Socket) => {
    const upstream = connect(Number(node.port), node.hostname)
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`)
    upstream.write(`GET / HTTP/1.1\r\n${lines.join("")}\r\n`)
    pipeline(client, upstream, client, () => client.destroy())
  })
  await once(server.listen(port, "127.0.0.1"), "listening")

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => {
      server.close().closeAllConnections()
      return pool.destroy()
    },
  }
}
