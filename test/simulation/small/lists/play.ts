/*
 * An operator adds, removes and moves deposit addresses, by every route and without any option. Meanwhile blocks wait for
 * confirmations, the chain forks, the node is down, the network is paused, or the program is being deployed.
 *
 * It needs only timers and HTTP, so it plays both in the deterministic world and, in real time, on a PostgreSQL cluster.
 */
import { buffer } from "node:stream/consumers"
import { Effect } from "effect"
import { Resources } from "../../../../core/index.ts"
import { Seeds } from "../../../../core/services/seeds.ts"
import { listen } from "../../../support/listen.ts"
import type { Postgres } from "../../../support/postgres.ts"
import { temporaryDatabase } from "../../database.ts"
import { MEDIAN_BLOCKS } from "../chains/bitcoin.ts"
import type { Snapshot, StartChain, Transfer } from "../chains/chain.ts"
import { releaseNewDatabase } from "../hold.ts"
import { type Scene, STEP_MS } from "../scene.ts"
import { type ListId, ListOracle, LISTS, type Moment } from "./oracle.ts"
import { NETWORK, Program, type Setup } from "./program.ts"

const CUSTOMERS = [0, 1, 2, 3, 4]
const ROUTES = ["changeList", "putList", "a file", "resources"] as const

type Route = (typeof ROUTES)[number]

/** How long a caller waits for the head. After that, the network goes by the times of the blocks. */
const HEAD_WAIT_MS = 5000

/** How much later than a change a block may be mined, and still pass for older by its time. */
const SKEW_MS = 2000

const PATIENCE_MS = 120_000

const sleep = (ms: number) => new Promise((resolve) => void setTimeout(resolve, Math.max(0, ms)))

/** What the program's node does. */
interface Node {
  isDown: boolean
  /** The chain from which it answers, if it is behind. */
  stale: Snapshot | null
}

class Play {
  readonly #setup: Setup
  readonly #node: Node
  readonly #program: Program
  readonly #oracle = new ListOracle()
  readonly #isBitcoin: boolean
  /** The changes whose heads the network must find by time, with the end of each. */
  readonly #inexact: Array<{ readonly moment: Moment; readonly at: number }> = []
  #state: "reading" | "catching up" | "paused" | "down" = "catching up"
  #beforeOutage: Snapshot | null = null
  #readable = 0
  #minedAt = 0
  #lastAmount = 0
  #filesWritten = 0

  constructor(setup: Setup, node: Node) {
    this.#setup = setup
    this.#node = node
    this.#program = new Program(setup)
    this.#isBitcoin = setup.chain.plugin.name === "bitcoin-rpc"
    for (const list of LISTS)
      for (const customer of this.#program.declared[list]) this.#oracle.note(customer, list, null)
  }

  async run(steps: number): Promise<void> {
    const { random, chain, confirmations, report } = this.#setup
    for (let i = 0; i < confirmations + 2; i++) await this.#mine([])
    try {
      await this.#start()
      await this.#program.ask(releaseNewDatabase)
      await this.#catchUp()
      const change = () => this.#change()
      const kinds = [change, change, change, () => this.#interruptOrRecover(), () => this.#fork()]
      for (let i = 0; i < steps; i++) {
        await random.pick(kinds)()
        if (random.chance(0.3)) await sleep(random.between(0, 2 * STEP_MS))
        if (random.chance(0.5)) await this.#mine()
      }
      await this.#recover()
      for (let i = 0; i < confirmations; i++) await this.#mine([])
      await this.#catchUp()
      const differences = () => [...this.#oracle.differences(chain.blocks(), [...this.#program.credits.values()])]
      await this.#waitUntil(async () => differences().length === 0)
      // Blocks that were read while a list changed are read again, which could credit twice.
      await sleep(2 * STEP_MS)
      differences().forEach(report)
    } finally {
      await this.#program.stop()
    }
  }

  get #head(): number {
    return this.#setup.chain.blocks().at(-1)!.number
  }

  get #isInterrupted(): boolean {
    return this.#state === "paused" || this.#state === "down"
  }

  #payments(customers: ReadonlyArray<number>): ReadonlyArray<Transfer> {
    return customers.map((customer) => ({ customer, amount: ++this.#lastAmount }))
  }

  /** Notes which blocks the network may have read by now, or may take for older than a change. */
  #noteHead(): void {
    const head = this.#head
    if (!this.#isInterrupted) this.#readable = head - this.#setup.confirmations
    for (const { moment, at } of this.#inexact)
      if (Date.now() <= at + SKEW_MS) moment.lastPossibleHead = head + (this.#isBitcoin ? MEDIAN_BLOCKS : 0)
  }

  async #mine(transfers = this.#payments(CUSTOMERS.filter(() => this.#setup.random.chance(0.6)))): Promise<void> {
    // The times of Bitcoin's blocks would otherwise run ahead of the clock.
    if (this.#isBitcoin) await sleep(this.#minedAt + 1000 - Date.now())
    this.#setup.chain.mine(transfers)
    this.#minedAt = Date.now()
    this.#noteHead()
    this.#setup.log(`block ${this.#head} pays ${JSON.stringify(transfers)}`)
  }

  async #fork(): Promise<void> {
    const { chain, random, reach } = this.#setup
    if (chain.isFinal || this.#state !== "reading") return
    reach("lists: a fork")
    const abandoned = chain.blocks().slice(-Math.min(random.between(1, 4), this.#head - 1))
    await sleep(this.#minedAt + 1000 - Date.now())
    chain.abandon(abandoned.length)
    for (const { transfers } of random.shuffle(abandoned)) chain.mine(transfers)
    this.#minedAt = Date.now() + 1000 * abandoned.length
    await this.#mine()
  }

  async #waitUntil(holds: () => Promise<boolean>): Promise<boolean> {
    for (const deadline = Date.now() + PATIENCE_MS; Date.now() < deadline; await sleep(STEP_MS / 4))
      if (await holds()) return true
    return false
  }

  async #catchUp(): Promise<void> {
    const hasCaughtUp = await this.#waitUntil(async () => {
      const [network] = await this.#program.ask(Resources.use(({ networks }) => networks))
      return (network!.checkpoint?.cursor.primary ?? -1) >= this.#readable
    })
    if (!hasCaughtUp) throw new Error(`the network does not reach block ${this.#readable}`)
    this.#state = "reading"
  }

  async #start(): Promise<void> {
    await this.#program.start()
    if (!this.#isInterrupted) this.#state = "catching up"
    this.#noteHead()
  }

  async #interruptOrRecover(): Promise<void> {
    const { random, chain, log } = this.#setup
    if (this.#state !== "reading") return this.#recover()
    const state = random.pick(["paused", "down", "down"] as const)
    log(`the network is ${state}`)
    if (state === "paused") await this.#program.ask(Resources.use(({ pauseNetwork }) => pauseNetwork(NETWORK)))
    this.#state = state
    this.#node.isDown = state === "down"
    this.#beforeOutage = chain.snapshot()
    // What the node has already answered is still read.
    await sleep(STEP_MS)
  }

  /** Ends a pause or an outage, and waits until the network has read a block that is newer than every change. */
  async #recover(): Promise<void> {
    const { random, reach, log } = this.#setup
    const state = this.#state
    log(`the network recovers from being ${state}`)
    if (state === "down" && random.chance(0.4)) {
      reach("lists: a node that comes back behind")
      await sleep((this.#inexact.at(-1)?.at ?? 0) + HEAD_WAIT_MS - Date.now())
      Object.assign(this.#node, { isDown: false, stale: this.#beforeOutage })
      await sleep(random.between(1, 10) * STEP_MS)
    }
    this.#state = "catching up"
    this.#noteHead()
    Object.assign(this.#node, { isDown: false, stale: null })
    if (state === "paused") await this.#program.ask(Resources.use(({ resumeNetwork }) => resumeNetwork(NETWORK)))
    await sleep(random.between(0, SKEW_MS))
    await this.#mine()
    await this.#catchUp()
  }

  #members(list: ListId): ReadonlyArray<number> {
    return CUSTOMERS.filter((customer) => this.#oracle.listOf(customer) === list)
  }

  /** Makes one call or deploy, after which the customer is in or out of these lists. Returns its moment. */
  async #apply(customer: number, edits: Partial<Record<ListId, boolean>>, route: Route): Promise<Moment> {
    const { chain, log, reach } = this.#setup
    const program = this.#program
    const lists = LISTS.filter((list) => list in edits)
    const membersOf = (list: ListId) =>
      this.#members(list)
        .filter((other) => other !== customer)
        .concat(edits[list] ? [customer] : [])
    const valuesOf = (list: ListId) => membersOf(list).map(chain.addressOf)
    if (route === "resources" || route === "a file") for (const list of lists) program.declared[list] = membersOf(list)
    if (route === "resources") await program.stop()
    const [head, readable, began] = [this.#head, this.#readable, Date.now()]
    const isReading = this.#state === "reading" && route !== "resources"
    log(`customer ${customer} at head ${head}: ${JSON.stringify(edits)}, by ${route}, while ${this.#state}`)
    reach(`lists: ${route}, while ${this.#isInterrupted ? this.#state : "running"}`)

    const id = lists[0]!
    const edit = { [edits[id] ? "add" : "remove"]: [chain.addressOf(customer)] }
    const files = lists.map((list) => ({
      kind: "list" as const,
      path: `lists/${list}.json`,
      // A file is applied only if its text differs from the last one, even if `resources` has changed the list since.
      text: JSON.stringify({ id: list, values: valuesOf(list) }) + "\n".repeat(++this.#filesWritten),
    }))
    if (route === "resources") await this.#start()
    else if (route === "a file") await program.ask(Seeds.use((seeds) => seeds.apply(files)))
    else if (route === "putList")
      await program.ask(Resources.use(({ putList }) => putList({ id, values: valuesOf(id) })))
    else await program.ask(Resources.use(({ changeList }) => changeList(id, edit)))

    const moment = { head, readable, lastPossibleHead: head, isExact: isReading && Date.now() - began < HEAD_WAIT_MS }
    if (!moment.isExact) this.#inexact.push({ moment, at: Date.now() })
    this.#noteHead()
    return moment
  }

  /** A seed changes only what differs from its last version, so it cannot undo a change of the API. */
  #canDeclare(customer: number, list: ListId, isMember: boolean): boolean {
    return this.#program.declared[list].includes(customer) !== isMember
  }

  #drawRoute(customer: number, list: ListId, isMember: boolean): Route {
    return this.#setup.random.pick(this.#canDeclare(customer, list, isMember) ? ROUTES : ROUTES.slice(0, 2))
  }

  async #joinOrLeave(customer: number, list: ListId, joins: boolean): Promise<void> {
    const moment = await this.#apply(customer, { [list]: joins }, this.#drawRoute(customer, list, joins))
    this.#oracle.note(customer, joins ? list : null, moment)
  }

  async #change(): Promise<void> {
    const { random, reach } = this.#setup
    const customer = random.pick(CUSTOMERS)
    const pay = () => this.#mine(this.#payments([customer]))
    if (random.chance(0.7)) await pay()
    const from = this.#oracle.listOf(customer)
    if (from === null) return this.#joinOrLeave(customer, random.pick(LISTS), true)
    const to = LISTS.find((list) => list !== from)!
    const way = random.pick(["a removal", "an undone removal", "removal first", "addition first", "one seed"] as const)
    if (way === "one seed" && this.#canDeclare(customer, from, false) && this.#canDeclare(customer, to, true)) {
      reach("lists: a move by one seed")
      const route = random.pick(ROUTES.slice(2))
      return this.#oracle.note(customer, to, await this.#apply(customer, { [from]: false, [to]: true }, route))
    }
    if (way === "addition first") return this.#addThenRemove(customer, from, to)
    await this.#joinOrLeave(customer, from, false)
    if (random.chance(0.6)) await pay()
    if (way === "a removal") return
    reach(way === "an undone removal" ? "lists: an undone removal" : "lists: a move that removes first")
    await this.#joinOrLeave(customer, way === "an undone removal" ? from : to, true)
  }

  /** An address that is in both lists while its payment is read is rightly credited twice, so no payment is read then. */
  async #addThenRemove(customer: number, from: ListId, to: ListId): Promise<void> {
    const { chain, random, confirmations, reach } = this.#setup
    reach("lists: a move that adds first")
    if (!this.#isInterrupted) await this.#recover()
    const moment = await this.#apply(customer, { [to]: true }, this.#drawRoute(customer, to, true))
    const nextRead = chain.blocks().find(({ number }) => number === this.#readable + 1)
    const isNextHarmless = confirmations > 0 && !nextRead!.transfers.some((transfer) => transfer.customer === customer)
    if ((this.#isInterrupted || isNextHarmless) && random.chance(0.7)) await this.#mine(this.#payments([customer]))
    await this.#apply(customer, { [from]: false }, this.#drawRoute(customer, from, false))
    this.#oracle.note(customer, to, moment)
  }
}

export const playLists = Effect.fnUntraced(function* (
  scene: Pick<Scene, "randomFor" | "log" | "reach" | "report">,
  startChain: StartChain,
  postgres: Postgres | undefined,
) {
  const random = scene.randomFor("lists")
  const chain = yield* startChain(scene.randomFor("chain of the lists"), 1, true)
  const node: Node = { isDown: false, stale: null }
  const url = yield* listen(async (request, response) => {
    const body = await buffer(request).catch(() => null)
    if (body === null || node.isDown) return void response.writeHead(503).end()
    ;(node.stale ?? chain).showOn(0)
    const headers = { "content-type": "application/json" }
    await fetch(chain.urls[0]!, { method: "POST", headers, body })
      .then(async (answer) => response.writeHead(answer.status, headers).end(await answer.text()))
      .catch(() => response.destroy())
  })
  const confirmations = chain.isFinal ? 0 : random.pick([0, 1, 3, 6])
  const database = yield* temporaryDatabase(postgres)
  scene.log(`the lists change on ${chain.plugin.name}, with ${confirmations} confirmations`)
  const play = new Play({ ...scene, chain, database, url, confirmations, random }, node)
  yield* Effect.promise(() => play.run(postgres === undefined ? 20 : 8))
}, Effect.scoped)
