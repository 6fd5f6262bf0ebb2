/*
 * An operator who does what the steps of a hold say, in their order, and fails on a step that it does not know. It knows
 * what it has restored, and can read the books, the bank's statement, the mails with new addresses and a block explorer.
 *
 * A copy of an SQLite event store starts no hold. There it follows "Only your own tables were restored" in the manual.
 */
import { writeFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"
import { Effect } from "effect"
import type { DeliveryView } from "../../../../core/actions/operate/views.ts"
import type { ReleaseOptions } from "../../../../core/index.ts"
import { nextOf } from "../../../../core/model/cursor.ts"
import { restore, type RestoreMode } from "../../../../core/storage/backup/restore.ts"
import type { Finding } from "../../../../server/cli/commands/reconcile/report.ts"
import { STEP_MS } from "../scene.ts"
import { addToBalance, insert } from "./books.ts"
import type { Setup } from "./play.ts"
import { NETWORK, type Request } from "./program.ts"

/** What the operator knows of a loss. */
interface Loss {
  /** Whether the runtime's database is an old copy, as opposed to its own backup or the one that was last in use. */
  isCopy: boolean
  /** When the books were copied, if they have gone back. */
  readonly booksAt: number | null
  /** When the service went down. */
  readonly at: number
}

/** How many times the operator looks again for what it waits for. */
const PATIENCE = 40

/** After a step, the operator goes on to the next, or reads the steps anew. */
type Next = "go on" | "read again"

const requestOf = ({ payload }: DeliveryView) => payload as unknown as Request

const isHeld = ({ code }: DeliveryView) => code === "held"

const timeIn = (step: string): number | null => {
  const time = /\d{4}-\S+Z/.exec(step)?.[0]
  return time === undefined ? null : Date.parse(time)
}

export class Operator {
  readonly #setup: Setup
  /** Lets customers and colleagues act between two steps. */
  readonly #meanwhile: () => Promise<void>
  #loss: Loss = { isCopy: false, booksAt: null, at: 0 }
  /** The block that the last `restore` has printed. */
  #firstBlock = 1
  #earliest = Infinity
  #files = 0

  constructor(setup: Setup, meanwhile: () => Promise<void>) {
    this.#setup = setup
    this.#meanwhile = meanwhile
  }

  noteLoss(loss: Loss): void {
    this.#loss = loss
    this.#firstBlock = 1
    this.#earliest = Infinity
  }

  async backUp(): Promise<string> {
    const { maintenance, folder } = this.#setup.site
    const file = `${folder}/backup-${++this.#files}`
    await Effect.runPromise(maintenance.backUp(file, { beforeUpgrade: false }))
    return file
  }

  async restore(file: string, mode: RestoreMode): Promise<void> {
    const { networks } = await Effect.runPromise(restore(this.#setup.site.maintenance, file, mode))
    const { cursor } = networks[0]!
    this.#firstBlock = cursor === null ? 1 : nextOf(cursor)
    // The times of blocks are whole seconds.
    await sleep(1000)
  }

  /** Turns an old copy, on which no process runs, into a restored database. */
  async startGeneration(): Promise<void> {
    const file = await this.backUp()
    if (this.#loss.booksAt === null) await this.#setup.site.loseRuntime()
    await this.restore(file, "new-generation")
    this.#loss.isCopy = false
  }

  /** Follows the steps until nothing is on hold. */
  async endHold(): Promise<void> {
    const { service, log, reach } = this.#setup
    for (let round = 0; round < 10; round++) {
      const hold = await service.ask("hold")
      if (hold === null) return
      reach(`the steps of ${hold.cause}`)
      for (const step of hold.steps) {
        await this.#meanwhile()
        log(`the operator reads: ${step}`)
        if ((await this.#follow(step)) === "read again") break
      }
    }
    throw new Error("the steps do not end the hold")
  }

  async #follow(step: string): Promise<Next | void> {
    const { service, oracle } = this.#setup
    const { isCopy, booksAt } = this.#loss
    const begins = (words: string) => step.startsWith(words)
    if (step.includes("restored your own tables to a time before")) this.#goBackToBooks(timeIn(step)!)
    // All withdrawals go through the actions, and no address is ever retired.
    if (step.includes("pause any withdrawals") || begins("Remove the addresses") || begins("Decide on the payments"))
      return
    if (begins("If the ledger is new too")) return this.#release({})
    if (begins("If it has all the data"))
      return isCopy || booksAt !== null ? "go on" : this.#release({ nothingLost: true })
    if (begins("If it is an older copy")) {
      await service.end("stop")
      await this.startGeneration()
      await service.start()
      return "read again"
    }
    if (begins("If the event store is an older copy"))
      return this.#cancelPayoutsOfCopy().then(() => this.#repairBooks())
    if (begins("Repeat every change")) return this.#addAddresses(this.#since(step), /`since: "(.+?)"`/.exec(step)?.[1])
    if (begins("Run `blockwatcher actions list --state parked`")) return this.catchUp({ cancelsPayouts: true })
    if (step.includes("`blockwatcher reconcile`"))
      return this.#reconcile(step.includes("well before") ? 1 : this.#firstBlock)
    if (begins("Ask your provider"))
      return this.#correctBooks(this.#since(step), step.includes("cancel each held delivery"))
    if (begins("Run `blockwatcher release --reading`")) return void (await this.#release({ reading: true }))
    if (!begins("Run `blockwatcher release")) throw new Error(`the operator does not know the step: ${step}`)
    oracle.isInDoubt = false
    await this.#release({ nothingLost: step.includes("--nothing-lost") })
    oracle.isInDoubt = (await service.ask("hold")) !== null
  }

  /** Goes back to the time of the books' copy in all further steps, if that is before this one. */
  #goBackToBooks(before: number): void {
    const { booksAt } = this.#loss
    if (booksAt === null || booksAt >= before) return
    this.#earliest = booksAt
    this.#firstBlock = 1
  }

  #since(step: string): number {
    return Math.min(/since \d/.test(step) ? timeIn(step)! : this.#loss.booksAt!, this.#earliest)
  }

  async #release(options: ReleaseOptions): Promise<Next> {
    const refusal = await this.#setup.service.ask("release", options)
    this.#setup.log(`the operator releases with ${JSON.stringify(options)}: ${refusal ?? "accepted"}`)
    if (refusal !== null) this.#setup.reach("a last release that is refused")
    return "read again"
  }

  async #addAddresses(from: number, since?: string): Promise<void> {
    const { chain, site, service, people, reach } = this.#setup
    const newer = [...people.handedOutAt.keys()].filter((address) => people.handedOutAt[address]! >= from)
    if (newer.length === 0) return
    reach(`newer addresses, ${since === undefined ? "without" : "with"} since`)
    await site.books.execute(newer.map((address) => people.entryOf(address)))
    const addresses = newer.map(chain.addressOf)
    await (since === undefined ? service.ask("addAddresses", addresses) : service.ask("addAddresses", addresses, since))
  }

  /** Decides on a parked delivery as its reason says. While the steps of a hold say so, it cancels each payout. */
  async #decide(delivery: DeliveryView, cancelsPayouts: boolean): Promise<unknown> {
    const { site, service, oracle, bank, random, log, reach, report } = this.#setup
    const { id, action, code } = delivery
    const { payout } = requestOf(delivery)
    log(`the operator looks at ${id}, ${action} of ${payout ?? delivery.matchId}: ${code}`)
    reach(`${action} is parked as ${code}`)
    // The action skips what it has already written.
    if (action === "credit" && code === "records_lost") return service.attempt("retry", id)
    if (code === "outcome_unknown" && !cancelsPayouts) {
      while (bank.inProgress > 0) await sleep(10)
      return service.attempt(
        "resolve",
        id,
        oracle.payments.some((payment) => payment.payout === payout),
      )
    }
    if (!cancelsPayouts || action === "credit") return report(`needless: ${action} is parked as ${code}`)
    // Some take the whole withdrawal for the payout, and others only the call to the bank.
    if (action === "pay" || random.chance(0.5)) {
      // If the request came while the copy ran, the customer has to send a new one.
      if (action === "reserve") oracle.accepted.delete(payout)
      return service.attempt("cancel", id)
    }
    const row = (await site.books.read()).withdrawal.find((one) => one.id === payout)
    const isBooked = action === "reserve" ? row !== undefined : row?.status !== "reserved"
    return service.attempt(isBooked ? "cancel" : "retry", id)
  }

  /** Decides on deliveries until the network has read all that it may, and twice in a row only held ones are left. */
  async catchUp({ cancelsPayouts }: { readonly cancelsPayouts: boolean }): Promise<void> {
    const { site, service, people, confirmations, reach } = this.#setup
    // The hold of a replaced event store keeps the network waiting until its one release.
    const head = (await service.ask("hold"))?.cause === "event_store_replaced" ? 0 : people.head
    for (let i = 0; i < confirmations; i++) await people.mineEmpty()
    let open: ReadonlyArray<DeliveryView> = []
    let wasIdle = false
    for (let round = 0; round < PATIENCE; round++) {
      await sleep(STEP_MS * Math.max(0.5, round / 10))
      const hasRead = (await service.ask("checkpoint")) >= head && !(await service.ask("isBackfilling"))
      open = (await service.ask("unfinished")).filter((delivery) => !isHeld(delivery))
      const isIdle = hasRead && open.length === 0
      if (isIdle && wasIdle) return
      wasIdle = isIdle
      for (const delivery of open) {
        if (delivery.state === "parked") await this.#decide(delivery, cancelsPayouts)
        else if (delivery.action === "reserve" && delivery.reason?.includes("duplicate key")) {
          // The manual says that only the primary key stops a repeat whose key is forgotten.
          const { withdrawal } = await site.books.read()
          if (withdrawal.some(({ id }) => id === requestOf(delivery).payout)) {
            reach("a repeat that fails on its row")
            await service.attempt("cancel", delivery.id)
          }
        }
      }
    }
    const described = open.map(({ id, action, state, reason }) => `${id} of ${action} is ${state}: ${reason}`)
    throw new Error(`it does not end: ${described.join("; ") || "the network stays behind"}`)
  }

  /** Corrects a deposit's row and the balance by the block explorer. */
  async #correctByHand({ cause, id, amount, block, address }: Finding): Promise<void> {
    const { site, people, reach } = this.#setup
    const tables = await site.books.read()
    const row = tables.deposit.find((one) => one.id === id)
    const isOnChain = people.onChain.some((transfer) => transfer.amount === (row?.amount ?? Number(amount)))
    if (isOnChain === (row !== undefined)) return
    reach(`a correction by hand, for ${cause}`)
    if (row !== undefined)
      return void (await site.books.execute([
        `delete from deposit where id = '${id}'`,
        addToBalance(row.customer, -row.amount),
      ]))
    const { customer } = tables.address.find((one) => one.id === address!.toLowerCase())!
    await site.books.execute([insert("deposit", id, customer, amount!, block!), addToBalance(customer, Number(amount))])
  }

  async #reconcile(from: number): Promise<void> {
    const { site, service, people, confirmations, log, reach } = this.#setup
    while (people.head - confirmations < from) await people.mineEmpty()
    const file = `${site.folder}/rows-${++this.#files}.json`
    const { deposit } = await site.books.read()
    writeFileSync(file, JSON.stringify(deposit.map(({ id, block, amount }) => ({ id, block, amount: `${amount}` }))))
    const command = `blockwatcher reconcile --network ${NETWORK} --action credit --from ${from} --rows ${file}`
    const { findings, remedies } = await service.ask("reconcile", command)
    log(`reconcile from ${from} finds ${JSON.stringify(findings)}`)
    for (const { cause, commands } of remedies) {
      reach(`reconcile finds ${cause}`)
      for (const printed of commands) await service.ask("runPrinted", printed)
      if (commands.length > 0) continue
      for (const finding of findings.filter((one) => one.cause === cause)) await this.#correctByHand(finding)
    }
  }

  async #correctBooks(since: number, cancelsHeld: boolean): Promise<void> {
    const { site, service, oracle, log, reach } = this.#setup
    const { withdrawal } = await site.books.read()
    const statuses = new Map(withdrawal.map(({ id, status }) => [id, status]))
    const statements: Array<string> = []
    const book = ({ payout, customer, amount }: Request, status: string, change: number) => {
      statements.push(
        `delete from withdrawal where id = '${payout}'`,
        insert("withdrawal", payout, customer, amount, status, 1),
        addToBalance(customer, change),
      )
      log(`the operator books ${payout} as ${status}, which was ${statuses.get(payout) ?? "missing"}`)
      reach(`a withdrawal that is ${statuses.get(payout) ?? "missing"}, and is booked as ${status}`)
      statuses.set(payout, status)
    }
    for (const payment of oracle.payments) {
      const status = statuses.get(payment.payout)
      if (status === "reserved") book(payment, "paid", 0)
      else if (status !== "paid" && payment.at >= since) book(payment, "paid", -payment.amount)
    }
    // A request that has come during the hold has no row yet.
    for (const { id, customer, amount } of withdrawal)
      if (statuses.get(id) === "reserved") book({ payout: id, customer, amount }, "rejected", amount)
    await site.books.execute(statements)
    for (const delivery of cancelsHeld ? await service.ask("unfinished") : [])
      if (isHeld(delivery) && statuses.has(requestOf(delivery).payout)) await service.ask("cancel", delivery.id)
  }

  /** Cancels what the copy of an event store has brought back of withdrawals. */
  async #cancelPayoutsOfCopy(): Promise<void> {
    const { service } = this.#setup
    for (const { id, action, emittedAt } of await service.ask("unfinished"))
      if (action !== "credit" && emittedAt <= this.#loss.at) await service.attempt("cancel", id)
  }

  /** Brings back the addresses and credits that the books have lost while the runtime has not. */
  async #repairBooks(): Promise<void> {
    await this.#addAddresses(this.#loss.booksAt!)
    await this.#setup.service.ask("repair")
    await this.catchUp({ cancelsPayouts: true })
    await this.#reconcile(1)
  }

  /** The manual's steps for a copy of the books that nothing notices. The program refuses withdrawals meanwhile. */
  async followManual(): Promise<void> {
    const { service, oracle, reach } = this.#setup
    reach("the steps of the manual")
    service.settings = { actionConcurrency: 0 }
    await service.start()
    await this.#cancelPayoutsOfCopy()
    await service.end("stop")
    service.settings = {}
    await service.start()
    await this.#repairBooks()
    await this.#correctBooks(this.#loss.booksAt!, false)
    oracle.isInDoubt = false
  }
}
