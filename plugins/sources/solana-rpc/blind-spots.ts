import { type Finding, type Interest, oncePerObject } from "../../../core/plugin/index.ts"
import { writtenAddresses } from "../../shared/blocks/addresses.ts"
import type { Block, Change } from "./block.ts"
import { directionOf, type Routing, valueOf } from "./events.ts"
import { WRAPPED_SOL } from "./funds/tokens.ts"
import { receivedIn, wrappedLateIn } from "./gains.ts"
import { listedBy, type Selector } from "./selector.ts"
import type { Gap } from "./trail.ts"

/* Signs that a monitor has missed a payment. Each can be harmless, so they are warnings. */

type Interests = ReadonlyArray<Interest<Selector>>

export const unsearched = (interests: Interests, address: string, { from, to }: Gap): ReadonlyArray<Finding> => {
  const problem = `the balance of ${address} changed in the slots ${from} to ${to}, but the node's index names no transaction there. Unless that was a reward, recheck these slots`
  return interests
    .filter(({ selector }) => listedBy(selector).includes(address))
    .map((interest) => ({ interest, subject: `${address} ${from}`, level: "warning", problem }))
}

/** By owner, the interests in payments of any wrapped SOL to named accounts, as the preset `deposits` writes them. */
const wrappedDeposits = oncePerObject((interests: Interests) => {
  const all = interests.flatMap((interest) => {
    const { selector } = interest
    if (selector.kind !== "token_balance" || selector.direction !== "in") return []
    const [accounts, least] = [writtenAddresses(selector.account), BigInt(selector.min_value ?? 0)]
    if (accounts.length === 0 || !WRAPPED_SOL.isSubsetOf(new Set(writtenAddresses(selector.mint)))) return []
    return writtenAddresses(selector.owner).map((owner) => ({ owner, interest, accounts, least }))
  })
  return Map.groupBy(all, ({ owner }) => owner)
})

/** A payment to another account need not list the wallet. Unwrapping it does, but no longer shows who paid. */
export const unnamedAccounts = (interests: Interests, changes: ReadonlyArray<Change>): ReadonlyArray<Finding> =>
  changes
    .filter((change) => change.kind === "token_balance")
    .filter(({ mint }) => WRAPPED_SOL.has(mint))
    .flatMap((change) => {
      const { owner, account } = change
      return (wrappedDeposits(interests).get(owner) ?? []).flatMap(({ interest, accounts, least }): Array<Finding> => {
        const amount = directionOf(change) === "in" ? receivedIn(change) : valueOf(change)
        if (accounts.includes(account) || amount === 0n || amount < least) return []
        const problem = `${owner} has held wrapped SOL in ${account}, which the selector does not name. Look in an explorer for payments to that account, and credit them by hand. To see later ones, remove account from the selector, which makes the network read every block`
        return [{ interest, subject: account, level: "warning", problem }]
      })
    })

/** Plain SOL that is sent to a token account shows no owner, and the transaction that wraps it shows no payer. */
export const wrappedLate = (interests: Interests, routing: Routing, block: Block): ReadonlyArray<Finding> =>
  block.changes.flatMap((change) => {
    const amount = wrappedLateIn(change)
    if (change.kind !== "token_balance" || amount === 0n) return []
    const selecting = new Set(routing.eventsOf({ ...block, changes: [change] }).flatMap((event) => event.interests))
    const problem = `a transaction in slot ${block.slot} wrapped ${amount} lamports that had reached ${change.account} earlier, so they do not count as received. If someone else sent them, credit them by hand`
    return interests
      .filter(({ id, selector }) => selecting.has(id) && isOfDeposits(selector))
      .map((interest): Finding => ({ interest, subject: `${change.account} wrapped`, level: "warning", problem }))
  })

/** As the preset `deposits` writes it. */
const isOfDeposits = (selector: Selector): boolean =>
  selector.kind === "token_balance" && selector.direction === "in" && selector.include?.includes("changes") === true
