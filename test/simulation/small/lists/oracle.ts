/*
 * Judges each ledger by the rule that a payment never vanishes. history.ts says what the user's changes mean for a payment.
 *
 * 1. A payment of an accepted token to an address that has been listed is credited, set aside or discarded, and only one
 *    of those. Only `afterHead`, or a fault that names the payment, excuses it. The ledgers of two lists never both have it.
 * 2. Without the operator, a ledger gets only what belongs to its list and is still selected. It never gets what was set
 *    aside or discarded, unless a reorg has removed it while it waited.
 * 3. Nothing is set aside without a reason. So with a healthy node, a deposit from before a removal needs no operator.
 *
 * A restore forgets what was found and decided after its backup.
 */
import type { Block } from "../chains/chain.ts"
import { nameOf, type PaymentEvent } from "../oracle.ts"
import { type Code, type History, type ListId, LISTS, type Mined } from "./history.ts"

export interface Ledger {
  /** The id of its sink. */
  readonly id: string
  readonly list: ListId
  /** How many blocks it waits for, with those of the network. */
  readonly confirmations: number
}

/** A dead letter of a payment that is set aside. */
export interface Letter {
  readonly id: string
  readonly ledger: Ledger
  readonly monitor: string
  readonly code: Code
  readonly paymentId: string
  readonly event: PaymentEvent
}

/** What the ledgers and the runtime show at one time. */
export interface View {
  /** The amounts that each ledger holds. A ledger counts a payment once, however many matches report it. */
  readonly credits: ReadonlyMap<Ledger, ReadonlySet<number>>
  readonly letters: ReadonlyArray<Letter>
  /** The texts of all faults, and the reasons of the dead letters that cannot be sent. */
  readonly notices: ReadonlyArray<string>
}

/** What has happened to one payment. */
interface Fate {
  /** The ledgers that have had it at some time. */
  readonly credited: Set<string>
  /** The hashes of the blocks in which it was set aside. */
  readonly setAsideIn: Set<string>
  readonly codes: Set<Code>
  /** The list for which the operator has sent it. */
  sentTo: ListId | null
  /** The monitors for which the operator has discarded it, each with its list. */
  readonly discardedFor: Map<string, ListId>
}

export class ListOracle {
  readonly #history: History
  readonly #report: (violation: string) => void
  /** The blocks of each payment on all forks, oldest first, by its amount. */
  readonly #payments = new Map<number, Array<Mined>>()
  readonly #ids = new Map<number, string>()
  #fates = new Map<number, Fate>()

  constructor(history: History, report: (violation: string) => void) {
    const reported = new Set<string>()
    this.#history = history
    this.#report = (violation) => void (reported.has(violation) || (reported.add(violation), report(violation)))
  }

  noteBlock({ number, hash, transfers }: Block, order: number): void {
    for (const transfer of transfers)
      this.#payments.getOrInsert(transfer.amount, []).push({ ...transfer, block: number, hash, order })
  }

  /** Notes that a backup begins. Returns the function to call once a new generation has started from it. */
  noteBackup(): () => void {
    const fates = structuredClone(this.#fates)
    return () => void (this.#fates = fates)
  }

  /** Notes that the operator is about to send a payment. Returns the function to call if that is refused. */
  noteSent({ event, ledger }: Letter): () => void {
    const fate = this.#fateOf(this.minedOf(event))
    const before = fate.sentTo
    fate.sentTo = ledger.list
    return () => void (fate.sentTo = before)
  }

  noteDiscarded({ event, monitor, ledger }: Letter): void {
    this.#fateOf(this.minedOf(event)).discardedFor.set(monitor, ledger.list)
  }

  minedOf(event: PaymentEvent): Mined {
    const mined = this.#payments.get(Number(event.payment!.amount))?.find(({ hash }) => hash === event.block.hash)
    if (mined === undefined) throw new Error(`invented: ${nameOf(event)} was never mined`)
    this.#ids.set(mined.amount, event.payment!.id)
    return mined
  }

  /** Judges a payment at the moment when a ledger gets it. */
  checkCredit(ledger: Ledger, event: PaymentEvent, head: number): void {
    const mined = this.minedOf(event)
    const fate = this.#fateOf(mined)
    const wrong = fate.sentTo === ledger.list ? null : this.#whyNotCredit(ledger, mined, fate)
    if (wrong !== null) this.#report(`invented: ${ledger.id} gets a payment that ${wrong}: ${this.#tell(mined)}`)
    if (mined.block + ledger.confirmations > head) this.#report(`early: ${ledger.id} gets ${this.#tell(mined)}`)
    fate.credited.add(ledger.id)
  }

  /** Judges a payment that is seen to be set aside. */
  checkLetter({ ledger, monitor, code, event }: Letter): void {
    const mined = this.minedOf(event)
    const fate = this.#fateOf(mined)
    const told = `${ledger.id} has a letter of ${monitor} with ${code}`
    // What is set aside for one monitor is set aside for any that finds it later.
    const isFoundAgain = fate.codes.has(code) || (fate.codes.size > 0 && code === "list_change_unsure")
    if (!isFoundAgain && !this.#reasonsFor(mined).has(code)) this.#report(`needless: ${told}: ${this.#tell(mined)}`)
    if (fate.discardedFor.has(monitor))
      this.#report(`returned: ${told}, although it is discarded: ${this.#tell(mined)}`)
    fate.setAsideIn.add(mined.hash)
    fate.codes.add(code)
  }

  /** What is wrong, once all blocks with payments are confirmed and the runtime has nothing left to do. */
  *differences(blocks: ReadonlyArray<Block>, view: View): Generator<string> {
    const onChain = blocks.flatMap(({ hash, transfers }) =>
      transfers.map(({ amount }) => this.#payments.get(amount)!.find((mined) => mined.hash === hash)!),
    )
    for (const mined of onChain) for (const wrong of this.#judge(mined, view)) yield `${wrong}: ${this.#tell(mined)}`
    const amounts = new Set(onChain.map(({ amount }) => amount))
    for (const [{ id }, held] of view.credits)
      for (const amount of held.difference(amounts)) yield `orphaned: ${id} has ${amount}`
    for (const { ledger, event } of view.letters)
      if (!blocks.some(({ hash }) => hash === event.block.hash))
        yield `orphaned: ${nameOf(event)} is set aside for ${ledger.id}`
  }

  *#judge(mined: Mined, { credits, letters, notices }: View): Generator<string> {
    const fate = this.#fateOf(mined)
    const ledgers = [...credits.keys()]
    const crediting = ledgers.filter((ledger) => credits.get(ledger)!.has(mined.amount))
    const waiting = letters
      .filter(({ event }) => event.payment!.amount === `${mined.amount}`)
      .map(({ ledger }) => ledger)
    const discarded = new Set(fate.discardedFor.values().filter((list) => list !== fate.sentTo))
    if (new Set(crediting.map(({ list }) => list)).size > 1) yield "doubled: the ledgers of both lists have it"
    for (const ledger of crediting) {
      if (discarded.has(ledger.list)) yield `doubled: ${ledger.id} has it, although it is discarded`
      // A ledger keeps what it has while another ledger of its monitor waits for the operator.
      // A restore can forget that a waiting payment was credited. The operator's decision must then settle it.
      const isKnown = fate.credited.has(ledger.id)
      for (const other of waiting.filter((one) => (one === ledger ? isKnown : one.list !== ledger.list)))
        yield `doubled: ${ledger.id} has it, and it is set aside for ${other.id}`
    }

    const id = this.#ids.get(mined.amount)
    if (id !== undefined && notices.some((notice) => notice.includes(id))) return
    const served = [...crediting, ...waiting]
    const lists = fate.sentTo === null ? LISTS.filter((list) => served.some((one) => one.list === list)) : [fate.sentTo]
    if (this.#history.isExcused(mined) && fate.sentTo === null) return
    for (const ledger of ledgers.filter((one) => lists.includes(one.list) && !served.includes(one)))
      if (!discarded.has(ledger.list)) yield `lost: ${ledger.id} lacks it`
    if (lists.length === 0 && discarded.size === 0 && this.#isOwed(mined, fate)) yield "lost: no ledger has it"
  }

  #isOwed(mined: Mined, fate: Fate): boolean {
    return this.#history.isOwed(mined) || fate.setAsideIn.has(mined.hash)
  }

  #whyNotCredit({ id, list, confirmations }: Ledger, mined: Mined, fate: Fate): string | null {
    const history = this.#history
    if (fate.sentTo !== null) return `was sent to the ledgers of ${fate.sentTo}`
    if (fate.discardedFor.size > 0) return "was discarded"
    if (fate.setAsideIn.has(mined.hash) && !fate.credited.has(id)) return "was set aside"
    if (!history.belongsTo(list, mined)) return "is not its own"
    const isSelected = this.#payments
      .get(mined.amount)!
      .some((one) => history.wasSelectedWith(confirmations, list, one))
    return isSelected || fate.credited.has(id) ? null : "is not selected"
  }

  #reasonsFor(mined: Mined): ReadonlySet<Code> {
    return new Set(LISTS.flatMap((list) => [...this.#history.reasonsFor(list, mined)]))
  }

  #fateOf({ amount }: Mined): Fate {
    return this.#fates.getOrInsertComputed(amount, () => ({
      credited: new Set(),
      setAsideIn: new Set(),
      codes: new Set(),
      sentTo: null,
      discardedFor: new Map(),
    }))
  }

  #tell(mined: Mined): string {
    const { amount, block, hash, customer, token, isFromWallet } = mined
    const name = nameOf({ block: { number: block, hash }, value: `${amount}` })
    const kind = `${token === undefined ? "" : ` of token ${token}`}${isFromWallet ? " from the wallet" : ""}`
    return `${name}${kind}, to customer ${customer}, ${this.#history.describe(mined)}`
  }
}
