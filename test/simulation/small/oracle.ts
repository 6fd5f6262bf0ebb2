/*
 * What a ledger may get and must hold, computed from the chain and the operator's changes. It shares no code with the
 * runtime.
 *
 * For payments, it counts the chain's transfers, and no ledger has a unique key that could hide a second credit. It
 * excuses an orphan only after a deleted network or a lost database, as the manual's guarantees do.
 */
import { BlockWaits } from "../operators/block-waits.ts"
import { type Block, type Chain, transactionsOf, type Transfer } from "./chains/chain.ts"

/** The fields of a match's event that identify a payment, on any chain. */
export interface PaymentEvent {
  readonly block: { readonly number: number; readonly hash: string }
  readonly args?: { readonly value: string }
  readonly value?: string
  readonly payment?: { readonly id: string; readonly to: string; readonly amount: string } | null
}

export const amountOf = ({ args, value }: PaymentEvent): number => Number(args?.value ?? value)

/** Names a payment, as in "17 in block 5 (0x3fa91c20)". */
export const nameOf = (event: PaymentEvent): string =>
  `${amountOf(event)} in block ${event.block.number} (${event.block.hash.slice(0, 10)})`

/** What a ledger notes of a match that it credits or takes back. */
export interface Credit {
  readonly match: string
  /** Its payment and block, as `nameOf` gives them. */
  readonly name: string
  /** Whether its event had the field `payment`. */
  readonly hasPayment: boolean
}

export const creditOf = (match: string, event: PaymentEvent): Credit => ({
  match,
  name: nameOf(event),
  hasPayment: !!event.payment,
})

/**
 * The blocks in which a customer's payments count. A change of the list applies from the first block that is not yet
 * stored, so in the blocks that are allowed but not due, a payment may or may not be credited.
 */
export interface Membership {
  readonly dueFrom: number
  readonly dueUntil: number
  readonly allowedFrom: number
  readonly allowedUntil: number
}

export const ALWAYS: Membership = { dueFrom: 0, dueUntil: Infinity, allowedFrom: 0, allowedUntil: Infinity }

export class Oracle {
  /** A customer who is missing was never listed. */
  readonly memberships = new Map<number, Membership>()
  /** The payments that a ledger may keep if they are orphaned, because only a lost database or a deleted network knew of them. */
  readonly unretractable = new Set<string>()
  head = 0
  readonly #chain: Chain
  readonly #report: (violation: string) => void
  readonly #waits = new BlockWaits()
  /** The payments of all forks, by name. `count` is the number of equal ones. */
  readonly #payments = new Map<string, Transfer & { readonly count: number; readonly block: number }>()
  /** The ids with which the payments of each amount have come. */
  readonly #ids = new Map<number, Set<string>>()
  readonly #countsPayments: boolean
  #canonical = new Set<string>()
  #wait = Infinity
  #notedInventedForks = 0

  constructor(chain: Chain, countsPayments: boolean, report: (violation: string) => void) {
    this.#chain = chain
    this.#countsPayments = countsPayments
    this.#report = report
  }

  /** Reads the chain. Call it after each change. */
  look(): void {
    const blocks = this.#chain.blocks()
    this.head = blocks.at(-1)!.number
    this.#canonical = new Set(this.#noteFork(blocks))
  }

  /** Notes the confirmations that the network and the ledger demand together from now on. */
  demand(wait: number): void {
    this.#noteInventedForks()
    this.#wait = wait
    this.look()
  }

  /** Judges a payment at the moment when a ledger is told to credit it. An action may have a longer wait of its own. */
  checkCredit(event: PaymentEvent, ownWait = 0): void {
    this.#noteInventedForks()
    const [name, block] = [nameOf(event), this.#waits.of(event.block.hash)]
    const wait = Math.max(ownWait, block?.wait ?? 0)
    if (block === undefined || !this.#is("allowed", name)) this.#report(`invented: ${name}`)
    else if (block.depth < wait) this.#report(`early: ${name} had ${block.depth} of ${wait} confirmations`)
    if (event.payment && this.#payments.has(name)) this.#checkField(name, event.payment)
  }

  /**
   * Whether a ledger that adds a credit to those that it holds has a payment too often, if only for a moment. Without
   * `payment`, a transaction that is mined again may be credited before its first match is taken back.
   */
  isDoubled(credit: Credit, held: ReadonlyArray<Credit>): boolean {
    const same = held.filter(
      ({ name, hasPayment }) =>
        name === credit.name || (hasPayment && credit.hasPayment && this.#keyOf(name) === this.#keyOf(credit.name)),
    )
    return same.length >= (this.#payments.get(credit.name)?.count ?? 1)
  }

  /** Notes that nothing may be left to retract the payments so far, or those to one customer. Each must still be credited, and only once. */
  excuseOrphans(only?: number): void {
    this.#noteInventedForks()
    for (const [name, { customer }] of this.#payments) if (customer === (only ?? customer)) this.unretractable.add(name)
  }

  /**
   * Notes that a network is about to be replaced. Returns the function to call once it is deleted and the others have caught
   * up. They can then retract each payment on the chain, unless its customer was not listed all the time.
   */
  noteHandover(): () => void {
    const earlier = new Set(this.unretractable)
    return () => {
      for (const [name, { customer }] of this.#payments) {
        const { dueFrom, dueUntil } = this.memberships.get(customer) ?? ALWAYS
        if (dueFrom > 0 || dueUntil < Infinity) this.unretractable.add(name)
        else if (this.#canonical.has(name) && !earlier.has(name)) this.unretractable.delete(name)
      }
    }
  }

  /** How the credits that a ledger holds differ from the chain, once all its payments are confirmed. */
  *differences(held: ReadonlyArray<Credit>): Generator<string> {
    const unexplained = Map.groupBy(held, ({ name }) => this.#keyOf(name))
    for (const name of this.#canonical) {
      if (!this.#is("allowed", name)) continue
      const { customer, count } = this.#payments.get(name)!
      const credits = unexplained.get(this.#keyOf(name)) ?? []
      unexplained.delete(this.#keyOf(name))
      const counted = credits.filter((one) => one.hasPayment || one.name === name || !this.unretractable.has(one.name))
      const told = `${name}, of customer ${customer}, has ${credits.length} of ${count} credits`
      if (credits.length < count && this.#is("due", name)) yield `lost: ${told}`
      if (counted.length > count) yield `doubled: ${told}`
    }
    for (const { name } of [...unexplained.values()].flat())
      if (!this.unretractable.has(name)) yield `orphaned: ${name}`
  }

  /** What the credits of one transaction share. A ledger of payments may keep the block in which it was first mined. */
  #keyOf(name: string): string | number {
    return this.#countsPayments ? (this.#payments.get(name)?.amount ?? name) : name
  }

  #checkField(name: string, field: NonNullable<PaymentEvent["payment"]>): void {
    const { customer, amount, count } = this.#payments.get(name)!
    const ids = (this.#ids.get(amount) ?? new Set()).add(field.id)
    this.#ids.set(amount, ids)
    if (ids.size > count) this.#report(`${name} has come with ${ids.size} ids, instead of ${count}`)
    if (field.amount !== `${amount}` || field.to !== this.#chain.addressOf(customer))
      this.#report(`${name} has come as ${field.amount} to ${field.to}`)
  }

  /** Notes the depths and payments of a fork's blocks, and returns the names of the payments. */
  #noteFork(blocks: ReadonlyArray<Block>): ReadonlyArray<string> {
    this.#waits.note(blocks, this.#wait)
    return blocks.flatMap((block) =>
      transactionsOf(block.transfers).map((transaction) => {
        const name = nameOf({ block, value: `${transaction.amount}` })
        this.#payments.set(name, { ...transaction, block: block.number })
        return name
      }),
    )
  }

  /** Notes the nodes' own forks. Nothing tells such a fork from a real one, so the same rules hold for its payments. */
  #noteInventedForks(): void {
    for (const fork of this.#chain.inventedForks.slice(this.#notedInventedForks)) this.#noteFork(fork)
    this.#notedInventedForks = this.#chain.inventedForks.length
  }

  #is(status: "due" | "allowed", name: string): boolean {
    const payment = this.#payments.get(name)
    const membership = payment && this.memberships.get(payment.customer)
    return !!membership && membership[`${status}From`] <= payment.block && payment.block <= membership[`${status}Until`]
  }
}
