/* The random life of a watch. Acts often stay with the last holder and asset, so that they meet as in a real incident. */
import { formatUnits, toHex } from "viem"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import { type Asset, assetsOf, COIN, type Holder, HOLDERS, isWallet, MAJOR, MINOR, STRANGER } from "./cast.ts"
import { BLOCK_SECONDS, type Contracts, type Payment, type Transaction } from "./contracts.ts"
import type { IdleClock } from "./idle-clock.ts"
import type { Acts, Span } from "./records.ts"
import { NETWORK, type Server, USUAL_LATENCY_MS } from "./server.ts"

/** The blocks before the server starts. They are more than a node without an archive keeps. */
export const FIRST_BLOCKS = 48

const ACTS = 18

/** The seconds between two acts. */
const PAUSES = [0, 0, 0, 5, 15, 15, 15, 40, 40, 130]

/** The shares that leave, in percent. They lie on both sides of each limit. */
const SHARES = [10, 19, 19, 30, 45, 55, 60, 90, 100]

/** The seconds for which the server is down. */
const OUTAGES = [0, 0, 0, 90, 90, 90, 300, 3900]

/** The time in which the last alarms must come. */
const LAST_SECONDS = 150

interface Stage {
  readonly random: Random
  readonly clock: IdleClock
  readonly contracts: Contracts
  readonly server: Server
  readonly acts: Acts
  readonly say: (text: string) => void
}

const nameOf = (address: string) => HOLDERS.find((one) => one.address === address)?.name ?? "a stranger"

const inWords = ({ asset, from, to, value }: Payment) =>
  `${formatUnits(value, asset.decimals)} ${asset.symbol} from ${nameOf(from)} to ${nameOf(to)}`

export class Script {
  readonly #stage: Stage
  /** The transactions of the next block. */
  readonly #pending: Array<Transaction> = []
  #holder = HOLDERS[0]!
  #asset = COIN
  #takeovers = 0
  /** Until then the chain leaves out most empty blocks, because to catch up on an hour of them would cost too much. */
  #sparseUntil = 0

  constructor(stage: Stage) {
    this.#stage = stage
  }

  /** @param hasSlowThief whether the life begins with a drain over hours. It then has fewer other acts. */
  async play(hasSlowThief: boolean): Promise<void> {
    const { random, clock, contracts, server, acts } = this.#stage
    for (let block = 1; block <= FIRST_BLOCKS; block++) {
      if (block % 3 === 1) random.pick([this.#arrive, this.#arrive, this.#arrive, this.#trade])()
      contracts.mine(contracts.chain.head.timestamp + BLOCK_SECONDS, this.#pending.splice(0))
    }
    this.#stage.say("The server starts, and the transactions above are in the past")
    this.#keepMining()
    await server.start()
    await this.#add(random.between(2, 4))
    if (hasSlowThief) await this.#drainSlowly()
    for (let act = 0; act < (hasSlowThief ? ACTS / 3 : ACTS); act++) {
      await clock.pass(random.pick(PAUSES))
      await random.pick([...this.#ofChain, ...this.#ofChain, ...this.#ofServer])()
    }
    const ends = [...acts.silences, ...acts.outages].map(({ until }) => until)
    await clock.pass(Math.max(clock.now, ...ends) - clock.now + LAST_SECONDS)
    await server.readFaults()
    await server.stop()
  }

  #keepMining(): void {
    const { clock, contracts } = this.#stage
    clock.at(clock.now + BLOCK_SECONDS, () => {
      const isSkipped = this.#pending.length === 0 && clock.now < this.#sparseUntil && clock.now % 600 !== 0
      if (!isSkipped) contracts.mine(clock.now, this.#pending.splice(0))
      this.#keepMining()
    })
  }

  #watchOf(holder: Holder): Span | undefined {
    return this.#stage.acts.watched.find((span) => span.holder === holder && span.until === Infinity)
  }

  /** Picks the last holder again, or another one. Those in the watch are likelier. */
  #pickHolder(among: ReadonlyArray<Holder> = HOLDERS): Holder {
    const { random } = this.#stage
    if (!among.includes(this.#holder) || random.chance(0.4))
      this.#holder = random.pick(among.flatMap((one) => (this.#watchOf(one) ? [one, one, one] : [one])))
    return this.#holder
  }

  #pickAsset(among: ReadonlyArray<Asset>): Asset {
    const { random } = this.#stage
    if (!among.includes(this.#asset) || random.chance(0.3)) this.#asset = random.pick(among)
    return this.#asset
  }

  #send(transaction: Transaction): void {
    const { executor, payments } = transaction
    if (payments.length > 0)
      this.#stage.say(`${executor?.name ?? "A stranger"} sends a transaction: ${payments.map(inWords).join(", ")}`)
    this.#pending.push(transaction)
  }

  #deposit(holder: Holder, asset: Asset): Payment {
    const whole = this.#stage.random.pick([2000, 300_000, 1_000_000, 4_000_000]) / (asset === COIN ? 2000 : 1)
    return { asset, from: STRANGER, to: holder.address, value: BigInt(whole) * 10n ** BigInt(asset.decimals) }
  }

  /** Returns the payment of a share of one of the assets, or null if the holder has none of them. */
  #withdrawal(holder: Holder, to: string, among = assetsOf(holder), share?: number): Payment | null {
    const { contracts, random } = this.#stage
    const held = among.filter((asset) => contracts.balanceOf(holder, asset) > 0n)
    if (held.length === 0) return null
    const asset = this.#pickAsset(held)
    const value = (contracts.balanceOf(holder, asset) * BigInt(share ?? random.pick(SHARES))) / 100n
    return { asset, from: holder.address, to, value }
  }

  readonly #arrive = (): void => {
    const holder = this.#pickHolder()
    this.#send({ payments: [this.#deposit(holder, (this.#asset = this.#stage.random.pick(assetsOf(holder))))] })
  }

  /** A wallet pays or has lost its key, or a stranger uses an approval or a flaw. */
  readonly #leave = (): void => {
    const holder = this.#pickHolder()
    const payment = this.#withdrawal(holder, STRANGER)
    if (payment === null) return this.#arrive()
    const needsKey = holder.kind === "account" && payment.asset === COIN
    const isExecuted = needsKey || (isWallet(holder) && this.#stage.random.chance(0.5))
    this.#send({ executor: isExecuted ? holder : undefined, payments: [payment] })
  }

  /** A wallet pays another holder, which the next act is likely to concern. */
  readonly #move = (): void => {
    const holder = this.#pickHolder(HOLDERS.filter(isWallet))
    const receiver = this.#pickHolder(HOLDERS.filter((one) => one !== holder && one.kind !== "vault"))
    const payment = this.#withdrawal(holder, receiver.address)
    if (payment !== null) this.#send({ executor: holder, payments: [payment] })
  }

  /** A wallet buys a minor token, in its own transaction or in that of a solver. */
  readonly #trade = (): void => {
    const { random } = this.#stage
    const holder = this.#pickHolder(HOLDERS.filter(isWallet))
    const sold = this.#withdrawal(holder, STRANGER, MAJOR)
    if (sold === null) return this.#arrive()
    const executor = sold.asset === COIN || random.chance(0.5) ? holder : undefined
    this.#send({ executor, payments: [sold, this.#deposit(holder, (this.#asset = random.pick(MINOR)))] })
  }

  readonly #takeOver = (): void => {
    const of = this.#pickHolder(HOLDERS.filter(({ kind }) => kind !== "account"))
    const isAnnounced = this.#stage.random.chance(0.6)
    const owner = toHex(0xd0 + ++this.#takeovers).replace(/..$/, (byte) => byte.repeat(20))
    this.#stage.say(`${of.name} gets a new owner, ${isAnnounced ? "with" : "without"} an event`)
    this.#send({ payments: [], takeover: { of, owner, isAnnounced } })
  }

  /** Replaces the blocks that hold the last act, or some newer ones. */
  readonly #fork = (): void => {
    const { random, contracts, say } = this.#stage
    const [depth, keeps] = [random.between(1, 4), random.chance(0.6)]
    say(`A fork replaces ${depth} blocks, ${keeps ? "with" : "without"} their transactions`)
    contracts.fork(depth, keeps)
  }

  #putWatch(holders: ReadonlyArray<Holder>): Promise<void> {
    const addresses = holders.map(({ address, name }) => ({ network: NETWORK, address, name }))
    return this.#stage.server.call((resources) => resources.putWatch({ id: "ours", addresses }))
  }

  readonly #add = async (count = 1, among = HOLDERS): Promise<void> => {
    const { random, clock, acts, say } = this.#stage
    const added = random.shuffle(among.filter((one) => !this.#watchOf(one))).slice(0, count)
    if (added.length === 0) return
    say(`The watch gets ${added.map(({ name }) => name).join(", ")}`)
    await this.#putWatch([...HOLDERS.filter((one) => this.#watchOf(one)), ...added])
    acts.watched.push(...added.map((holder) => ({ holder, from: clock.now, until: Infinity })))
    this.#holder = added.at(-1)!
  }

  readonly #remove = async (): Promise<void> => {
    const watched = HOLDERS.filter((one) => this.#watchOf(one))
    if (watched.length < 2) return this.#add()
    const holder = this.#pickHolder(watched)
    await this.#stage.server.readFaults()
    this.#stage.say(`The watch loses ${holder.name}`)
    this.#watchOf(holder)!.until = this.#stage.clock.now
    await this.#putWatch(watched.filter((one) => one !== holder))
  }

  readonly #silence = async (): Promise<void> => {
    const { random, clock, server, acts, say } = this.#stage
    const holder = this.#pickHolder(HOLDERS.filter((one) => this.#watchOf(one)))
    const seconds = random.pick([45, 120, 200])
    say(`${holder.name} is silenced for ${seconds} s`)
    const span = { holder, from: clock.now, until: clock.now + seconds }
    const silence = { match: { addresses: [holder.address] }, until: new Date(span.until * 1000).toISOString() }
    await server.call((resources) => resources.putSilence({ id: `work-${acts.silences.push(span)}`, ...silence }))
    random.pick([this.#leave, this.#leave, this.#takeOver])()
  }

  /** Each hour a thief takes a little from two Safes, and moves the rest from one to the other. */
  async #drainSlowly(): Promise<void> {
    const { random, clock } = this.#stage
    const [safes, asset] = [HOLDERS.filter(({ kind }) => kind === "safe"), random.pick(MAJOR)]
    const pay = async (executor: Holder, to: string, share: number) => {
      const payment = this.#withdrawal(executor, to, [asset], share)
      if (payment !== null) this.#send({ executor, payments: [payment] })
      await clock.pass(BLOCK_SECONDS)
    }
    for (const safe of safes) this.#send({ payments: [this.#deposit(safe, asset)] })
    await this.#add(2, safes)
    await clock.pass(140)
    for (let hour = 0; hour < 4; hour++) {
      // To simulate the hour second by second would cost too much.
      if (hour > 0) await this.#outage(3700, [])
      await clock.pass(45)
      for (const safe of safes) await pay(safe, STRANGER, 19)
      await pay(safes[hour % 2]!, safes[1 - (hour % 2)]!.address, 100)
      await clock.pass(75)
    }
  }

  /** The server is stopped or killed, and the chain goes on for a moment or for an hour. */
  readonly #outage = async (seconds = this.#stage.random.pick(OUTAGES), meanwhile = this.#ofChain): Promise<void> => {
    const { random, clock, server, acts, say } = this.#stage
    const span = { from: clock.now, until: Infinity }
    const isKilled = random.chance(0.6)
    acts.outages.push(span)
    await (isKilled ? server.kill(random.between(0, 60)) : server.stop())
    say(`The server is ${isKilled ? "killed" : "stopped"}, and stays down for ${seconds} s`)
    this.#sparseUntil = clock.now + seconds - 300
    const parts = seconds > 0 ? 3 : 0
    for (let part = 0; part < parts; part++) {
      if (meanwhile.length > 0) random.pick(meanwhile)()
      await clock.pass(seconds / parts)
    }
    say("The server starts")
    await server.start()
    span.until = clock.now
  }

  /** The node is slow for the next acts. Often an address is added just then. */
  readonly #slowNode = async (): Promise<void> => {
    const { random, clock, server, acts, say } = this.#stage
    if (server.latencyMs > USUAL_LATENCY_MS) return
    const span = { from: clock.now, until: clock.now + random.pick([60, 200]) }
    server.latencyMs = random.pick([1500, 4000, 60_000])
    say(`The node takes ${server.latencyMs} ms for each request`)
    acts.outages.push(span)
    clock.at(span.until, () => {
      server.latencyMs = USUAL_LATENCY_MS
      say("The node is fast again")
    })
    if (random.chance(0.5)) await this.#add(2)
  }

  /** The acts, each as often as it is to be drawn. */
  readonly #ofChain: ReadonlyArray<() => void> = [
    ...Array.from({ length: 4 }, () => this.#leave),
    this.#arrive,
    this.#arrive,
    this.#move,
    this.#move,
    this.#trade,
    this.#takeOver,
    this.#fork,
  ]

  readonly #ofServer = [
    this.#add,
    this.#add,
    this.#remove,
    this.#silence,
    this.#silence,
    this.#outage,
    this.#outage,
    this.#slowNode,
  ]
}
