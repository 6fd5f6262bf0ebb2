/*
 * Deposits trigger payouts without a key (program.ts), under reorgs, rewinds, repairs, restores and kills. The bank loses
 * answers, forgets keys after a day, and in half of the seeds rejects repeats. An operator follows the reasons of the
 * parked deliveries (operator.ts).
 *
 * The bank may pay no deposit twice, nothing may be parked without a cause, and the books must end exact (oracle.ts).
 */
import { rmSync } from "node:fs"
import { Effect, Result } from "effect"
import type { DeliveryView } from "../../../../core/actions/operate/views.ts"
import { Actions, endOf, Resources } from "../../../../core/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { sqliteDatabase } from "../../../../core/storage/backup/sqlite.ts"
import { withBatches } from "../../../support/batches.ts"
import { temporaryDatabase } from "../../database.ts"
import { sleep } from "../../world/scheduler.ts"
import { MEDIAN_BLOCKS } from "../chains/bitcoin.ts"
import type { Block, StartChain, Transfer } from "../chains/chain.ts"
import { type Bank, LONGEST_DELAY_MS, startBank } from "../exchange/bank.ts"
import { Doubts, releaseNewDatabase } from "../hold.ts"
import { Instance } from "../instance.ts"
import { type Command, type Scene, STEP_MS, type Steps } from "../scene.ts"
import { Trigger } from "../trigger.ts"
import { Books } from "./books.ts"
import { depositOf, followReason, isUnfinished } from "./operator.ts"
import { type Cause, PayoutOracle } from "./oracle.ts"
import { NETWORK, programLayer, type Setup, WAYS } from "./program.ts"

const STEPS = 14

const DAY_MS = 86_400_000

/** How many rounds of the operator it may take to finish every delivery. */
const PATIENCE = 60

const amountsIn = (blocks: ReadonlyArray<Pick<Block, "transfers">>) =>
  blocks.flatMap(({ transfers }) => transfers.map(({ amount }) => amount))

interface Backup {
  readonly file: string
  /** The lowest block to which the operator has rewound the network since. */
  rewoundTo: number
}

class Play {
  readonly #setup: Setup
  readonly #oracle: PayoutOracle
  readonly #doubts: Doubts
  readonly #credits = new Trigger()
  readonly #triggers: ReadonlyArray<Trigger>
  /** The deposits for which this process has called the bank. */
  readonly #called = new Set<number>()
  /** The deposits that a fork has dropped, and that a later block may have again. */
  readonly #dropped: Array<Transfer> = []
  #instance!: Instance
  #backup: Backup | null = null
  #backups = 0
  #isCreditBroken = false
  #restoredAt = -Infinity
  /** The restores that have started a generation, each with the last block that may pass for older. */
  readonly #restores: Array<{ readonly cause: Cause; readonly lastBlock: number }> = []

  constructor(setup: Setup, oracle: PayoutOracle) {
    this.#setup = setup
    this.#oracle = oracle
    this.#doubts = new Doubts(setup)
    this.#triggers = [this.#credits, Trigger.ofRequestsTo(setup.bank.url)]
  }

  async run(): Promise<void> {
    const { random, chain, books, bank, reach, report } = this.#setup
    const troubles: Steps = {
      ...(!chain.isFinal && { "a reorg": () => this.#fork() }),
      "a rewind": () => this.#rewind(),
      "a repair": () => this.#loseAndRepairCredits(),
      "a failing bank": () => this.#failBank(),
      "a kill": () => this.#kill().then(() => this.#start()),
    }
    const isCalm = random.chance(0.1)
    if (isCalm) reach("payouts: a seed without trouble")
    const chosen = isCalm ? [] : Object.keys(troubles).filter(() => random.chance(0.7))
    const steps: Steps = {
      ...troubles,
      deposits: () => this.#mine(),
      "a review": () => this.#review(),
      "a backup or a restore": () => (this.#backup === null ? this.#backUp() : this.#restore(this.#backup)),
    }
    const names = Array.from({ length: isCalm ? 0 : random.pick([0, 2, 2, 4]) }, () => "a backup or a restore")
    while (names.length < STEPS) names.push(random.pick(["deposits", "deposits", "a review", ...chosen]))

    this.#mine(0)
    this.#mine()
    this.#doubts.note("new_database")
    await this.#start()
    await this.#ask(releaseNewDatabase)
    for (const name of random.shuffle(names)) {
      reach(`payouts: ${name}`)
      await steps[name]!()
      await sleep(random.between(0, random.pick([20, 1.5 * STEP_MS])))
    }
    bank.failingShare = 0
    await this.#settle()
    for (const wrong of this.#oracle.differences(new Set(amountsIn(chain.blocks())), books.lines())) report(wrong)
    this.#instance.process.kill()
  }

  get #head(): number {
    return this.#setup.chain.blocks().at(-1)!.number
  }

  async #ask<A>(command: Command<A>): Promise<A> {
    const answer = await this.#instance.ask(Effect.map(command, (value) => ({ value })))
    if (answer === null) throw new Error("a command has failed")
    return answer.value
  }

  async #start(): Promise<void> {
    const hooks = {
      onCredit: () => {
        this.#credits.pass()
        if (this.#isCreditBroken) throw new Error("the program has a bug")
      },
      onCall: (amount: number) => void this.#called.add(amount),
    }
    this.#instance = new Instance(this.#setup, () => programLayer(this.#setup, hooks))
    await this.#ask(this.#doubts.release)
  }

  #addBlock(transfers: ReadonlyArray<Transfer>): void {
    this.#setup.chain.mine(transfers)
    this.#setup.chain.showOn(0)
    for (const { cause, lastBlock } of this.#restores)
      if (this.#head <= lastBlock) this.#oracle.note(cause, amountsIn([{ transfers }]))
    this.#setup.log(`block ${this.#head} pays ${transfers.map(({ amount }) => amount).join()}`)
  }

  #mine(count = this.#setup.random.between(1, 2)): void {
    const transfers = Array.from({ length: count }, () => {
      const amount = this.#oracle.deposits.length + 1
      this.#oracle.noteDeposit(amount)
      if (Date.now() < this.#restoredAt + DAY_MS) this.#oracle.note("mined within a day of a restore", [amount])
      return { customer: 0, amount }
    })
    this.#addBlock([...transfers, ...(this.#setup.random.chance(0.5) ? this.#dropped.splice(0) : [])])
  }

  /** Replaces the newest blocks. Most of their deposits move to another block, and the others are dropped. */
  #fork(): void {
    const { chain, random } = this.#setup
    const abandoned = chain.blocks().slice(-Math.min(random.between(1, 3), this.#head - 1))
    this.#oracle.note("reorg or rewind", amountsIn(abandoned))
    chain.abandon(abandoned.length)
    for (const { transfers } of random.shuffle(abandoned)) {
      const isDropped = random.chance(0.25)
      if (isDropped) this.#dropped.push(...transfers)
      this.#addBlock(isDropped ? [] : transfers)
    }
    this.#addBlock([])
  }

  async #checkpoint(): Promise<number> {
    const [network] = await this.#ask(Resources.use(({ networks }) => networks))
    return network!.checkpoint?.cursor.primary ?? 0
  }

  async #rewind(to = Math.max(1, this.#head - this.#setup.random.between(1, 5))): Promise<void> {
    if ((await this.#checkpoint()) <= to) return
    this.#oracle.note("reorg or rewind", amountsIn(this.#setup.chain.blocks().filter(({ number }) => number > to)))
    if (this.#backup !== null) this.#backup.rewoundTo = Math.min(this.#backup.rewoundTo, to)
    await this.#ask(Resources.use(({ rewindNetwork }) => rewindNetwork(NETWORK, endOf(to))))
  }

  #failBank(): void {
    const { bank, random } = this.#setup
    bank.failingShare = bank.failingShare > 0 ? 0 : random.pick([0.4, 0.8])
    this.#mine()
  }

  /** A bug fails the credits, also those of deposits that return. The operator cancels them, and later repairs them. */
  async #loseAndRepairCredits(): Promise<void> {
    const { random, reach } = this.#setup
    this.#isCreditBroken = true
    this.#mine()
    if (random.chance(0.7)) await this.#rewind()
    await sleep(2 * STEP_MS)
    const failing = (await this.#deliveries()).filter(({ action, attempts }) => action === "credit" && attempts > 0)
    const matches = new Set<string>()
    for (const delivery of failing.filter(({ state }) => state === "waiting")) {
      if ((await this.#instance.ask(Actions.use(({ cancel }) => cancel(delivery.id)))) === null) continue
      matches.add(delivery.matchId!)
      this.#oracle.note("repair", [depositOf(delivery)])
    }
    this.#isCreditBroken = false
    if (matches.size === 0) return
    const { applied } = await this.#ask(Actions.use(({ repair }) => repair("credit", { matches: [...matches] })))
    if (applied > 0) reach("payouts: a repair that credits")
  }

  /** Kills the program while it handles a deposit. It may stay down until the bank has forgotten its keys. */
  async #kill(): Promise<void> {
    const { random, books, reach, log } = this.#setup
    const { process } = this.#instance
    this.#mine()
    const countTurns = () => new Promise<void>((resolve) => process.afterTurns(random.between(1, 12), resolve))
    await random.pick(this.#triggers).after(1, countTurns)
    log("the program is killed")
    process.kill()
    const inFlight = [...this.#called].filter((amount) => !/paid|refund/.test(books.pageOf(amount).payout))
    this.#oracle.note("lost answer", inFlight)
    this.#called.clear()
    if (random.chance(0.6)) return
    reach("payouts: the bank forgets its keys")
    this.#doubts.note("left_open")
    await sleep(DAY_MS + STEP_MS)
  }

  async #backUp(): Promise<void> {
    const { database, random } = this.#setup
    const file = `${database}.backup-${++this.#backups}`
    this.#mine()
    if (random.chance(0.7)) await random.pick(this.#triggers).after(1, () => {})
    this.#backup = { file, rewoundTo: Infinity }
    await Effect.runPromise(sqliteDatabase(database).backUp(file, { beforeUpgrade: false }))
  }

  async #restore({ file, rewoundTo }: Backup): Promise<void> {
    const { chain, database, books, random, reach, log } = this.#setup
    this.#backup = null
    await this.#kill()
    await sleep(LONGEST_DELAY_MS + 10 * STEP_MS)
    if (!chain.isFinal && random.chance(0.3)) this.#fork()
    const ways = books.path === database ? ["with the tables", "without the tables"] : ["beside an event store"]
    const way = random.chance(0.15) ? "over an intact database" : random.pick(ways)
    reach(`payouts: a restore ${way}`)
    const lines = books.lines()
    if (way !== "over an intact database")
      for (const suffix of ["", "-wal", "-shm"]) rmSync(database + suffix, { force: true })
    if (way === "without the tables") await books.enter(lines)

    const restoreAs = (mode: "auto" | "new-generation") => restore(sqliteDatabase(database), file, mode)
    const first = await Effect.runPromise(Effect.result(restoreAs("new-generation")))
    if (Result.isFailure(first)) {
      log(first.failure.message)
      reach("payouts: a new generation that is refused")
    }
    const { isNewGeneration } = Result.isSuccess(first) ? first.success : await Effect.runPromise(restoreAs("auto"))
    if (isNewGeneration) {
      const { deposits } = this.#oracle
      const onChain = amountsIn(chain.blocks())
      const cause = way === "without the tables" ? "restore without the tables" : "restore"
      this.#oracle.note(cause, deposits)
      this.#doubts.note("restored")
      this.#restoredAt = Date.now()
      this.#restores.push({ cause, lastBlock: this.#head + (chain.plugin.name === "bitcoin-rpc" ? MEDIAN_BLOCKS : 0) })
      this.#oracle.noteForgotten(deposits.filter((amount) => !onChain.includes(amount)))
      this.#dropped.length = 0
    }
    // The times of blocks are whole seconds.
    await sleep(1000)
    await this.#start()
    // The manual says to repeat a rewind that the backup lacks.
    if (isNewGeneration) await this.#rewind(rewoundTo)
  }

  async #deliveries(): Promise<ReadonlyArray<DeliveryView>> {
    return (await this.#ask(Actions.use(({ list }) => list({ limit: 1000 })))).deliveries
  }

  /** Follows the reason of each parked delivery, and then tries to end any hold. Returns the deliveries that were unfinished. */
  async #review(): Promise<ReadonlyArray<DeliveryView>> {
    const { bank, books, reach, report } = this.#setup
    const unfinished = (await this.#deliveries()).filter(isUnfinished)
    for (const { id } of unfinished.filter(({ state }) => state === "parked")) {
      // The bank's statement counts only once it has finished the requests that were on their way.
      do await sleep(10)
      while (bank.inProgress > 0)
      const all = await this.#deliveries()
      const delivery = all.find((one) => one.id === id)!
      if (delivery.state !== "parked" || delivery.code === "held") continue
      const amount = depositOf(delivery)
      reach(`payouts: ${delivery.action} is parked as ${delivery.code}`)
      const fault = this.#oracle.faultOfParking(amount, delivery.code!, books.pageOf(amount))
      if (fault !== null) report(fault)
      await this.#ask(followReason(this.#setup, delivery, all))
    }
    await this.#ask(this.#doubts.release)
    return unfinished
  }

  /** Lets the operator work until the network has caught up, and no delivery is unfinished twice in a row. */
  async #settle(): Promise<void> {
    let unfinished: ReadonlyArray<DeliveryView> = []
    let wasIdle = false
    for (let round = 0; round < PATIENCE; round++) {
      await sleep(STEP_MS * Math.max(1, round / 4))
      const hasCaughtUp = (await this.#checkpoint()) >= this.#head
      unfinished = await this.#review()
      const isIdle = hasCaughtUp && unfinished.length === 0 && (await this.#ask(this.#doubts.check)) === null
      if (isIdle && wasIdle) return
      wasIdle = isIdle
    }
    const described = unfinished.map((one) => `${one.action} of ${depositOf(one)} is ${one.state}: ${one.reason}`)
    this.#setup.report(`it does not end: ${described.join("; ") || "the network stays behind, or a hold stays"}`)
  }
}

export const playPayouts = Effect.fnUntraced(function* (
  scene: Pick<Scene, "randomFor" | "log" | "reach" | "report">,
  startChain: StartChain,
) {
  const random = scene.randomFor("payouts")
  const chain = yield* startChain(scene.randomFor("chain of the payouts"), 1, true)
  const database = (yield* temporaryDatabase(undefined)).path!
  const hasOwnStore = random.chance(0.2)
  const choices = {
    way: random.pick([WAYS[0], ...WAYS]),
    // Without the payment's id, a store that survives a restore keeps the orphaned credit of a deposit that has moved.
    includesPayment: random.chance(0.7) || hasOwnStore,
    rejectsRepeats: random.chance(0.5),
    hasOwnStore,
    batch: random.pick([undefined, undefined, 10]),
  }
  scene.log(`payouts on ${chain.plugin.name}: ${JSON.stringify(choices)}`)
  scene.reach(`payouts: ${choices.way}`)
  const books = new Books(choices.hasOwnStore ? `${database}.books` : database)
  const ofBank = { ...scene, reach: (name: string) => scene.reach(`payouts: ${name}`) }
  const bank: Bank = yield* startBank(ofBank, { demandsUuids: false, keyLastsMs: DAY_MS }, ({ amount }) => {
    const fault = oracle.faultOfPayment(amount, books.pageOf(amount))
    if (fault !== null) scene.report(fault)
  })
  const oracle = new PayoutOracle(bank)
  const constructors = withBatches(() => choices.batch)
  const play = new Play({ ...scene, ...choices, random, chain, bank, books, database, constructors }, oracle)
  yield* Effect.promise(() => play.run())
}, Effect.scoped)
