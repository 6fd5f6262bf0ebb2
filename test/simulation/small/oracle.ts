/* What a ledger may get and must hold, computed from the chain and the operator's changes. It shares no code with the runtime. */
import { BlockWaits } from "../operators/block-waits.ts"
import type { Block, Chain } from "./chains/chain.ts"

/** The fields of a match's event that identify a payment, on any chain. */
export interface PaymentEvent {
  readonly block: { readonly number: number; readonly hash: string }
  readonly args?: { readonly value: string }
  readonly value?: string
}

export const amountOf = ({ args, value }: PaymentEvent): number => Number(args?.value ?? value)

/** Names a payment, as in "17 in block 5 (0x3fa91c20)". */
export const nameOf = (event: PaymentEvent): string =>
  `${amountOf(event)} in block ${event.block.number} (${event.block.hash.slice(0, 10)})`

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
  /** The payments that an action may keep if they are orphaned, because only a lost database knew of them. */
  readonly unretractable = new Set<string>()
  head = 0
  readonly #chain: Chain
  readonly #report: (violation: string) => void
  readonly #waits = new BlockWaits()
  /** The payments of all forks, by name. */
  readonly #payments = new Map<string, { readonly customer: number; readonly block: number }>()
  #canonical = new Set<string>()
  #wait = Infinity
  #notedInventedForks = 0

  constructor(chain: Chain, report: (violation: string) => void) {
    this.#chain = chain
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

  /** Judges a payment at the moment when a ledger is told to credit it. */
  checkCredit(event: PaymentEvent): void {
    this.#noteInventedForks()
    const [name, block] = [nameOf(event), this.#waits.of(event.block.hash)]
    if (block === undefined || !this.#is("allowed", name)) this.#report(`invented: ${name}`)
    else if (block.depth < block.wait) this.#report(`early: ${name} had ${block.depth} of ${block.wait} confirmations`)
  }

  /** How the payments that a ledger holds differ from the chain, once all its payments are confirmed. */
  differences(held: ReadonlyArray<string>): ReadonlyArray<string> {
    const lost = [...this.#canonical].filter((name) => this.#is("due", name) && !held.includes(name))
    const orphaned = held.filter((name) => !this.#canonical.has(name) && !this.unretractable.has(name))
    return [
      ...lost.map((name) => `lost: ${name}, of customer ${this.#payments.get(name)!.customer}`),
      ...orphaned.map((name) => `orphaned: ${name}`),
      ...held.filter((name, i) => held.indexOf(name) < i).map((name) => `doubled: ${name}`),
    ]
  }

  /** Notes the depths and payments of a fork's blocks, and returns the names of the payments. */
  #noteFork(blocks: ReadonlyArray<Block>): ReadonlyArray<string> {
    this.#waits.note(blocks, this.#wait)
    return blocks.flatMap((block) =>
      block.transfers.map(({ customer, amount }) => {
        const name = nameOf({ block, value: `${amount}` })
        this.#payments.set(name, { customer, block: block.number })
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
