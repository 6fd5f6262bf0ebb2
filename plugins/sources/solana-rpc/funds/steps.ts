import { BigInt as BigInts } from "effect"
import { durationMs, type Interest } from "../../../../core/plugin/index.ts"
import { writtenAddresses } from "../../../shared/blocks/addresses.ts"
import { changeOf } from "../../../shared/blocks/balance-history.ts"
import type { WatchedBalance } from "../../../shared/blocks/balances.ts"
import type { BalanceStep } from "../../../shared/blocks/chain.ts"
import { SOL_DECIMALS } from "../address.ts"
import type { Balances, Change, Transaction } from "../block.ts"
import { transactionFields } from "../transaction-fields.ts"
import { type FundsSelector, listedBy, type Selector } from "../selector.ts"
import { WRAPPED_SOL } from "./tokens.ts"

/* Finds what transactions do to the funds of a selector. */

interface Holding {
  readonly account: string
  readonly owner: string
  readonly amount: bigint
  readonly decimals: number
}

/** Who holds a token, or else SOL, on one side of a transaction. Wrapped SOL counts by its lamports, synced or not. */
const holdingsOf = ({ keys }: Transaction, { lamports, tokens }: Balances, mint?: string): ReadonlyArray<Holding> => {
  if (mint !== undefined) return [...(tokens?.values() ?? [])].filter((held) => held.mint === mint)
  return keys.map(String).map((account, i) => {
    const held = tokens?.get(i)
    const owner = held !== undefined && WRAPPED_SOL.has(held.mint) ? held.owner : account
    return { account, owner, amount: BigInt(lamports[i] as number | string), decimals: SOL_DECIMALS }
  })
}

const totalOf = (holdings: ReadonlyArray<Holding>) => BigInts.sumAll(holdings.map(({ amount }) => amount))

/** What a transaction does to the funds of a selector. Null if none of its accounts changes. */
const stepOf = (selector: FundsSelector, transaction: Transaction): BalanceStep | null => {
  const pre = holdingsOf(transaction, transaction.before, selector.mint)
  const post = holdingsOf(transaction, transaction.after, selector.mint)
  const named = writtenAddresses(selector.account)
  const ownerOf = (account: string) =>
    selector.owner ?? (named.includes(account) ? [...pre, ...post].find((one) => one.account === account)!.owner : null)
  // An account that changes hands is no longer one of them.
  const isOwn = ({ account, owner }: Holding) => owner === ownerOf(account)
  const own = [...pre, ...post].filter(isOwn)
  const accounts = Array.from(new Set(own.map(({ account }) => account)), (account) => {
    const isIt = (one: Holding) => one.account === account && isOwn(one)
    return { account, before: totalOf(pre.filter(isIt)), after: totalOf(post.filter(isIt)) }
  })
  if (accounts.every(({ before, after }) => before === after)) return null

  const friends = new Set([...writtenAddresses(selector.trusted), ...own.map(({ owner }) => owner)])
  const isFriend = ({ account, owner }: Holding) =>
    friends.has(owner) || (friends.has(account) && !own.some((one) => one.account === account))
  const gainOf = (test: (one: Holding) => boolean) => totalOf(post.filter(test)) - totalOf(pre.filter(test))
  const fall = -changeOf({ accounts })
  const trusted = BigInts.max(
    0n,
    BigInts.min(
      fall,
      gainOf((one) => isFriend(one) && !isOwn(one)),
    ),
  )
  const receiver = () =>
    post
      .filter((one) => !isFriend(one))
      .map(({ owner }) => ({ owner, gain: gainOf((one) => one.owner === owner) }))
      .filter(({ gain }) => gain > 0n)
      .toSorted((a, b) => BigInts.Order(b.gain, a.gain))[0]?.owner ?? null
  return {
    secondary: 1 + transaction.index,
    decimals: own[0]!.decimals,
    accounts,
    trusted,
    fields: () => ({ receiver: fall > trusted ? receiver() : null, transaction: transactionFields(transaction) }),
  }
}

export class FundsRouting {
  readonly #byAddress = new Map<unknown, Array<Interest<FundsSelector>>>()

  get isUsed(): boolean {
    return this.#byAddress.size > 0
  }

  add(interest: Interest<FundsSelector>): void {
    for (const address of listedBy(interest.selector)) this.#byAddress.getOrInsert(address, []).push(interest)
  }

  /**
   * The steps of each interest's funds, by its id. Only transactions that list one of its addresses count, so that
   * reading by signatures finds the same.
   */
  stepsOf(changes: ReadonlyArray<Change>): ReadonlyMap<string, ReadonlyArray<BalanceStep>> {
    const steps = new Map<string, Array<BalanceStep>>()
    if (!this.isUsed) return steps
    for (const transaction of new Set(changes.map((change) => change.transaction))) {
      for (const { id, selector } of new Set(transaction.keys.flatMap((key) => this.#byAddress.get(key) ?? []))) {
        const step = stepOf(selector, transaction)
        if (step === null) continue
        steps.getOrInsert(id, []).push(step)
      }
    }
    return steps
  }
}

export const watchedFunds = (selector: Selector): WatchedBalance | null => {
  if (selector.kind !== "funds") return null
  const { kind, mint = null, window, long_window: long } = selector
  const fields = { kind, address: listedBy(selector)[0]!, mint, receiver: null, transaction: null }
  return { windowMs: durationMs(window), longWindowMs: long === undefined ? undefined : durationMs(long), fields }
}
