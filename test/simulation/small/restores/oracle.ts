/* Judges the bank's payments and the books by the chain and by what customers have asked for. It shares no code with the runtime. */
import type { Transfer } from "../chains/chain.ts"
import type { Tables } from "./books.ts"
import type { Request } from "./program.ts"

export const ACCOUNTS = [0, 1]

/** The customer who owns the address with this number. */
export const ownerOf = (address: number): number => address % ACCOUNTS.length

const sum = (all: Iterable<{ readonly amount: number }>) => [...all].reduce((total, { amount }) => total + amount, 0)

export class RestoreOracle {
  /** The bank's statement. */
  readonly payments: Array<Request & { readonly at: number }> = []
  /** The requests that the service has accepted since its last loss, and which must therefore have an outcome. */
  readonly accepted = new Set<string>()
  /** Set from a loss until the operator's last release. The bank must pay nothing then. */
  isInDoubt = false
  /** By amount. A customer may withdraw a deposit that a fork later drops, so those stay. */
  readonly #everMined = new Map<number, Transfer>()

  noteMined(transfers: ReadonlyArray<Transfer>): void {
    for (const transfer of transfers) this.#everMined.set(transfer.amount, transfer)
  }

  /** What a customer has left of these deposits. */
  balanceOf(customer: number, deposits: Iterable<Transfer>): number {
    const own = [...deposits].filter((deposit) => ownerOf(deposit.customer) === customer)
    return sum(own) - sum(this.payments.filter((payment) => payment.customer === customer))
  }

  /** Notes a payment of the bank, and says what is wrong with it. */
  *pay(request: Request): Iterable<string> {
    const { payout, customer } = request
    if (this.payments.some((earlier) => earlier.payout === payout)) yield `doubled: ${payout}`
    this.payments.push({ ...request, at: Date.now() })
    const balance = this.balanceOf(customer, this.#everMined.values())
    if (balance < 0) yield `overdrawn: ${payout} leaves customer ${customer} with ${balance}`
    if (this.isInDoubt) yield `early: ${payout} is paid before the release`
  }

  /** What is wrong with the books, once no delivery is left. */
  *differences(onChain: ReadonlyArray<Transfer>, { account, withdrawal }: Tables): Iterable<string> {
    for (const { id, amount } of account) {
      const due = this.balanceOf(id, onChain)
      if (amount !== due) yield `customer ${id} has ${amount}, instead of ${due}`
    }
    const paid = new Set(this.payments.map(({ payout }) => payout))
    const statuses = new Map(withdrawal.map(({ id, status }) => [id, status]))
    for (const payout of new Set([...paid, ...this.accepted, ...statuses.keys()])) {
      const status = statuses.get(payout) ?? "missing"
      const allowed = paid.has(payout) ? ["paid"] : ["rejected", "insufficient funds"]
      if (!allowed.includes(status)) yield `${payout} is ${status}, instead of ${allowed.join(" or ")}`
    }
  }
}
