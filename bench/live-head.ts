import type { IncomingMessage } from "node:http"
import type { Duplex } from "node:stream"
import { WebSocket, WebSocketServer } from "ws"
import { CHAIN_ID, type GeneratedChain } from "./generated-chain.ts"

/** A chain that grows from block `from` to its full length. */
export interface Growth {
  readonly from: number
  /** Time between blocks. */
  readonly everyMs: number
}

/** Latencies per block, in ms after it was mined. */
export interface LiveTimes {
  /** When a subscriber in the node's own process was notified of each block. */
  readonly notified: ReadonlyArray<number>
  /** When each block's match reached the webhook. */
  readonly delivered: ReadonlyArray<number>
  readonly tookMs: number
}

/** What the webhook reads of a body. */
export interface Arrival {
  readonly event: { readonly block: { readonly number: number } }
  /** When a reader of the feed got the match, by `machineMs`. Without it, the body's own arrival counts. */
  readonly arrivedAt?: number
}

/** A clock in ms that all processes of a machine share. */
export const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6

/** The timeout for missing deliveries. */
const LONGEST_WAIT_MS = 30_000

/** A growing chain's head, WebSocket and webhook. They share a process, and therefore a clock. */
export class LiveHead {
  readonly #chain: GeneratedChain
  readonly #growth: Growth
  readonly #sockets = new WebSocketServer({ noServer: true })
  readonly #minedAt = new Map<number, number>()
  readonly #notified = new Map<number, number>()
  readonly #delivered = new Map<number, number>()
  #arrived = Promise.withResolvers<void>()
  number: number

  constructor(chain: GeneratedChain, growth: Growth) {
    this.#chain = chain
    this.#growth = growth
    this.number = growth.from
  }

  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    this.#sockets.handleUpgrade(request, socket, head, (opened) => {
      this.#sockets.clients.add(opened)
      opened.on("close", () => this.#sockets.clients.delete(opened))
      opened.on("message", (data) => {
        const { id, method } = JSON.parse(String(data)) as { readonly id: unknown; readonly method: string }
        const result = method === "eth_chainId" ? `0x${CHAIN_ID.toString(16)}` : "0x1"
        opened.send(JSON.stringify({ jsonrpc: "2.0", id, result }))
      })
    })
  }

  /** A webhook's body arrived. */
  receive(body: string): void {
    const { event, arrivedAt = machineMs() } = JSON.parse(body) as Arrival
    const { number } = event.block
    if (!this.#delivered.has(number)) this.#delivered.set(number, arrivedAt)
    if (this.#delivered.size === this.#chain.blocks - this.#growth.from) this.#arrived.resolve()
  }

  /** Mines the rest of the chain, once `listeners` are connected, and waits for its deliveries. */
  async mine(url: string, listeners: number): Promise<LiveTimes> {
    const own = new WebSocket(url.replace("http:", "ws:"))
    own.on("message", (data) => {
      const { number } = JSON.parse(String(data)).params.result as { readonly number: string }
      this.#notified.set(Number(number), machineMs())
    })
    while (this.#sockets.clients.size < listeners + 1) await this.#pause(10)
    this.#delivered.clear()
    const began = machineMs()
    for (let due = began; this.number < this.#chain.blocks;) {
      due += this.#growth.everyMs
      await this.#pause(Math.max(0, due - machineMs()))
      this.number++
      this.#minedAt.set(this.number, machineMs())
      this.#announce()
    }
    await Promise.race([this.#arrived.promise, this.#pause(LONGEST_WAIT_MS)])
    own.terminate()
    const latencies = (times: ReadonlyMap<number, number>) =>
      [...this.#minedAt].map(([number, at]) => (times.get(number) ?? Number.POSITIVE_INFINITY) - at)
    return {
      notified: latencies(this.#notified),
      delivered: latencies(this.#delivered),
      tookMs: machineMs() - began,
    }
  }

  #announce(): void {
    const result = JSON.parse(this.#chain.header(this.number)!) as unknown
    const message = JSON.stringify({
      jsonrpc: "2.0",
      method: "eth_subscription",
      params: { subscription: "0x1", result },
    })
    for (const socket of this.#sockets.clients) socket.send(message)
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, ms))
  }
}
