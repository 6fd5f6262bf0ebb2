/*
 * A chain whose blocks follow a clock, and whose state is anvil's. Blocks are made when they are asked for, so eight hours of
 * a fast chain cost nothing, where anvil would mine for minutes.
 */
import { request } from "undici"
import { bloomOf } from "../../../server/devnet/simulated/bloom.ts"
import type { Item, RpcCall } from "../../../server/devnet/simulated/fault.ts"
import { answer, hex, type MethodAnswer } from "../../../server/devnet/simulated/methods.ts"
import { TransactionPool, type TransactionSpec } from "../../../server/devnet/simulated/pool.ts"
import { blockIndexOf, STATE_METHODS } from "../../../server/devnet/simulated/state.ts"
import { ChainView, type LogSpec, type SimulatedBlock } from "../../../server/devnet/simulated/view.ts"
import type { Traffic } from "./traffic.ts"

/** What a block holds. */
export interface Contents {
  readonly transactions: ReadonlyArray<TransactionSpec>
  readonly logs: ReadonlyArray<LogSpec>
}

/** A block of anvil. */
export interface Scene extends Contents {
  readonly number: number
}

export interface Pace {
  readonly chainId: number
  readonly blockMs: number
  /** The number of the newest block when the chain is made. A million by default. */
  readonly firstHead?: number
}

const FINALITY_MS = 780_000
/** Blocks reach a node up to this fraction of the block time after their slot. */
const JITTER = 0.15

/** Hashes hold their block's number, so that nothing has to be kept. */
const hashOf = (block: number, index = 0xffff) =>
  `0x${"b1".repeat(24)}${index.toString(16).padStart(4, "0")}${block.toString(16).padStart(12, "0")}`
const blockIn = (hash: string) => (hash.startsWith("0xb1b1") ? Number(`0x${hash.slice(-12)}`) : Number.NaN)

const withBloom = (contents: Contents) => ({
  ...contents,
  logsBloom: bloomOf(contents.logs.flatMap(({ address, topics }) => [address, ...topics])),
})

export class PacedChain extends ChainView {
  readonly #anvilUrl: string
  readonly #blockMs: number
  readonly #now: () => number
  readonly #genesisAt: number
  readonly #usual: ReturnType<typeof withBloom>
  /** The block of anvil whose state holds from each of these blocks on, oldest first. */
  readonly #states: Array<{ readonly from: number; readonly of: number }>
  readonly #played = new Map<number, ReturnType<typeof withBloom>>()
  readonly #traffic: Traffic | undefined
  /** Set during a search of logs that cannot find any traffic. Without that traffic, a search of many blocks is quick. */
  #hidesTraffic = false

  /** @param deployment `usual` is in every block and changes no state. `base` is the block of anvil whose state has always held. */
  constructor(
    { chainId, blockMs, firstHead = 1_000_000 }: Pace,
    deployment: {
      readonly url: string
      readonly base: number
      readonly usual: Contents
      readonly traffic?: Traffic | undefined
    },
    now: () => number,
  ) {
    super(chainId, [], new Map(), { safe: null, finalized: null, pool: new TransactionPool() })
    this.#anvilUrl = deployment.url
    this.#blockMs = blockMs
    this.#now = now
    this.#genesisAt = Math.floor(now() / 1000) * 1000 - firstHead * blockMs
    this.#usual = withBloom(deployment.usual)
    this.#traffic = deployment.traffic
    this.#states = [{ from: 0, of: deployment.base }]
  }

  get #height(): number {
    const slots = (this.#now() - this.#genesisAt) / this.#blockMs
    const slot = Math.floor(slots)
    return slots - slot >= (JITTER * ((slot * 7) % 10)) / 10 ? slot : slot - 1
  }

  override get head(): SimulatedBlock {
    return this.at(this.#height)!
  }

  override at(number: number): SimulatedBlock | undefined {
    if (!(number >= 0 && number <= this.#height)) return undefined
    const own = this.#played.get(number) ?? this.#usual
    const { logs, logsBloom, transactions } =
      this.#traffic && !this.#hidesTraffic ? this.#traffic.addTo(own, number) : own
    return {
      number,
      hash: hashOf(number),
      parentHash: number === 0 ? `0x${"0".repeat(64)}` : hashOf(number - 1),
      timestamp: Math.floor((this.#genesisAt + number * this.#blockMs) / 1000),
      logs,
      logsBloom,
      transactions: transactions.map((spec, index) => ({ ...spec, hash: hashOf(number, index) })),
    }
  }

  override byHash(hash: string): SimulatedBlock | undefined {
    return this.at(blockIn(hash))
  }

  override isCanonical(): boolean {
    return true
  }

  /** Makes anvil's next block a block of this chain, after `inMs`. Returns the time of its slot. */
  play(scene: Scene, inMs = 0): number {
    const from = Math.max(this.#height + Math.floor(inMs / this.#blockMs), this.#states.at(-1)!.from) + 1
    this.#played.set(from, withBloom(scene))
    this.#states.push({ from, of: scene.number })
    return this.#genesisAt + from * this.#blockMs
  }

  /** Answers as an archive node without limits does. */
  readonly serve = (calls: ReadonlyArray<RpcCall & { readonly id: unknown }>): Promise<ReadonlyArray<Item>> =>
    Promise.all(calls.map(async (call) => ({ jsonrpc: "2.0", id: call.id, ...(await this.#answer(call)) }) as const))

  async #answer({ method, params }: RpcCall): Promise<MethodAnswer> {
    if (STATE_METHODS.has(method)) return this.#askAnvil(method, params)
    this.finalized = this.safe = this.#height - Math.ceil(FINALITY_MS / this.#blockMs)
    // The simulated node searches a transaction from its head downwards.
    const lag = /Transaction/.test(method) ? this.#height - blockIn(params[0]) : 0
    if (!(lag >= 0)) return { result: null }
    this.#hidesTraffic = method === "eth_getLogs" && this.#traffic?.mayPass(params[0]) === false
    const answered = answer({ chain: this, lag, blockTimestamps: true, tags: true }, method, params)
    this.#hidesTraffic = false
    return answered
  }

  async #askAnvil(method: string, params: ReadonlyArray<any>): Promise<MethodAnswer> {
    const index = blockIndexOf(method)
    const at = params[index] ?? "latest"
    const block = at === "latest" ? this.head : this.at(at.blockHash ? blockIn(at.blockHash) : Number(at))
    if (block === undefined) return { error: { code: -32000, message: "header not found" } }
    const state = this.#states.findLast(({ from }) => from <= block.number)!.of
    const overrides = [params[2] ?? {}, { number: hex(block.number), time: hex(block.timestamp) }]
    const sent = [...params.slice(0, index), hex(state), ...(method === "eth_call" ? overrides : [])]
    const { body } = await request(this.#anvilUrl, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params: sent }),
    })
    const { result, error } = (await body.json()) as Item
    return (error === undefined ? { result } : { error }) as MethodAnswer
  }
}
