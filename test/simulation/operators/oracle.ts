/* What a ledger may get and must hold, computed from the chain and the operator's waits. It shares no code with the runtime. */
import type { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { BlockWaits } from "./block-waits.ts"

export interface Payment {
  readonly block: { readonly number: number; readonly hash: string }
  readonly log: { readonly index: number }
}

/** The audit trails the head by this many blocks, so an omitted payment is not due sooner. */
const AUDIT_LAG = 3

const keyOf = ({ block, log }: Payment): string => `payment ${log.index} of block ${block.number} (${block.hash})`

/** A ledger that judges what it is sent. */
export class Ledger {
  readonly #name: string
  readonly #chain: SimulatedChain
  readonly #report: (violation: string) => void
  readonly #waits = new BlockWaits()
  /** The credited payments, by the id of their match. */
  readonly #credits = new Map<string, Payment & { readonly delivery: string | null }>()
  #wait = Infinity

  constructor(name: string, chain: SimulatedChain, report: (violation: string) => void) {
    this.#name = name
    this.#chain = chain
    this.#report = (violation) => report(`${name}: ${violation}`)
    chain.watch(() => this.configure(this.#wait))
  }

  /** Notes the confirmations that the network and the recipient demand together from now on. */
  configure(wait: number): void {
    this.#wait = wait
    this.#waits.note(this.#chain.fromGenesis, wait)
  }

  /** Credits a payment. Only the same delivery may repeat it. */
  credit(match: string, delivery: string, payment: Payment): void {
    const { wait, depth } = this.#waits.of(payment.block.hash)!
    if (depth < wait) this.#report(`early: ${keyOf(payment)} came with ${depth} of ${wait} confirmations`)
    if ((this.#credits.get(match)?.delivery ?? delivery) !== delivery) this.#report(`doubled: ${keyOf(payment)}`)
    this.#credits.set(match, { ...payment, delivery })
  }

  retract(match: string): void {
    this.#credits.delete(match)
  }

  /** Follows a reset. After a restore, the manual lets an earlier match come again in a new life, under its id. */
  resetAfter(last: number): void {
    for (const [match, payment] of this.#credits)
      if (payment.block.number > last) this.retract(match)
      else this.#credits.set(match, { ...payment, delivery: null })
  }

  /** How the ledger differs from the confirmed chain. */
  get differences(): ReadonlyArray<string> {
    const held = new Set(this.#credits.values().map(keyOf))
    const payments = this.#chain.fromGenesis.flatMap((block) =>
      block.logs.map((_, index) => ({ block, log: { index } })),
    )
    const newest = this.#chain.head.number - Math.max(this.#wait, AUDIT_LAG)
    const due = new Set(payments.filter(({ block }) => block.number <= newest).map(keyOf))
    return [
      ...Array.from(due.difference(held), (key) => `lost: ${key}`),
      ...Array.from(held.difference(new Set(payments.map(keyOf))), (key) => `orphaned: ${key}`),
      ...(held.size < this.#credits.size ? ["a payment is held under two ids"] : []),
    ].map((difference) => `${this.#name}: ${difference}`)
  }
}
