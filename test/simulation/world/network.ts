/* Replaces TCP. Clients and servers speak real HTTP, but no socket is opened. */
import type { RequestListener, ServerResponse } from "node:http"
import net from "node:net"
import { Duplex } from "node:stream"
import { Agent, fetch, type RequestInit } from "undici"
import { type Owner, scheduler, Timer } from "./scheduler.ts"

const HOST = "127.0.0.1"
const FIRST_PORT = 20_000

/** The servers by port. A closed one leaves null, so that its port is not given out again. */
const servers = new Map<number, net.Server | null>()

/** Frees all ports, for the next seed. */
export const resetNetwork = (): void => {
  for (const server of servers.values()) server?.close()
  servers.clear()
}

/** One end of a connection. */
class Socket extends Duplex {
  readonly remoteAddress = HOST
  bytesRead = 0
  /** Whether it waits for its server. As with a real socket, what is written meanwhile is sent afterwards. */
  connecting = false
  readonly #owner: Owner | null
  #peer: Socket | null = null
  #lastArrival = 0

  constructor(owner: Owner | null) {
    super({ allowHalfOpen: false })
    this.#owner = owner
    owner?.handles.add(this)
  }

  /** Returns the other end, which belongs to a mock. */
  accept(): Socket {
    this.#peer = new Socket(null)
    this.#peer.#peer = this
    return this.#peer
  }

  /** Sends bytes, or null for the end. They arrive in order. */
  #send(data: Buffer | null): void {
    const peer = this.#peer
    if (peer === null) return
    if (data === null) this.#peer = null
    this.#lastArrival = Math.max(this.#lastArrival, scheduler.now + scheduler.latencyMs())
    const arrive = () => {
      peer.bytesRead += data?.length ?? 0
      if (!peer.destroyed) peer.push(data)
    }
    void new Timer(arrive, this.#lastArrival - scheduler.now, peer.#owner)
  }

  /** Ends the connection without an event on this side. */
  close(): void {
    this.#send(null)
  }

  override _read(): void {}

  override _writev(chunks: Array<{ readonly chunk: Buffer }>, done: () => void): void {
    const write = () => {
      this.#send(Buffer.concat(chunks.map(({ chunk }) => chunk)))
      done()
    }
    if (this.connecting) this.once("connect", write)
    else write()
  }

  override _final(done: () => void): void {
    this.close()
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.close()
    done(error)
  }

  readonly setTimeout = () => this
  readonly setNoDelay = () => this
  readonly setKeepAlive = () => this
  readonly ref = () => this
  readonly unref = () => this
}

const connect = ({ port }: { readonly port: number | string }): Socket => {
  const client = new Socket(scheduler.owner)
  client.connecting = true
  const arrive = () => {
    if (client.destroyed) return
    const server = servers.get(Number(port))
    if (!server) {
      const refusal = new Error(`connect ECONNREFUSED ${HOST}:${port}`)
      return void client.destroy(Object.assign(refusal, { code: "ECONNREFUSED", syscall: "connect" }))
    }
    const accepted = client.accept()
    void new Timer(() => server.emit("connection", accepted), 0, null)
    client.connecting = false
    client.emit("connect")
  }
  void new Timer(arrive, scheduler.latencyMs())
  return client
}

function listen(this: net.Server, wanted: number | net.ListenOptions, ...rest: Array<unknown>): net.Server {
  const port = (typeof wanted === "number" ? wanted : wanted.port) || FIRST_PORT + servers.size
  servers.set(port, this)
  this.address = () => ({ address: HOST, family: "IPv4", port })
  Object.defineProperty(this, "listening", { configurable: true, get: () => servers.get(port) === this })
  // Node takes that header from the real clock.
  this.prependListener("request", (_, response: ServerResponse) => (response.sendDate = false))
  const callback = rest.at(-1)
  if (typeof callback === "function") this.once("listening", () => callback())
  setImmediate(() => this.emit("listening"))
  return this
}

function close(this: net.Server, callback?: () => void): net.Server {
  if (this.listening) servers.set((this.address() as net.AddressInfo).port, null)
  if (callback !== undefined) this.once("close", callback)
  setImmediate(() => this.emit("close"))
  return this
}

/** The connections of `fetch`, which no two processes or seeds may share. */
const agents = new WeakMap<object, Agent>()

const fetchWithOwnAgent = (url: string | URL, options?: RequestInit) => {
  const user = scheduler.owner ?? scheduler
  if (!agents.has(user)) agents.set(user, new Agent())
  return fetch(url, { ...options, dispatcher: agents.get(user)! })
}

export const replaceNetwork = (): void => {
  Object.assign(net.Server.prototype, { listen, close })
  Object.assign(net, { connect, createConnection: connect })
  Object.assign(globalThis, { fetch: fetchWithOwnAgent })
}

const portOf = (url: string): number => Number(new URL(url).port)

/** Calls the listener with each request to a server, before the server handles it. */
export const beforeEachRequest = (url: string, listener: RequestListener): void =>
  void servers.get(portOf(url))!.prependListener("request", listener)

/** Refuses new connections to a server, and returns the function that ends this. */
export const refuseConnections = (url: string): (() => void) => {
  const server = servers.get(portOf(url))
  servers.set(portOf(url), null)
  return () => void (server && servers.set(portOf(url), server))
}
