/* A chain of token transfers, with its node. No two transfers of one fork have the same value. */
import { Effect } from "effect"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { type SimulatedNode, simulatedNode } from "../../../server/devnet/simulated/node.ts"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../server/devnet/simulated/view.ts"
import { JOURNAL_DEPTH, type Network, type Scene } from "./scene.ts"

export const TOKENS = [1, 2, 3]

export class Chain {
  readonly network: Network
  readonly blocks: SimulatedChain
  readonly node: SimulatedNode
  /** The head before the first release. The network starts about there, so only a scan finds earlier matches. */
  readonly start: number
  readonly #log: Scene["log"]
  readonly #random: Random
  /** The share of blocks that have transfers. */
  readonly #density: number
  #lastValue = 0
  /** The highest block of any abandoned fork. */
  #highestAbandoned = 0

  constructor({ log, randomFor }: Scene, network: Network, blocks: SimulatedChain, node: SimulatedNode) {
    this.network = network
    this.blocks = blocks
    this.node = node
    this.#log = (text) => log(`${network}: ${text}`)
    this.#random = randomFor(network)
    this.#density = this.#random.pick([0.25, 0.6, 0.9])
    this.mine(this.#random.between(2, 5) * JOURNAL_DEPTH)
    this.start = this.head
  }

  get head(): number {
    return this.blocks.head.number
  }

  /** Whether it has outgrown all its abandoned forks. Until then, the number of the head does not tell of a reorg. */
  get isLongest(): boolean {
    return this.head > this.#highestAbandoned
  }

  #transfer(token: number): LogSpec {
    return transfer(token, 8, 9, ++this.#lastValue)
  }

  readonly #someTransfers = (): ReadonlyArray<LogSpec> => {
    const length = this.#random.chance(this.#density) ? this.#random.between(1, 3) : 0
    return Array.from({ length }, () => this.#transfer(this.#random.pick(TOKENS)))
  }

  mine(count: number): void {
    this.blocks.mine(count, this.#someTransfers)
    this.#log(`mined up to block ${this.head}`)
  }

  /** Mines blocks that every monitor has matches in. */
  mineMatches(count: number, perToken = 1): void {
    const tokens = Array.from({ length: perToken }, () => TOKENS).flat()
    this.blocks.mine(count, () => tokens.map((token) => this.#transfer(token)))
    this.#log(`mined matches up to block ${this.head}`)
  }

  /** Replaces the newest blocks by about as many. Returns the function that goes back to the abandoned fork. */
  reorg(): () => void {
    const random = this.#random
    const abandoned = this.blocks.fork()
    // One more block may be mined before the chain goes back.
    const depth = random.between(1, JOURNAL_DEPTH - 2)
    const length = Math.max(1, depth + random.pick([-1, 0, 1, 1, 1]))
    this.#highestAbandoned = this.head
    this.blocks.reorg(depth, { length, logs: random.chance(0.2) ? "same" : this.#someTransfers })
    this.#log(`a reorg replaces ${depth} blocks by ${length}, up to block ${this.head}`)
    return () => {
      this.#highestAbandoned = Math.max(this.#highestAbandoned, this.head)
      this.blocks.switchTo(abandoned)
      this.#log(`back on the abandoned fork, at block ${this.head}`)
    }
  }

  outgrowForks(): void {
    if (!this.isLongest) this.mine(this.#highestAbandoned + 1 - this.head)
  }

  setNodeDown(isDown: boolean): void {
    this.#log(`the node is ${isDown ? "down" : "up"}`)
    const refusal = this.#random.pick(["drop", { http: { status: 503, body: "unavailable" } }] as const)
    this.node.fault = () => (isDown ? refusal : undefined)
  }
}

export const startChain = Effect.fnUntraced(function* (scene: Scene, network: Network, chainId: number) {
  const blocks = new SimulatedChain({ chainId })
  const node = yield* simulatedNode(blocks)
  node.latencyMs = scene.pollMs * scene.randomFor(`node of ${network}`).pick([0, 0.005, 0.05])
  return new Chain(scene, network, blocks, node)
})
