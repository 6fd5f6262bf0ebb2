/* The customers, who get addresses, deposit and withdraw, and the chain on which they do it. */
import { setTimeout as sleep } from "node:timers/promises"
import type { Random } from "../../../../server/devnet/simulated/random.ts"
import type { Chain, Transfer } from "../chains/chain.ts"
import type { Scene } from "../scene.ts"
import { type Books, insert } from "./books.ts"
import { ACCOUNTS, ownerOf, type RestoreOracle } from "./oracle.ts"
import type { Request } from "./program.ts"
import type { Service } from "./service.ts"

interface Parts extends Pick<Scene, "log" | "reach"> {
  readonly random: Random
  readonly chain: Chain
  readonly books: Books
  readonly service: Service
  readonly oracle: RestoreOracle
}

export class Public {
  /** When each address was handed out, as the operator's mail to the customers shows. */
  readonly handedOutAt = ACCOUNTS.map(() => 0)
  readonly #parts: Parts
  readonly #requests: Array<Request> = []
  #lastAmount = 100
  #nextBlockAt = 0

  constructor(parts: Parts) {
    this.#parts = parts
  }

  get head(): number {
    return this.#parts.chain.blocks().at(-1)!.number
  }

  get onChain(): ReadonlyArray<Transfer> {
    return this.#parts.chain.blocks().flatMap(({ transfers }) => transfers)
  }

  /** The statement that enters an address in the books, unless they have it. */
  entryOf(address: number): string {
    const id = this.#parts.chain.addressOf(address).toLowerCase()
    return `${insert("address", id, ownerOf(address))} on conflict do nothing`
  }

  /** The times of Bitcoin's blocks would run ahead of the clock if there were more than one in a second. */
  async #pace(blocks: number): Promise<void> {
    if (this.#parts.chain.plugin.name === "bitcoin-rpc") await sleep(Math.max(0, this.#nextBlockAt - Date.now()))
    this.#nextBlockAt = Date.now() + 1000 * blocks
  }

  #addBlock(transfers: ReadonlyArray<Transfer>): void {
    const { chain, oracle, log } = this.#parts
    chain.mine(transfers)
    chain.showOn(0)
    const block = chain.blocks().at(-1)!
    oracle.noteMined(block.transfers)
    log(`block ${block.number} pays ${JSON.stringify(block.transfers)}`)
  }

  async mineEmpty(): Promise<void> {
    await this.#pace(1)
    this.#addBlock([])
  }

  /** Mines a deposit to the newest address, and one to any. */
  async deposit(): Promise<void> {
    const newest = this.handedOutAt.length - 1
    const addresses = [newest, this.#parts.random.between(0, newest)]
    await this.#pace(1)
    this.#addBlock(addresses.map((customer) => ({ customer, amount: ++this.#lastAmount })))
  }

  /** Replaces the newest blocks. Most of their deposits move to another block, and the others are dropped. */
  async fork(): Promise<void> {
    const { chain, random } = this.#parts
    // A fork could drop the creation of a token and keep its transfers, which no real chain does.
    if (chain.isFinal || "pool" in chain.selectors) return
    const abandoned = chain.blocks().slice(-Math.min(random.between(1, 3), this.head - 1))
    await this.#pace(abandoned.length + 1)
    chain.abandon(abandoned.length)
    this.#addBlock([])
    for (const { transfers } of abandoned) this.#addBlock(random.chance(0.3) ? [] : transfers)
  }

  async getAddress(): Promise<void> {
    const { chain, books, service, log } = this.#parts
    const address = this.handedOutAt.length
    await books.execute([this.entryOf(address)])
    await service.ask("addAddresses", [chain.addressOf(address)])
    this.handedOutAt.push(Date.now())
    log(`address ${address} is handed out`)
  }

  /** Each customer asks for much or all of the balance that the books show, or sends an earlier request again. */
  async withdraw(): Promise<void> {
    const { random, books, service, oracle, log, reach } = this.#parts
    for (const { id: customer, amount: shown } of (await books.read()).account) {
      const isRepeat = this.#requests.length > 0 && random.chance(0.3)
      const amount = Math.max(1, Math.floor(shown * random.pick([0.3, 0.6, 1])))
      if (!isRepeat) this.#requests.push({ payout: `payout ${this.#requests.length + 1}`, customer, amount })
      const request = isRepeat ? random.pick(this.#requests.slice(-10)) : this.#requests.at(-1)!
      log(`${isRepeat ? "a repeat" : "a request"}: ${JSON.stringify(request)}`)
      if (oracle.isInDoubt) reach(`${isRepeat ? "a repeated" : "a new"} request during a hold`)
      // A repeat is also accepted if the runtime knows its key, although the operator has cancelled it.
      if ((await service.attempt("withdraw", request)) && !isRepeat) oracle.accepted.add(request.payout)
    }
  }
}
