/* Turns what a source knows of a transaction into a report for people. */
import { defang, oneLine } from "../../base/defang.ts"
import { counted, formatAmount, formatCount } from "../../base/format.ts"
import type {
  Asset,
  AssetAmount,
  DecodedCall,
  Movement,
  TransactionFacts,
  TransactionStatus,
} from "../../plugin/contract/transaction.ts"
import type { WordingContext } from "../../plugin/contract/wording.ts"

export interface Account {
  readonly address: string
  /** The address's name in the network's `names`. */
  readonly name: string | null
  readonly url: string | null
}

export interface Amount {
  /** The amount in the asset's smallest unit. */
  readonly value: bigint
  readonly decimals: number | null
  /** Null for the chain's own coin. */
  readonly token: Account | null
  readonly tokenId: string | null
  /** Whether it is the coin, a well-known token or a named one. */
  readonly verified: boolean
  /** The amount for people, as in `-1,500.25 USDC`. The symbol of a token that is not verified is in quotes. */
  readonly text: string
}

export interface BalanceChange {
  readonly account: Account
  readonly amount: Amount
}

/** What a transaction did, as `Resources.transaction` reads it from the network's nodes. */
export interface TransactionReport {
  readonly hash: string
  readonly status: TransactionStatus
  readonly url: string | null
  readonly block: number | null
  readonly time: number | null
  readonly from: Account | null
  readonly to: Account | null
  readonly sent: Amount | null
  readonly calls: ReadonlyArray<DecodedCall>
  readonly revertReason: string | null
  /** What failed inside a transaction that succeeded as a whole. `notes` begin with these. */
  readonly failures: ReadonlyArray<string>
  readonly fee: Amount | null
  /** The net balance changes without the fee, the most important first. */
  readonly changes: ReadonlyArray<BalanceChange>
  /** Why `changes` may be incomplete. */
  readonly gaps: ReadonlyArray<string>
  readonly notes: ReadonlyArray<string>
}

type AddressBook = Pick<WordingContext<unknown, unknown>, "nameOf" | "explorer">

const MAX = { changes: 500, calls: 20, arguments: 50, notes: 20, text: 1_000, symbol: 32 }

const accountOf = (address: string, { nameOf, explorer }: AddressBook): Account => ({
  address,
  name: nameOf(address) ?? null,
  url: explorer ? `${explorer}/address/${encodeURIComponent(address)}` : null,
})

/**
 * Returns the unit of an asset that is the chain's coin, well known or named, and otherwise undefined. A symbol alone
 * proves nothing, because anyone can give a token any symbol.
 */
const verifiedUnit = ({ address, symbol, isWellKnown }: Asset, { nameOf }: AddressBook): string | undefined => {
  if (!address) return symbol || "coins"
  return isWellKnown && symbol ? defang(symbol, MAX.symbol) : nameOf(address)
}

const amountOf = ({ asset, value }: AssetAmount, book: AddressBook): Amount => {
  const { address, id, symbol, decimals = null } = asset
  const verified = verifiedUnit(asset, book)
  const unit = verified ?? (symbol ? `"${defang(symbol, MAX.symbol).replaceAll('"', "'")}"` : id ? "NFT" : "tokens")
  const parts = [formatAmount(value, decimals ?? 0), decimals === null && "base units of", unit, id && `#${id}`]
  return {
    value,
    decimals,
    token: address ? accountOf(address, book) : null,
    tokenId: id ?? null,
    verified: verified !== undefined,
    text: parts.filter(Boolean).join(" "),
  }
}

const netOf = (movements: ReadonlyArray<Movement>): ReadonlyArray<Movement> =>
  Array.from(
    Map.groupBy(movements, ({ account, asset }) => `${account} ${asset.address} ${asset.id}`).values(),
    (all) => ({
      ...all[0]!,
      value: all.reduce((sum, { value }) => sum + value, 0n),
    }),
  ).filter(({ value }) => value !== 0n)

const sizeOf = ({ value }: Movement): bigint => (value < 0n ? -value : value)

/**
 * Sorts balance changes so that a flood of small transfers hides nothing. Named accounts and verified assets come
 * first, and the assets take turns with their largest changes.
 */
const byImportance = (changes: ReadonlyArray<Movement>, book: AddressBook): ReadonlyArray<Movement> =>
  [...Map.groupBy(changes, ({ asset }) => asset.address).values()]
    .flatMap((ofAsset) => {
      const isVerified = verifiedUnit(ofAsset[0]!.asset, book) !== undefined
      return ofAsset
        .toSorted((a, b) => Number(sizeOf(b) - sizeOf(a)) || Number(a.value - b.value))
        .map((change, turn) => {
          const isNamed = book.nameOf(change.account) !== undefined
          const weight = isNamed || turn < 2 ? 2 + Number(isNamed) + 2 * Number(isVerified) : Number(isVerified)
          return { change, turn, weight }
        })
    })
    .toSorted((a, b) => b.weight - a.weight || a.turn - b.turn)
    .map(({ change }) => change)

const harmless = (text: string): string => defang(text, MAX.text)

const callOf = ({ signature, summary, arguments: all }: DecodedCall): DecodedCall => ({
  signature: harmless(signature),
  summary: summary ? harmless(summary) : undefined,
  arguments: [
    ...all.slice(0, MAX.arguments).map(({ name, value }) => ({ name: harmless(name), value: harmless(value) })),
    ...(all.length > MAX.arguments
      ? [{ name: "…", value: `and ${formatCount(all.length - MAX.arguments)} more` }]
      : []),
  ],
})

const lines = (texts: ReadonlyArray<string> | undefined) =>
  (texts || []).slice(0, MAX.notes).map((text) => oneLine(text, MAX.text))

const leftOut = ({ length }: ReadonlyArray<unknown>, most: number, noun: string) =>
  length > most ? [`Only ${most} of ${counted(length, noun)} are shown.`] : []

export const reportOf = (
  facts: TransactionFacts,
  { nameOf, explorer = facts.explorer }: AddressBook,
): TransactionReport => {
  const { hash, status, from, to, sent, fee, revertReason } = facts
  const book = { nameOf, explorer }
  const changes = byImportance(netOf(facts.movements || []), book)
  const calls = facts.calls || []
  const failures = lines(facts.failures).map(harmless)
  return {
    hash,
    status,
    url: explorer ? `${explorer}/tx/${encodeURIComponent(hash)}` : null,
    block: facts.block ?? null,
    time: facts.time || null,
    from: from ? accountOf(from, book) : null,
    to: to ? accountOf(to, book) : null,
    sent: sent ? amountOf(sent, book) : null,
    calls: calls.slice(0, MAX.calls).map(callOf),
    revertReason: revertReason ? harmless(revertReason) : null,
    failures,
    fee: fee ? amountOf(fee, book) : null,
    changes: changes
      .slice(0, MAX.changes)
      .map((change) => ({ account: accountOf(change.account, book), amount: amountOf(change, book) })),
    gaps: [...lines(facts.gaps), ...leftOut(changes, MAX.changes, "change")],
    notes: [...failures, ...lines(facts.notes), ...leftOut(calls, MAX.calls, "call")],
  }
}
