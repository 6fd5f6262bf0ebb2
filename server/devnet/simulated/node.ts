import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http"
import { once } from "node:events"
import type { AddressInfo } from "node:net"
import { Effect, type Scope } from "effect"
import { answerThrough, type Item, type NodeFault, type Refusal, type RpcCall, viewThrough } from "./fault.ts"
import { answer, type MethodAnswer, type View } from "./methods.ts"
import { PendingFilters } from "./pending-filters.ts"
import { NodeSockets } from "./sockets.ts"
import type { ChainView } from "./view.ts"

/** Replaces the response to one call, or to the whole request. */
export type InjectedAnswer = MethodAnswer | Refusal

export type FaultHook = (method: string, params: ReadonlyArray<any>) => InjectedAnswer | undefined

interface Request extends RpcCall {
  readonly id: unknown
}

type Response = Refusal | { readonly body: string }

/** Handles transport-specific methods, such as subscriptions; undefined for all others. */
type Own = (call: RpcCall) => MethodAnswer | undefined

/** A request's body, or null if its client went away before it was complete. */
const readBody = async (request: IncomingMessage): Promise<string | null> => {
  const chunks: Array<Buffer> = []
  try {
    for await (const chunk of request) chunks.push(chunk as Buffer)
  } catch {
    return null
  }
  return Buffer.concat(chunks).toString("utf8")
}

/** A JSON-RPC node over HTTP and WebSocket that serves a simulated chain; its behaviour can be changed while it runs. */
export class SimulatedNode {
  readonly #server: Server
  readonly #filters: PendingFilters
  #chain: ChainView
  #unwatch: () => void = () => {}
  readonly #unwatchPool: () => void
  /** The number of blocks by which it lags. */
  lag = 0
  latencyMs = 0
  blockTimestamps = true
  /** Whether it knows `safe` and `finalized`. */
  tags = true
  /** Whether it accepts batches. */
  batches = true
  /** Called for each call, before `faults` apply. */
  fault: FaultHook = () => undefined
  /** The active faults; see `misbehave`. */
  readonly faults = new Set<NodeFault>()
  readonly sockets: NodeSockets
  /** Calls by method. */
  readonly counts = new Map<string, number>()
  /** HTTP requests. A batch counts as one. */
  requests = 0
  readonly url: string
  #paused: PromiseWithResolvers<void> | null = null

  private constructor(server: Server, chain: ChainView) {
    this.#server = server
    this.#chain = chain
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    this.#filters = new PendingFilters(chain.pool)
    const shown = () => this.shown
    const answerText = this.#answerText.bind(this)
    this.sockets = new NodeSockets(server, {
      faults: this.faults,
      get shown() {
        return shown()
      },
      answerText,
    })
    this.#unwatchPool = chain.pool.watch((transaction) => this.sockets.transactionAdded(transaction))
    this.chain = chain
    server.on("request", (request, response) => void this.#serve(request, response))
  }

  static async start(chain: ChainView, port = 0): Promise<SimulatedNode> {
    const server = createServer()
    server.listen(port, "127.0.0.1")
    await once(server, "listening")
    return new SimulatedNode(server, chain)
  }

  /** The chain that it serves. Assign a snapshot to freeze the node, and the chain to unfreeze it. */
  get chain(): ChainView {
    return this.#chain
  }

  set chain(chain: ChainView) {
    this.#unwatch()
    this.#chain = chain
    this.#unwatch = chain.watch(() => this.sockets.chainChanged())
  }

  /** Starts the faults, and returns a function that ends them. */
  misbehave(...faults: ReadonlyArray<NodeFault>): () => void {
    for (const fault of faults) this.faults.add(fault)
    // Some faults capture the chain's state on first use, so trigger that now.
    void this.shown
    return () => {
      for (const fault of faults) this.faults.delete(fault)
    }
  }

  /** Its view of the chain, with faults applied. */
  get shown(): View {
    return viewThrough(this.faults, this)
  }

  /** Closes the port and every connection. */
  async stop(): Promise<void> {
    if (!this.#server.listening) return
    const closed = once(this.#server, "close")
    this.#unwatch()
    this.#unwatchPool()
    this.#filters.close()
    this.sockets.close()
    this.#server.close()
    this.#server.closeAllConnections()
    await closed
  }

  /** Holds all requests until `resume`. */
  pause(): void {
    this.#paused ??= Promise.withResolvers()
  }

  /** Responds to the held requests from the current chain, and stops holding new ones. */
  resume(): void {
    this.#paused?.resolve()
    this.#paused = null
  }

  /** Forgets every filter, as a restarted node does. */
  forgetFilters(): void {
    this.#filters.clear()
  }

  get port(): number {
    return Number(new URL(this.url).port)
  }

  get wsUrl(): string {
    return this.url.replace("http", "ws")
  }

  count(method: string): number {
    return this.counts.get(method) ?? 0
  }

  /** Answers the body of a request at once, for a client in the same process. Pauses and delays do not apply. */
  respond(text: string): Response {
    return this.#respond(JSON.parse(text), () => undefined)
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // A killed client can disconnect at any moment.
    response.on("error", () => {})
    const text = await readBody(request)
    if (text === null) return
    this.requests++
    const answered = await this.#respondInTime(text, () => undefined)
    if (answered === "hang") return
    if (answered === "drop") {
      response.destroy()
      return
    }
    if ("http" in answered) {
      response.writeHead(answered.http.status, answered.http.headers)
      response.end(answered.http.body)
      return
    }
    response.writeHead(200, { "content-type": "application/json" })
    response.end(answered.body)
  }

  /** Responds to a WebSocket message. An HTTP-level refusal becomes a closed connection. */
  async #answerText(text: string, own: Own): Promise<string | "drop" | "hang"> {
    const answered = await this.#respondInTime(text, own)
    if (typeof answered === "string") return answered
    return "http" in answered ? "drop" : answered.body
  }

  async #respondInTime(text: string, own: Own): Promise<Response> {
    const body = JSON.parse(text) as Request | ReadonlyArray<Request>
    await this.#paused?.promise
    const answered = this.#respond(body, own)
    const delayMs = [...this.faults].reduce((sum, { delayMs = 0 }) => sum + delayMs, this.latencyMs)
    if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs))
    return answered
  }

  #respond(body: Request | ReadonlyArray<Request>, own: Own): Response {
    const calls = Array.isArray(body) ? (body as ReadonlyArray<Request>) : [body as Request]
    if (Array.isArray(body) && !this.batches)
      return { body: JSON.stringify({ jsonrpc: "2.0", id: null, error: { code: -32600, message: "no batches" } }) }
    const view = this.shown
    const items: Array<Item> = []
    for (const { id, method, params } of calls) {
      const given = this.#answer({ method, params }, view, own)
      if (typeof given === "string" || "http" in given) return given
      items.push({ jsonrpc: "2.0", id, ...given })
    }
    let written: ReadonlyArray<unknown> = items
    for (const { items: write } of this.faults) if (write !== undefined) written = write(written as ReadonlyArray<Item>)
    // JSON-RPC allows a batch's responses in any order, so reverse them to test clients.
    const text = JSON.stringify(Array.isArray(body) ? written.toReversed() : written[0])
    for (const { respond } of this.faults) {
      const refusal = respond?.(calls, text)
      if (refusal !== undefined) return refusal
    }
    return { body: text }
  }

  #answer(call: RpcCall, view: View, own: Own): InjectedAnswer {
    const { method, params } = call
    this.counts.set(method, this.count(method) + 1)
    const given = this.fault(method, params)
    if (given !== undefined) return given
    return answerThrough(
      this.faults,
      call,
      view,
      () => own(call) ?? this.#filters.answer(method, params) ?? answer(view, method, params),
    )
  }
}

/** Starts a node that stops with the scope. */
export const simulatedNode = (chain: ChainView): Effect.Effect<SimulatedNode, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.promise(() => SimulatedNode.start(chain)),
    (node) => Effect.promise(() => node.stop()),
  )
