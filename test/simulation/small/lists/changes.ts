/* The user's changes of addresses, own wallets, tokens and monitors, by every route. Payments come just before and after. */
import { Effect } from "effect"
import { Resources } from "../../../../core/index.ts"
import type { ListEdit } from "../../../../core/services/resources/lists.ts"
import { Seeds } from "../../../../core/services/seeds.ts"
import type { Command } from "../scene.ts"
import { type Doubt, type ListId, LISTS, MINIMUM, type Moment, TOKENS } from "./history.ts"
import type { Monitors } from "./program.ts"
import { CUSTOMERS, type Stage } from "./stage.ts"

const ROUTES = ["changeList", "putList", "a file", "resources"] as const

type Route = (typeof ROUTES)[number]

/** A change as the user repeats it through the API after a restore. */
export interface Repeat {
  readonly about: Doubt["about"]
  readonly command: Command
}

const changeList = (id: string, edit: ListEdit) => Resources.use((resources) => resources.changeList(id, edit))

const deleteMonitor = (id: string) =>
  Resources.use((resources) => resources.deleteMonitor(id)).pipe(Effect.catchTag("NotFound", () => Effect.void))

export class Changes {
  /** The changes since the backup, if there is one. */
  journal: Array<Repeat> | null = null
  readonly #stage: Stage
  #filesWritten = 0

  constructor(stage: Stage) {
    this.#stage = stage
  }

  /** Adds, removes or moves an address. */
  async ofAddress(): Promise<void> {
    const { setup, history, state } = this.#stage
    const { random, reach } = setup
    const customer = random.pick(CUSTOMERS)
    if (random.chance(0.7)) await this.#pay(customer)
    const from = LISTS.find((list) => history.isListed(customer, list))
    if (from === undefined) {
      const list = random.pick(LISTS)
      await this.#apply(customer, { [list]: true })
      if (random.chance(0.7)) return
      reach(`lists: an address that is added by mistake, while ${state}`)
      return this.#apply(customer, { [list]: false })
    }
    const to = LISTS.find((list) => list !== from)!
    const ways = ["a removal", "a removal", "an undone removal", "removal first", "addition first", "one call"] as const
    const way = random.pick(ways)
    if (way === "one call") return this.#moveAtOnce(customer, from, to)
    if (way === "addition first") return this.#addThenRemove(customer, from, to)
    // A repeat after a restore would have another head.
    if (way === "a removal" && state === "reading" && this.journal === null && random.chance(0.25))
      await this.#removeWith(random.chance(0.6), customer, from)
    else await this.#apply(customer, { [from]: false })
    if (random.chance(0.6)) await this.#pay(customer)
    if (way === "a removal") return
    reach(way === "an undone removal" ? "lists: an undone removal" : "lists: a move that removes first")
    await this.#apply(customer, { [way === "an undone removal" ? from : to]: true })
  }

  /** Changes what the monitors select, or their ids. */
  async ofMonitors(): Promise<void> {
    const { setup, program, history } = this.#stage
    const { random, chain, reach } = setup
    const all = program.declared.monitors
    const monitors = all.find(({ exist }) => !exist) ?? random.pick(all)
    const [customer, token] = [random.pick(CUSTOMERS), random.pick(TOKENS)]
    if (random.chance(0.8)) await this.#pay(customer, chain.tokens && token)
    const ofTokens = chain.tokens === undefined ? [] : (["token", "token", "token", "wallet"] as const)
    const way = monitors.exist ? random.pick(["minimum", "deletion", "rename", ...ofTokens] as const) : "return"
    if (way === "wallet" && history.walletLeft === null) return this.#retireWallet()
    if (way === "wallet" || way === "token") return this.#toggleToken(token)
    const isOnly = all.filter(({ exist }) => exist).length === 1
    const says = {
      minimum: monitors.minimum === 0 ? "a minimum that rises" : "a minimum that falls",
      deletion: "a deleted monitor",
      rename: "a renamed monitor",
      return: "a monitor that comes back",
    }[way]
    if (way === "deletion" && isOnly) return
    reach(`lists: ${says}`)
    await this.#edit(`${says}: ${monitors.list} ${monitors.part}`, [monitors], () => {
      if (way === "minimum") monitors.minimum = MINIMUM - monitors.minimum
      if (way === "rename" || (way === "return" && random.chance(0.5))) monitors.version++
      monitors.exist = way !== "deletion"
    })
  }

  #pay(customer: number, token?: number): Promise<void> {
    return this.#stage.mine([this.#stage.paymentTo(customer, token)])
  }

  /** Makes a change by a command, or else by a deploy. */
  #make(repeat: Repeat, command: Command | "a deploy"): Promise<Moment> {
    const stage = this.#stage
    this.journal?.push(repeat)
    return stage.change(repeat.about, async () => {
      if (command !== "a deploy") return (await stage.insist(command)).wasKilled
      await stage.program.stop()
      await stage.start()
      // A server of a cluster may take a while to own the network.
      return stage.program.isCluster
    })
  }

  /** A seed changes only what differs from its last version, so it cannot undo a change of the API. */
  #canDeclare(customer: number, edits: Partial<Record<ListId, boolean>>): boolean {
    const { lists } = this.#stage.program.declared
    return LISTS.every((list) => edits[list] !== lists[list].includes(customer))
  }

  /** Makes one call or deploy, after which the customer is in or out of these lists. */
  async #apply(customer: number, edits: Partial<Record<ListId, boolean>>, given?: Route): Promise<void> {
    const stage = this.#stage
    const { history, program } = stage
    const { chain, random, log, reach } = stage.setup
    const route = given ?? random.pick(this.#canDeclare(customer, edits) ? ROUTES : ROUTES.slice(0, 2))
    const lists = LISTS.filter((list) => list in edits)
    const membersOf = (list: ListId) =>
      CUSTOMERS.filter((other) => (other === customer ? edits[list] : history.isListed(other, list)))
    const valuesOf = (list: ListId) => membersOf(list).map(chain.addressOf)
    if (route === "resources" || route === "a file")
      for (const list of lists) program.declared.lists[list] = membersOf(list)
    log(`customer ${customer} at head ${stage.head}: ${JSON.stringify(edits)}, by ${route}, while ${stage.state}`)
    reach(`lists: ${route}, while ${stage.state}`)

    const files = lists.map((list) => ({
      kind: "list" as const,
      path: `lists/${list}.json`,
      // A file is applied only if its text differs from the last one, even if `resources` has changed the list since.
      text: JSON.stringify({ id: list, values: valuesOf(list) }) + "\n".repeat(++this.#filesWritten),
    }))
    const calls = Effect.forEach(lists, (list) =>
      changeList(list, { [edits[list] ? "add" : "remove"]: [chain.addressOf(customer)] }),
    )
    const list = { id: lists[0]!, values: valuesOf(lists[0]!) }
    const commands: Record<Route, Command | "a deploy"> = {
      changeList: calls,
      putList: Resources.use(({ putList }) => putList(list)),
      "a file": Seeds.use((seeds) => seeds.apply(files)),
      resources: "a deploy",
    }
    await this.#noteAround(customer, edits, undefined, () =>
      this.#make({ about: customer, command: calls }, commands[route]),
    )
  }

  /** No block is mined during a change. An addition counts from its start, and a removal only from its end. */
  async #noteAround(
    customer: number,
    edits: Partial<Record<ListId, boolean>>,
    afterHead: boolean | undefined,
    make: () => Promise<Moment>,
  ): Promise<void> {
    const { history, moment } = this.#stage
    for (const list of LISTS) if (edits[list] === true) history.join(customer, list, moment)
    const end = await make()
    for (const list of LISTS) if (edits[list] === false) history.leave(customer, list, end, afterHead)
  }

  #removeWith(afterHead: boolean, customer: number, list: ListId): Promise<void> {
    const { chain, log, reach } = this.#stage.setup
    log(`customer ${customer} leaves ${list} at head ${this.#stage.head}`)
    reach(`lists: a removal with afterHead: ${afterHead}`)
    const command = changeList(list, { remove: [chain.addressOf(customer)], afterHead })
    return this.#noteAround(customer, { [list]: false }, afterHead, () =>
      this.#make({ about: customer, command }, command),
    )
  }

  #moveAtOnce(customer: number, from: ListId, to: ListId): Promise<void> {
    const { chain, random, log, reach } = this.#stage.setup
    const edits = { [from]: false, [to]: true }
    if (this.#canDeclare(customer, edits) && random.chance(0.6)) {
      reach("lists: a move by one seed")
      return this.#apply(customer, edits, random.pick(ROUTES.slice(2)))
    }
    log(`customer ${customer} moves to ${to} at head ${this.#stage.head}, while ${this.#stage.state}`)
    reach("lists: a move with moveTo")
    const command = changeList(from, { remove: [chain.addressOf(customer)], moveTo: to })
    return this.#noteAround(customer, edits, undefined, () => this.#make({ about: customer, command }, command))
  }

  /** An address that is in both lists while its payment is read is rightly credited twice, so no payment is read then. */
  async #addThenRemove(customer: number, from: ListId, to: ListId): Promise<void> {
    const stage = this.#stage
    const { chain, random, confirmations, reach } = stage.setup
    reach("lists: a move that adds first")
    await stage.untilIdle()
    await this.#apply(customer, { [to]: true })
    const nextRead = chain.blocks().find(({ number }) => number === stage.head - confirmations + 1)
    const isNextHarmless = nextRead?.transfers.every((transfer) => transfer.customer !== customer) ?? false
    if ((stage.state !== "reading" || isNextHarmless) && random.chance(0.7)) await this.#pay(customer)
    await this.#apply(customer, { [from]: false })
  }

  async #retireWallet(): Promise<void> {
    const { history, setup } = this.#stage
    setup.reach("lists: an own wallet that is removed")
    const command = changeList("wallets", { remove: [setup.chain.tokens!.wallet] })
    history.walletLeft = this.#stage.moment
    await this.#make({ about: "wallet", command }, command)
  }

  /** Drops a token, or accepts the one that was dropped again. */
  #toggleToken(token: number): Promise<void> {
    const { program, setup } = this.#stage
    const { declared } = program
    const dropped = TOKENS.find((one) => !declared.tokens.includes(one))
    const says = `a token that is ${dropped === undefined ? "dropped" : "accepted again"}`
    const how = setup.listsTokens ? "in its list" : "by an edit"
    setup.reach(`lists: ${says} ${how}`)
    const change = () => void (declared.tokens = TOKENS.filter((one) => dropped !== undefined || one !== token))
    const text = `${says}: ${dropped ?? token}`
    const users = declared.monitors.filter(({ part }) => part === "tokens")
    if (!setup.listsTokens) return this.#edit(text, users, change)
    const edit = { [dropped === undefined ? "remove" : "add"]: [setup.chain.tokens!.addressOf(dropped ?? token)] }
    change()
    return this.#reselect(text, changeList("tokens", edit), false)
  }

  /** Changes the definitions of monitors. A rename through the API adds the new monitor before it deletes the old one. */
  #edit(text: string, edited: ReadonlyArray<Monitors>, change: () => void): Promise<void> {
    const { program, setup } = this.#stage
    const definitions = () => edited.filter(({ exist }) => exist).flatMap((one) => program.definitionsOf(one))
    const before = definitions()
    change()
    const after = definitions()
    const command = Effect.all([
      ...after.map((monitor) => Resources.use(({ putMonitor }) => Effect.asVoid(putMonitor(monitor)))),
      ...before.filter((old) => !after.some(({ id }) => id === old.id)).map(({ id }) => deleteMonitor(id)),
    ])
    return this.#reselect(text, command, program.hasDeclaredAll && setup.random.chance(0.4))
  }

  /** Makes a change that `declared` already has. Until it is complete, either selection may count. */
  async #reselect(text: string, command: Command, isDeploy: boolean): Promise<void> {
    const stage = this.#stage
    const { history, program } = stage
    stage.setup.log(`${text}, at head ${stage.head}, by ${isDeploy ? "a deploy" : "the API"}, while ${stage.state}`)
    for (const list of LISTS) history.select(list, stage.moment, program.selectedBy(list))
    await this.#make({ about: "monitors", command }, isDeploy ? "a deploy" : command)
    program.hasDeclaredAll = isDeploy
  }
}
