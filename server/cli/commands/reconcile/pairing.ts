/* Pairs the entries of a ledger with the payments on the chain, one to one. */
import type { MatchFacts, Transfer } from "../../../../core/model/for-server.ts"
import type { Found } from "./chain.ts"
import type { Entry } from "./ledger.ts"
import { meansCoin } from "./rows/assets.ts"

/** A payment on the chain, with the matches that report it. A match without a payment's id counts by itself. */
export interface Payment extends Pick<Found, "block" | "hash" | "transfer"> {
  readonly id: string
  /** Empty only for a payment that is set aside, and that no monitor selects today. */
  readonly matches: ReadonlyArray<Found>
}

export interface Pairing {
  readonly entryOf: ReadonlyMap<Payment, Entry>
  /** The entries that are left over, each with the payment that it repeats, if any. */
  readonly surplus: ReadonlyArray<{ readonly entry: Entry; readonly repeated: Payment | undefined }>
}

/** Groups matches by their payment. Of several reads of one match or payment, the last counts. */
export const paymentsOf = (found: ReadonlyArray<Found>): ReadonlyArray<Payment> => {
  const distinct = new Map(found.map((one) => [one.match, one])).values()
  return Array.from(
    Map.groupBy(distinct, (one) => one.paymentId ?? one.match),
    ([id, all]) => {
      const { block, hash, transfer } = all.at(-1)!
      return { id, block, hash, transfer, matches: all.filter((one) => one.hash === hash) }
    },
  )
}

/** The form in which addresses and hashes are compared. Only hex ignores case, because base58 does not. */
export const normal = (text: string | null): string | null =>
  text !== null && /^(0x)?[\da-f]+$/i.test(text) ? text.toLowerCase().replace(/^0x/, "") : text

/** Indexes items that each have several keys. */
export const indexBy = <A>(all: Iterable<A>, keysOf: (item: A) => ReadonlyArray<string | null>) => {
  const index = new Map<string | null, Array<A>>()
  for (const item of all) {
    for (const key of keysOf(item)) {
      const known = index.get(key)
      if (known !== undefined) known.push(item)
      else if (key !== null) index.set(key, [item])
    }
  }
  return index
}

export const idsOf = ({ match, paymentId }: MatchFacts) => [match, paymentId]

export const contentOf = ({ address, amount }: Partial<Transfer>): string | null =>
  address === undefined || amount === undefined ? null : `${normal(address)} ${amount}`

/** Whether an entry has an asset to compare. One from a column `token` counts only if the event names its asset too. */
export const hasAsset = ({ asset, isAssetInferred, facts }: Entry, matches: ReadonlyArray<Found> = []): boolean =>
  asset !== undefined && (!isAssetInferred || Boolean(facts?.chain) || matches.some(({ namesAsset }) => namesAsset))

/** The columns in which an entry differs from a transfer. The coin equals a token that logs it. */
export const wrongColumns = (entry: Entry, transfer: Transfer, matches: ReadonlyArray<Found> = []) =>
  (["address", "asset", "amount"] as const).filter((column) => {
    const booked = entry[column]
    if (booked === undefined || normal(booked) === normal(transfer[column])) return false
    if (column !== "asset") return true
    if (!hasAsset(entry, matches)) return false
    return booked === null
      ? !meansCoin(transfer.asset!)
      : !matches.some(({ token }) => normal(token) === normal(booked))
  })

/** A way to recognise the payment of an entry. */
interface Rule {
  readonly keyOf: (entry: Entry) => string | null
  readonly keysOf: (payment: Payment) => ReadonlyArray<string | null>
  readonly fits?: (entry: Entry, payment: Payment) => boolean
}

/** An event that does not name its block may equal that of another block. */
const eventOf = ({ fingerprint, hash, block }: MatchFacts) => (hash === null ? `${block} ${fingerprint}` : fingerprint)

const BY_ID: ReadonlyArray<Rule> = [
  { keyOf: ({ id }) => id, keysOf: ({ matches }) => matches.flatMap(idsOf) },
  { keyOf: ({ facts }) => facts?.paymentId ?? null, keysOf: ({ id }) => [id] },
]

/** The rules for entries without a payment's id. A rename or a reorg changes the ids of their matches. */
const BY_CONTENT: ReadonlyArray<Rule> = [
  {
    keyOf: ({ facts }) => (facts?.paymentId === null ? eventOf(facts) : null),
    keysOf: ({ matches }) => matches.map(eventOf),
  },
  {
    keyOf: (entry) => (entry.facts === undefined ? `${entry.block} ${contentOf(entry)}` : null),
    keysOf: ({ block, transfer }) => [transfer && `${block} ${contentOf(transfer)}`],
    fits: (entry, { hash, transfer, matches }) =>
      normal(entry.hash ?? hash) === normal(hash) && wrongColumns(entry, transfer!, matches).length === 0,
  },
]

export const pair = (entries: ReadonlyArray<Entry>, payments: ReadonlyArray<Payment>): Pairing => {
  const entryOf = new Map<Payment, Entry>()
  const repeats = new Map<Entry, Payment>()
  /** Pairs what a rule recognises, and returns the other entries. */
  const applyRule = (open: ReadonlyArray<Entry>, { keyOf, keysOf, fits = () => true }: Rule) => {
    if (open.length === 0) return open
    const index = indexBy(payments, keysOf)
    return open.filter((entry) => {
      const candidates = index.get(keyOf(entry)) ?? []
      const free = candidates.find((one) => !entryOf.has(one) && fits(entry, one))
      const payment = free ?? candidates.find((one) => fits(entry, one))
      if (free !== undefined) entryOf.set(free, entry)
      else if (payment !== undefined) repeats.set(entry, payment)
      return free === undefined
    })
  }
  const { own = [], former = [] } = Object.groupBy(entries, ({ formerName }) => (formerName ? "former" : "own"))
  const left = [own, former].flatMap((group) => {
    const { known = [], unknown = [] } = Object.groupBy(BY_ID.reduce(applyRule, group), (entry) =>
      repeats.has(entry) ? "known" : "unknown",
    )
    return [...known, ...BY_CONTENT.reduce(applyRule, unknown)]
  })
  return { entryOf, surplus: left.map((entry) => ({ entry, repeated: repeats.get(entry) })) }
}
