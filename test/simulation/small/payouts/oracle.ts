/* Judges the books by the chain, the bank's payments and what the seed has done. It shares no code with the runtime. */
import type { Bank } from "../exchange/bank.ts"
import { type Line, Page } from "./books.ts"
import { orderOf } from "./program.ts"

/** What may have happened to a deposit. Without any of these, nothing of it may be parked. */
export type Cause =
  | "reorg or rewind"
  | "repair"
  | "restore"
  | "restore without the tables"
  | "lost answer"
  | "mined within a day of a restore"

const RESTORES = ["restore", "restore without the tables"] as const

/** What allows each code of a parked delivery. */
const CAUSES: Readonly<Record<string, ReadonlyArray<Cause>>> = {
  returned: ["reorg or rewind"],
  restored: ["repair", ...RESTORES],
  records_lost: ["restore without the tables"],
  // A backup can hold a call whose answer had not come yet.
  outcome_unknown: ["lost answer", ...RESTORES],
}

export class PayoutOracle {
  /** By the amount of each deposit that was ever mined. */
  readonly #causes = new Map<number, Set<Cause>>()
  /** The deposits that left the chain while a lost database knew them. Only `reconcile` finds what they have left behind. */
  readonly #forgotten = new Set<number>()
  readonly #bank: Bank

  constructor(bank: Bank) {
    this.#bank = bank
  }

  get deposits(): ReadonlyArray<number> {
    return [...this.#causes.keys()]
  }

  noteDeposit(amount: number): void {
    this.#causes.set(amount, new Set())
  }

  note(cause: Cause, amounts: Iterable<number>): void {
    for (const amount of amounts) this.#causes.get(amount)!.add(cause)
  }

  noteForgotten(amounts: Iterable<number>): void {
    for (const amount of amounts) this.#forgotten.add(amount)
  }

  #isPaid(amount: number): boolean {
    return this.#bank.payments.some((payment) => payment.amount === amount)
  }

  /** What is wrong with a payment that the bank is about to make. */
  faultOfPayment(amount: number, { payout }: Page): string | null {
    if (!this.#causes.has(amount)) return `invented: the payout of ${amount}`
    if (this.#isPaid(amount)) return `doubled: the payout of ${amount}`
    return payout.includes("refund") ? `the payout of ${amount} is paid after its refund` : null
  }

  /** What is wrong with parking a delivery of a deposit under this code. */
  faultOfParking(amount: number, code: string, { payout }: Page): string | null {
    const causes = new Set(this.#causes.get(amount))
    if (this.#bank.unanswered.has(orderOf(amount).payout)) causes.add("lost answer")
    // While the bank knows keys from before a restore, its refusal may only reject a repeat.
    const isDoubtedRefusal =
      causes.has("mined within a day of a restore") && this.#bank.declined.has(orderOf(amount).payout)
    if (isDoubtedRefusal) causes.add("lost answer")
    if (!CAUSES[code]?.some((cause) => causes.has(cause))) return `needless: ${amount} is parked as ${code}`
    // The other codes, and any code in a backup, say that the payout may already be settled.
    const mustBeOpen = code === "outcome_unknown" && !RESTORES.some((cause) => causes.has(cause))
    return mustBeOpen && /paid|refund/.test(payout) ? `the payout of ${amount} is parked, and also "${payout}"` : null
  }

  /** What is wrong with the books, once no delivery is left. */
  *differences(onChain: ReadonlySet<number>, lines: ReadonlyArray<Line>): Iterable<string> {
    for (const amount of this.deposits) {
      if (this.#forgotten.has(amount)) continue
      const { credits, payout } = new Page(lines, amount)
      const stands = onChain.has(amount)
      if (credits !== Number(stands))
        yield `the deposit of ${amount} has ${credits} credits, instead of ${Number(stands)}`
      const allowed = this.#isPaid(amount)
        ? ["debit paid"]
        : [...(this.#bank.declined.has(orderOf(amount).payout) ? ["debit refund"] : []), ...(stands ? [] : [""])]
      if (!allowed.includes(payout))
        yield `the payout of ${amount} is "${payout}", instead of "${allowed[0] ?? "sent to the bank"}"`
    }
  }
}
