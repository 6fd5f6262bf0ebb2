/*
 * Tells payments from moves within a wallet, by the balances of one transaction alone. A Solana wallet owns many
 * accounts, so a balance can rise although nobody paid: the owner may move tokens between accounts, wrap SOL, or get
 * rent back. Crediting such a rise would invent a deposit.
 *
 * `flowsOf` adds up the changes of all accounts by asset and wallet, with wrapped SOL counted as SOL and without the
 * fee. `gainOf` takes off the rent of token accounts. `sharesOf` then divides each wallet's gain among its balances
 * that rose, so that nothing counts twice. A sender is named only if exactly one wallet lost enough to have paid.
 *
 * For example, in one transaction Alice moves 100 USDC from one of her accounts to another, and Bob pays 30 USDC into
 * the second. That balance rises by 130, but her wallet gains 30, so 30 are received, and the sender is Bob.
 */
import { BigInt as BigInts } from "effect"
import { oncePerObject } from "../../../core/plugin/index.ts"
import { type Balances, type Change, changesOf, type Holding, lamportsAt, type Transaction } from "./block.ts"
import { WRAPPED_SOL } from "./funds/tokens.ts"

const SOL = "SOL"

const assetOf = (change: Change): string =>
  change.kind === "native_balance" || WRAPPED_SOL.has(change.mint) ? SOL : change.mint

export const ownerOf = (change: Change): string => (change.kind === "native_balance" ? change.address : change.owner)

const positive = (amount: bigint): bigint => BigInts.max(0n, amount)

/** The token balance of an account that is known to hold wrapped SOL. Undefined for any other. */
export const wrappedAt = ({ tokens }: Balances, index: number): (Holding & { readonly amount: bigint }) | undefined => {
  const held = tokens?.get(index)
  return held !== undefined && WRAPPED_SOL.has(held.mint) ? held : undefined
}

/** The bytes for which a token account pays rent: a plain one, and an associated one of Token-2022. */
const RENTED_BYTES = [293n, 298n]
/**
 * The highest rent of a token account, in lamports. It uses the first price of a byte, which has been lowered since.
 *
 * Up to this much of a payment can be taken for rent and not credited: if the payer also opened the account and nobody
 * syncs it, if SOL arrives both before and in the transaction that opens it, and rarely if the payment is smaller.
 */
export const HIGHEST_RENT = 298n * 6960n

/**
 * Whether an amount can be a token account's rent. Blocks do not give the rent, but it is a whole price for each byte:
 * 2,039,280 lamports are 293 bytes at 6,960.
 */
export const isRent = (lamports: bigint): boolean =>
  lamports > 0n && lamports <= HIGHEST_RENT && RENTED_BYTES.some((bytes) => lamports % bytes === 0n)

/** The rent and the unsynced SOL in an account of wrapped SOL; 0 for any other account. */
export const surplusAt = (balances: Balances, index: number): bigint => {
  const held = wrappedAt(balances, index)
  return held === undefined ? 0n : lamportsAt(balances, index) - held.amount
}

/** The plain SOL that a transaction adds to an existing account of wrapped SOL without syncing it. */
const unsyncedAt = (before: Balances, after: Balances, index: number): bigint =>
  wrappedAt(before, index) === undefined ? 0n : positive(surplusAt(after, index) - surplusAt(before, index))

/** What a transaction does to one asset of one wallet. */
interface Flow {
  /** The change over all of its accounts, without the fee. */
  net: bigint
  /** The part of `net` that is in the wallet's own account. */
  direct: bigint
  /** The lamports that its token accounts gained, other than wrapped SOL and SOL that awaits a sync. */
  rent: bigint
}

/**
 * The flows of a transaction, by asset and wallet. Of an account that changes hands, a fall is the old owner's, and a
 * rise the new one's.
 */
const flowsOf = oncePerObject(({ keys, before, after, fee }: Transaction) => {
  const flows = new Map<string, Map<string, Flow>>()
  const add = (asset: string, owner: string, amount: bigint): Flow => {
    const wallets = flows.get(asset) ?? new Map<string, Flow>()
    const flow = wallets.get(owner) ?? { net: 0n, direct: 0n, rent: 0n }
    flows.set(asset, wallets.set(owner, flow))
    flow.net += amount
    return flow
  }
  for (const [i, key] of keys.entries()) {
    const lamports = lamportsAt(after, i) - lamportsAt(before, i) + (i === 0 ? fee : 0n)
    const was = before.tokens?.get(i)
    const is = after.tokens?.get(i)
    if (was === undefined && is === undefined) {
      if (lamports !== 0n) add(SOL, key as string, lamports).direct += lamports
      continue
    }
    const holder = (amount: bigint) => (amount < 0n ? (was ?? is) : (is ?? was))!.owner
    let wrapped = 0n
    for (const mint of new Set([was?.mint ?? [], is?.mint ?? []].flat())) {
      const amount = (is?.mint === mint ? is.amount : 0n) - (was?.mint === mint ? was.amount : 0n)
      // Wrapped SOL counts by its lamports, so that syncing it pays nobody.
      if (WRAPPED_SOL.has(mint)) wrapped += amount
      else add(mint, holder(amount), amount)
    }
    add(SOL, holder(lamports), lamports).rent += positive(lamports - positive(wrapped) - unsyncedAt(before, after, i))
  }
  return flows
})

/**
 * What a wallet gained from others in a flow. Rent is no payment: if a stranger opens a token account for the wallet
 * with 0.002 SOL, the gain is 0. The rent is known to be the wallet's own money only if the wallet spent exactly that
 * much.
 */
const gainOf = ({ net, direct, rent }: Flow): bigint => positive(direct === -rent ? net : net - rent)

/** The most that a change can have brought its wallet. */
const riseOf = (change: Change): bigint => {
  const { transaction, index, before, after } = change
  const was = transaction.before.tokens?.get(index)
  if (change.kind === "token_balance") return positive(after - (was?.mint === change.mint ? was.amount : before))
  return was !== undefined || transaction.after.tokens?.has(index) ? 0n : positive(after - before)
}

/** Shares each wallet's gain among its balances that rose, and then its unsynced SOL, so that no part counts twice. */
const sharesOf = oncePerObject((transaction: Transaction) => {
  const shares = new Map<`${Change["kind"] | "unsynced"} ${number}`, bigint>()
  const left = new Map<Flow, bigint>()
  const take = (asset: string, owner: string, most: bigint): bigint => {
    const flow = flowsOf(transaction).get(asset)?.get(owner)
    if (flow === undefined) return 0n
    const gain = left.get(flow) ?? gainOf(flow)
    left.set(flow, positive(gain - most))
    return BigInts.min(gain, most)
  }
  for (const change of changesOf(transaction))
    shares.set(`${change.kind} ${change.index}`, take(assetOf(change), ownerOf(change), riseOf(change)))
  const { before, after } = transaction
  for (const [index, { owner }] of after.tokens ?? [])
    shares.set(`unsynced ${index}`, take(SOL, owner, unsyncedAt(before, after, index)))
  return shares
})

/** The part of a rise that came from other wallets. */
export const receivedIn = (change: Change): bigint => {
  const { transaction, kind, index, before, after } = change
  if ("paid" in change) return after - before
  return after > before ? (sharesOf(transaction).get(`${kind} ${index}`) ?? 0n) : 0n
}

const payerOf = (transaction: Transaction, asset: string, received: bigint): string | null => {
  if (received === 0n) return null
  const able = [...flowsOf(transaction).get(asset)!].filter(([, { net }]) => -net >= received)
  return able.length === 1 ? able[0]![0] : null
}

/**
 * Returns the only wallet that lost enough to have paid what a change received from others. Null if there is none, or
 * several.
 */
export const senderOf = (change: Change): string | null =>
  change.kind === "token_balance" && change.paid !== undefined
    ? change.paid.sender
    : payerOf(change.transaction, assetOf(change), receivedIn(change))

/** Plain SOL that a transaction left in an account of wrapped SOL. */
interface UnsyncedPayment {
  readonly arrived: bigint
  /** The part that came from other wallets, and that the transaction's own changes do not count. */
  readonly received: bigint
  /** What would count too if another receiver, whose owner was not recorded, is also an account of the wallet. */
  readonly doubtful: bigint
  readonly sender: string | null
}

/**
 * The payment of plain SOL in a transaction that opens an account. Its flows have counted all of the surplus as rent.
 */
const openingPaymentIn = (transaction: Transaction, index: number, owner: string, rent: bigint): UnsyncedPayment => {
  const flow = flowsOf(transaction).get(SOL)!.get(owner)!
  const arrived = positive(surplusAt(transaction.after, index) - (isRent(-flow.direct) ? -flow.direct : rent))
  const gain = gainOf({ ...flow, rent: positive(flow.rent - arrived) })
  const received = BigInts.min(arrived, positive(gain - gainOf(flow)))
  return { arrived, received, doubtful: 0n, sender: payerOf(transaction, SOL, received) }
}

/**
 * The plain SOL that a transaction paid into the account of wrapped SOL at `index`. `holding` and `rent` are what a
 * later transaction shows of that account.
 */
export const unsyncedPaymentIn = (
  recorded: Transaction,
  index: number,
  holding: Holding,
  rent: bigint,
): UnsyncedPayment => {
  const opened = recorded.before.tokens?.has(index) ? undefined : wrappedAt(recorded.after, index)
  if (opened !== undefined) return openingPaymentIn(recorded, index, opened.owner, rent)
  const owned = ({ lamports, tokens }: Balances): Balances => ({
    lamports,
    tokens: new Map(tokens).set(index, { ...holding, amount: 0n }),
  })
  const isShown = recorded.before.tokens?.has(index) || recorded.after.tokens?.has(index)
  const transaction = isShown ? recorded : { ...recorded, before: owned(recorded.before), after: owned(recorded.after) }
  const arrived = unsyncedAt(transaction.before, transaction.after, index)
  // Owning the account can raise the shares of the wallet's other changes, which were credited without knowing that.
  const totalIn = (one: Transaction) => BigInts.sumAll(sharesOf(one).values())
  const asWallet = sharesOf(recorded).get(`native_balance ${index}`) ?? 0n
  const received = isShown
    ? (sharesOf(recorded).get(`unsynced ${index}`) ?? 0n)
    : BigInts.min(arrived, positive(totalIn(transaction) - totalIn(recorded) + asWallet))

  const others = [...flowsOf(transaction).get(SOL)!].filter(([wallet]) => wallet !== holding.owner)
  const lost = BigInts.sumAll(others.map(([, { net }]) => positive(-net)))
  const isUnclear = !recorded.after.tokens?.size && others.some(([, { net }]) => net > 0n)
  const doubtful = isUnclear ? positive(BigInts.min(arrived, lost) - received) : 0n
  return { arrived, received, doubtful, sender: payerOf(transaction, SOL, received) }
}
