import type { Fields, Interest, SourceEvent } from "../../../core/plugin/index.ts"
import { isListReference } from "../../../core/plugin/index.ts"
import { AddressIndex, writtenAddresses } from "../../shared/blocks/addresses.ts"
import { SOL_DECIMALS } from "./address.ts"
import { isAssociated } from "./associated-accounts.ts"
import { type Block, type Change, changesOf, type Header } from "./block.ts"
import { FundsRouting } from "./funds/steps.ts"
import { ownerOf, receivedIn, senderOf } from "./gains.ts"
import { paymentIn } from "./payment.ts"
import {
  type AddressKey,
  addressKeys,
  type ChangeSelector,
  type Included,
  includesPayment,
  listedBy,
  mintsOf,
  type Selector,
  takesCredits,
  walletsOf,
} from "./selector.ts"
import { transactionFields } from "./transaction-fields.ts"

/** Up to this many addresses are read by their signatures. Each costs a request per poll. */
const FEW_ADDRESSES = 20

export const directionOf = ({ before, after }: Change): "in" | "out" => (after > before ? "in" : "out")

export const valueOf = ({ before, after }: Change): bigint => (after > before ? after - before : before - after)

export const timeOf = ({ timestamp }: Header): number | null => (timestamp === null ? null : timestamp * 1000)

const addressIn = (change: Change, key: AddressKey): string => (change as Change & Record<AddressKey, string>)[key]

const otherChanges = ({ transaction, kind, index }: Change): ReadonlyArray<Fields> =>
  changesOf(transaction)
    .filter((other) => other.kind !== kind || other.index !== index)
    .map((other) => ({
      owner: ownerOf(other),
      ...(other.kind === "native_balance"
        ? { account: other.address, mint: null, decimals: SOL_DECIMALS }
        : { account: other.account, mint: other.mint, decimals: other.decimals }),
      direction: directionOf(other),
      value: valueOf(other),
    }))

/**
 * The fields of the event for a change.
 * @param include what any of the event's interests includes. Each sees only the fields of its own selector.
 */
const fieldsOf = (
  chain: string,
  change: Change,
  { slot, hash, timestamp }: Header,
  include: ReadonlyArray<Included>,
): Fields => {
  const paidIn = "paid" in change ? transactionFields(change.paid.transaction) : null
  const common = {
    kind: change.kind,
    direction: directionOf(change),
    value: valueOf(change),
    received: receivedIn(change),
    balance: change.after,
    ...(include.includes("payment") && { payment: paymentIn(chain, change) }),
    ...(include.includes("changes") && { sender: senderOf(change) }),
    transaction: {
      ...transactionFields(change.transaction),
      // Ledgers find the customer by the memo, and anyone can sync an account.
      ...(paidIn && { memos: paidIn["memos"] }),
      ...(include.includes("signers") && { signers: change.transaction.signers }),
      ...(include.includes("changes") && { changes: otherChanges(change) }),
    },
    block: { number: slot, hash, timestamp },
  }
  if (change.kind === "native_balance") return { ...common, address: change.address }
  const { owner, account, mint, decimals } = change
  let associated: boolean | undefined
  return {
    ...common,
    owner,
    owner_changed: change.ownerChanged,
    account,
    mint,
    decimals,
    ...(include.includes("changes") && { paid_in: paidIn }),
    // This takes about a millisecond, so it waits for a predicate that asks, or for a hit.
    get associated() {
      return (associated ??= isAssociated(account, owner, mint))
    },
  }
}

/** One key of a selector, as a test. */
export interface Condition {
  readonly key: string
  readonly holds: (change: Change, slot: number) => boolean
}

export const conditionsOf = ({ selector, lists }: Interest<ChangeSelector>): ReadonlyArray<Condition> => {
  const { direction } = selector
  const least = BigInt(selector.min_value ?? 0)
  return [
    ...addressKeys(selector).map(([key, written]): Condition => {
      const members = isListReference(written) ? lists!(written) : new Set(writtenAddresses(written))
      return { key, holds: (change, slot) => members.has(addressIn(change, key), slot) }
    }),
    { key: "direction", holds: (change) => direction === undefined || direction === directionOf(change) },
    { key: "min_value", holds: (change) => valueOf(change) >= least },
  ]
}

interface Route {
  readonly id: string
  /** What a change must meet, besides the key by which the interest is found. */
  readonly conditions: ReadonlyArray<Condition>
}

/** Finds the interests that select a change. */
export class Routing {
  /**
   * The addresses whose signatures find every selected change: each needs one of these among its transaction's keys, or
   * a token account of `wallets`. Null if there are too many, or no such addresses: a transfer of tokens need not list
   * their owner or their mint.
   */
  readonly fewAddresses: ReadonlyArray<string> | null
  /** The mints whose accounts must be looked up, by wallet. */
  readonly wallets = new Map<string, ReadonlySet<string>>()
  /** The interests that get credits of unsynced SOL. */
  readonly ofDeposits = new Set<string>()
  readonly usesLists: boolean
  readonly funds = new FundsRouting()
  readonly #indexes = new Map<Change["kind"], Map<AddressKey, AddressIndex<Route>>>()
  /** What each interest's selector includes, by its id. */
  readonly #included = new Map<string, ReadonlyArray<Included>>()
  /** Whether an interest tells payments from moves within a wallet, such as unwrapping. */
  #needsTokenBalances = false

  constructor(interests: ReadonlyArray<Interest<Selector>>) {
    const listed = interests.map(({ selector }) => listedBy(selector))
    const distinct = [...new Set(listed.flat())]
    this.fewAddresses = distinct.length <= FEW_ADDRESSES && listed.every(({ length }) => length > 0) ? distinct : null
    this.usesLists = interests.some(({ selector }) => addressKeys(selector).some(([, one]) => isListReference(one)))
    for (const { selector, ...interest } of interests) {
      if (selector.kind === "funds") this.funds.add({ ...interest, selector })
      else this.#add({ ...interest, selector })
    }
  }

  #add(interest: Interest<ChangeSelector>): void {
    const { id, selector } = interest
    if (takesCredits(selector)) this.ofDeposits.add(id)
    for (const wallet of walletsOf(selector))
      this.wallets.set(wallet, new Set([...(this.wallets.get(wallet) ?? []), ...mintsOf(selector)]))
    if (selector.include !== undefined) this.#included.set(id, selector.include)
    if (selector.include?.includes("changes") || includesPayment(selector)) this.#needsTokenBalances = true
    const [key = selector.kind === "native_balance" ? "address" : "account", written] = addressKeys(selector)[0] ?? []
    const indexes = this.#indexes.get(selector.kind) ?? new Map<AddressKey, AddressIndex<Route>>()
    const index = indexes.get(key) ?? new AddressIndex<Route>((address) => address)
    index.add({ id, conditions: conditionsOf(interest).filter((other) => other.key !== key) }, written, interest)
    this.#indexes.set(selector.kind, indexes.set(key, index))
  }

  /** What a block lacks that an interest needs; undefined if nothing. */
  unknownIn({ unknown }: Block): string | undefined {
    // Whatever a block lacks, it lacks token balances too.
    if (this.funds.isUsed || this.#needsTokenBalances) return unknown.token_balance
    return [...this.#indexes.keys()].map((kind) => unknown[kind]).find((part) => part !== undefined)
  }

  #selecting(change: Change, slot: number): ReadonlyArray<string> {
    const interests: Array<string> = []
    for (const [key, index] of this.#indexes.get(change.kind) ?? [])
      for (const { id, conditions } of index.find(addressIn(change, key), slot))
        if (conditions.every(({ holds }) => holds(change, slot))) interests.push(id)
    return interests
  }

  /** The interests that select a credit of unsynced SOL. */
  crediting(change: Change, slot: number): ReadonlyArray<string> {
    return this.#selecting(change, slot).filter((id) => this.ofDeposits.has(id))
  }

  /** Returns the events of a block. `chain` is the value of that config key for the cluster. */
  eventsOf({ changes, ...header }: Block, chain: string): ReadonlyArray<SourceEvent> {
    const { slot } = header
    const events: Array<SourceEvent> = []
    for (const change of changes) {
      const interests = "paid" in change ? this.crediting(change, slot) : this.#selecting(change, slot)
      if (interests.length === 0) continue
      const include = interests.flatMap((id) => this.#included.get(id) ?? [])
      let fields: Fields | undefined
      events.push({
        cursor: { primary: slot, secondary: 1 + change.transaction.index },
        index: change.index,
        interests,
        time: timeOf(header),
        fields: () => (fields ??= fieldsOf(chain, change, header, include)),
      })
    }
    return events
  }
}
