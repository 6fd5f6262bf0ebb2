/* The chain, its node and the running program, with what the oracle must know of them at each change. */
import { Resources } from "../../../../core/index.ts"
import type { Snapshot, Transfer } from "../chains/chain.ts"
import { type Command, STEP_MS } from "../scene.ts"
import { type Doubt, History, LISTS, MINIMUM, type Moment, TOKENS } from "./history.ts"
import { ListOracle } from "./oracle.ts"
import { NETWORK, Program, type Setup } from "./program.ts"

export const CUSTOMERS = [0, 1, 2, 3, 4]

/** How long a caller waits for the head. */
const HEAD_WAIT_MS = 5000

/** A node passes for up to date while it lacks only blocks that are younger than this, by their times in whole seconds. */
const SKEW_MS = 3000

const PATIENCE_MS = 90_000

export const sleep = (ms: number) => new Promise((resolve) => void setTimeout(resolve, Math.max(0, ms)))

/** What the program's node does. */
export interface Node {
  isDown: boolean
  /** The chain from which it answers, if it is behind. */
  stale: Snapshot | null
}

export class Stage {
  readonly setup: Setup
  readonly history: History
  readonly oracle: ListOracle
  readonly program: Program
  state: "reading" | "held" | "paused" | "down" | "behind" = "held"
  head = 0
  readonly #node: Node
  /** The payments that a fork has dropped, and that a later block has again. */
  readonly #dropped: Array<Transfer> = []
  #beforeOutage: Snapshot | null = null
  #order = 0
  #seen = 0
  #minedAt = 0
  #payments = 0

  constructor(setup: Setup, node: Node) {
    this.setup = setup
    this.#node = node
    this.history = new History(setup.confirmations)
    this.oracle = new ListOracle(this.history, setup.report)
    this.program = new Program(setup, (ledger, event) => this.oracle.checkCredit(ledger, event, this.head))
    const { declared } = this.program
    for (const list of LISTS) {
      for (const customer of declared.lists[list]) this.history.join(customer, list, null)
      this.history.select(list, null, this.program.selectedBy(list))
    }
  }

  get moment(): Moment {
    return { head: this.head, order: this.#order, seen: this.#seen }
  }

  /** Draws a new payment. Its amount identifies it. */
  paymentTo(customer: number, token?: number): Transfer {
    const { random, chain } = this.setup
    const amount = ++this.#payments + random.pick([0, MINIMUM])
    if (chain.tokens === undefined || (token === undefined && random.chance(0.4))) return { customer, amount }
    return { customer, amount, token: token ?? random.pick(TOKENS), isFromWallet: random.chance(0.12) }
  }

  /** Mines a block, by default with payments to some customers. */
  async mine(given?: ReadonlyArray<Transfer>): Promise<void> {
    const { random, chain } = this.setup
    const some = () => CUSTOMERS.filter(() => random.chance(0.4)).map((customer) => this.paymentTo(customer))
    // The times of Bitcoin's blocks would otherwise run ahead of the clock.
    if (chain.plugin.name === "bitcoin-rpc") await sleep(this.#minedAt + 1000 - Date.now())
    this.#addBlock(given ?? [...some(), ...this.#dropped.splice(0)])
  }

  /** Replaces the newest blocks. Their payments move to other heights, and some come back only later. */
  async fork(): Promise<void> {
    const { chain, random, reach } = this.setup
    if (chain.isFinal || this.state === "behind") return
    reach("lists: a fork")
    const abandoned = chain.blocks().slice(-Math.min(random.between(1, 4), this.head - 1))
    await sleep(this.#minedAt + 1000 - Date.now())
    chain.abandon(abandoned.length)
    this.noteUnread(abandoned[0]!.number)
    for (const transfers of random.shuffle([[], ...abandoned.map((block) => block.transfers)])) {
      const isDropped = random.chance(0.15)
      if (isDropped) this.#dropped.push(...transfers)
      this.#addBlock(isDropped ? [] : transfers)
    }
    // The times of its blocks differ on Bitcoin.
    if (chain.plugin.name === "bitcoin-rpc") await sleep(1000 * abandoned.length)
    this.#minedAt = Date.now()
  }

  async checkpoint(): Promise<number> {
    const [network] = await this.program.ask(Resources.use(({ networks }) => networks))
    return network!.checkpoint?.cursor.primary ?? 0
  }

  async waitUntil(holds: () => Promise<boolean>): Promise<boolean> {
    const deadline = Date.now() + PATIENCE_MS
    for (let round = 1; Date.now() < deadline; await sleep((STEP_MS * round++) / 4)) if (await holds()) return true
    return false
  }

  /** Waits until the network has read all that it may, unless it is interrupted. */
  async catchUp(): Promise<void> {
    if (this.state !== "reading") return
    const readable = this.head - this.setup.confirmations
    if (!(await this.waitUntil(async () => (await this.checkpoint()) >= readable)))
      throw new Error(`the network does not reach block ${readable}`)
    for (const doubt of this.history.doubts) if (doubt.head < readable) doubt.to = Math.min(doubt.to, this.head)
  }

  /** Waits until the runtime has done what it can do without another block, also in the background. */
  async untilIdle(): Promise<void> {
    await this.catchUp()
    await sleep(STEP_MS)
    if (this.state !== "reading") return
    const jobs = Resources.use(({ backfills }) => backfills)
    await this.waitUntil(async () => (await this.program.ask(jobs)).every(({ state }) => state !== "RUNNING"))
  }

  /** Starts the program, and gives it the time to ask for the head before another block is mined. */
  async start(): Promise<void> {
    await this.program.start()
    await sleep(STEP_MS)
    await this.catchUp()
  }

  /** Runs a command. Now and then the program is killed at about that time, and the user repeats an unanswered command. */
  async insist(command: Command): Promise<{ readonly wasKilled: boolean }> {
    const { random, reach } = this.setup
    const { program } = this
    const death = !program.isCluster && random.chance(0.04) ? program.killAfter(random.between(1, 12)) : null
    const answer = await program.attempt(command)
    if (death === null) return { wasKilled: false }
    await death
    reach(`lists: a kill ${answer === null ? "during" : "just after"} a command`)
    await this.start()
    if (answer === null) await program.ask(command)
    return { wasKilled: true }
  }

  /** Makes a change, and notes the blocks in doubt if the network cannot know its head. `make` returns whether it may not. */
  async change(about: Doubt["about"], make: () => Promise<boolean>): Promise<Moment> {
    const [read, began] = [await this.checkpoint(), Date.now()]
    const isUnsure = (await make()) || this.state !== "reading"
    const wasSlow = this.program.isCluster && Date.now() - began >= HEAD_WAIT_MS
    if (isUnsure || wasSlow) this.history.doubts.push({ about, head: this.head, from: read + 1, to: Infinity })
    return this.moment
  }

  /** Notes that the network must read again from this block on. */
  noteUnread(block: number): void {
    for (const doubt of this.history.doubts) if (doubt.to >= block) doubt.from = Math.min(doubt.from, block)
  }

  async interrupt(): Promise<void> {
    const { random, chain, log } = this.setup
    const state = random.pick(["paused", "down", "behind", "behind"] as const)
    log(`the network is ${state}`)
    if (state === "paused") await this.program.ask(Resources.use(({ pauseNetwork }) => pauseNetwork(NETWORK)))
    this.state = state
    this.#beforeOutage = chain.snapshot()
    Object.assign(this.#node, { isDown: state === "down", stale: state === "behind" ? this.#beforeOutage : null })
    // What the node has already answered is still read.
    await sleep(STEP_MS)
    if (state === "paused") return
    // Only the time of the first block that a node lacks can show that it is behind.
    await this.mine()
    await sleep(SKEW_MS + STEP_MS)
  }

  /** Ends any interruption, and waits until the network has read all that it may. */
  async recover(): Promise<void> {
    const { random, reach, log } = this.setup
    const { state } = this
    log(`the network recovers from being ${state}`)
    if (state === "down" && random.chance(0.4)) {
      reach("lists: a node that comes back behind")
      Object.assign(this.#node, { isDown: false, stale: this.#beforeOutage })
      await sleep(random.between(1, 6) * STEP_MS)
    }
    this.state = "reading"
    this.#seen = this.head
    Object.assign(this.#node, { isDown: false, stale: null })
    if (state === "paused") await this.program.ask(Resources.use(({ resumeNetwork }) => resumeNetwork(NETWORK)))
    await sleep(random.between(0, 2 * STEP_MS))
    await this.mine()
    await this.catchUp()
  }

  #addBlock(transfers: ReadonlyArray<Transfer>): void {
    const { chain, log } = this.setup
    chain.mine(transfers)
    const blocks = chain.blocks()
    const block = blocks.at(-1)!
    this.head = block.number
    this.#minedAt = Date.now()
    if (this.state === "reading") this.#seen = this.head
    this.oracle.noteBlock(block, ++this.#order)
    const told = block.transfers.map(
      ({ amount, customer, token, isFromWallet }) =>
        `${amount}${token === undefined ? "" : ` of token ${token}`}${isFromWallet ? " from the wallet" : ""} to ${customer}`,
    )
    log(`block ${this.head} (${block.hash.slice(0, 10)}) pays ${told.join(", ") || "nothing"}`)
  }
}
