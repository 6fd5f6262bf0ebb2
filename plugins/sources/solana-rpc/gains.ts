import { BigInt as BigInts } from "effect"
import { oncePerObject } from "../../../core/plugin/index.ts"
import { type Change, changesOf, type Transaction } from "./block.ts"
import { WRAPPED_SOL } from "./funds/tokens.ts"

/* Tells payments from moves within a wallet, by the balances of one transaction alone. */

const SOL = "SOL"

const assetOf = (change: Change): string =>
  change.kind === "native_balance" || WRAPPED_SOL.has(change.mint) ? SOL : change.mint

export const ownerOf = (change: Change): string => (change.kind === "native_balance" ? change.address : change.owner)

const positive = (amount: bigint): bigint => BigInts.max(0n, amount)

/** What a transaction does to one asset of one wallet. */
interface Flow {
  /** The change over all of its accounts, without the fee. */
  net: bigint
  /** The part of that in the wallet's own account. */
  direct: bigint
  /** The lamports that its token accounts gained without gaining tokens. */
  rent: bigint
}

/** By asset and wallet. Of an account that changes hands, a fall is the old owner's, and a rise the new one's. */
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
    const lamports = BigInt(`${after.lamports[i]}`) - BigInt(`${before.lamports[i]}`) + (i === 0 ? fee : 0n)
    const [was, is] = [before.tokens?.get(i), after.tokens?.get(i)]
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
    add(SOL, holder(lamports), lamports).rent += positive(lamports - positive(wrapped))
  }
  return flows
})

/** Rent is no payment. It is known to be the wallet's own money only if the wallet spent exactly that much. */
const gainOf = ({ net, direct, rent }: Flow): bigint => positive(direct === -rent ? net : net - rent)

/** The most that a change can have brought its wallet. */
const riseOf = (change: Change): bigint => {
  const { transaction, index, before, after } = change
  const was = transaction.before.tokens?.get(index)
  if (change.kind === "token_balance") return positive(after - (was?.mint === change.mint ? was.amount : before))
  return was !== undefined || transaction.after.tokens?.has(index) ? 0n : positive(after - before)
}

/** Shares each wallet's gain among its balances that rose, so that no part is counted twice. */
const sharesOf = oncePerObject((transaction: Transaction) => {
  const shares = { native_balance: new Map<number, bigint>(), token_balance: new Map<number, bigint>() }
  const left = new Map<Flow, bigint>()
  for (const change of changesOf(transaction)) {
    const flow = flowsOf(transaction).get(assetOf(change))?.get(ownerOf(change))
    if (flow === undefined) continue
    const gain = left.get(flow) ?? gainOf(flow)
    const share = BigInts.min(gain, riseOf(change))
    shares[change.kind].set(change.index, share)
    left.set(flow, gain - share)
  }
  return shares
})

/** The part of a rise that came from other wallets. */
export const receivedIn = ({ transaction, kind, index, before, after }: Change): bigint =>
  after > before ? (sharesOf(transaction)[kind].get(index) ?? 0n) : 0n

/** The only wallet that lost enough to have paid that part. Null if there is none, or several. */
export const senderOf = (change: Change): string | null => {
  const received = receivedIn(change)
  if (received === 0n) return null
  const able = [...flowsOf(change.transaction).get(assetOf(change))!].filter(([, { net }]) => -net >= received)
  return able.length === 1 ? able[0]![0] : null
}

/** The part of a rise of wrapped SOL whose lamports were in the account before the transaction. */
export const wrappedLateIn = (change: Change): bigint => {
  if (change.kind !== "token_balance" || !WRAPPED_SOL.has(change.mint) || change.after <= change.before) return 0n
  const { transaction, index } = change
  const lamports = BigInt(`${transaction.after.lamports[index]}`) - BigInt(`${transaction.before.lamports[index]}`)
  return positive(riseOf(change) - positive(lamports))
}
