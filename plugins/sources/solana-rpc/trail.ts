import { Schema } from "effect"
import type { StoredAnswer } from "../../../core/plugin/index.ts"
import { type Balances, type Block, transactionsOf } from "./block.ts"
import { BATCH_SLOTS, type ListedTransaction, SHORT_PAGE } from "./signatures.ts"

/* What is known of an address that is read by signatures, to tell later what the index left out. Its size is bounded. */

/** How many of the newest signatures are compared again. They leave room for new ones in a poll's page. */
const COMPARED = SHORT_PAGE / 2
const MAX_READ = 200
/** The index is still asked about an address for so many slots after it last chose the blocks. */
export const GRACE_SLOTS = 1000
/** What has not changed is stored again after so many slots, so that old copies can be pruned. */
export const STORED_EVERY = 500

export const keptAnswer = (key: string, slot: number, value: string): StoredAnswer => {
  return { primary: slot, hash: "finalized", key, value, keptUntil: slot + STORED_EVERY + BATCH_SLOTS }
}

/** What a list of a wallet's accounts says that one of them held after a slot. */
export interface ListedBalance {
  readonly slot: number
  readonly tokens: string
  /** Whether the list before this one lacked the account. */
  readonly isNew: boolean
}

/** An address whose signatures choose blocks. The other keys are set for a token account that was looked up. */
export interface WatchedAddress {
  readonly address: string
  readonly owner?: string
  readonly seen?: ReadonlyArray<ListedBalance>
}

/** What an address holds, in lamports and in tokens. Null means that it is unknown. */
const HeldBalances = Schema.Struct({ lamports: Schema.NullOr(Schema.String), tokens: Schema.NullOr(Schema.String) })
type HeldBalances = typeof HeldBalances.Type

export const Trail = Schema.Struct({
  address: Schema.String,
  owner: Schema.optionalKey(Schema.String),
  /** The first slot for which the index may still name more. */
  open: Schema.Int,
  /** The slots since then that list the address and were read, in order. */
  read: Schema.Array(Schema.Int),
  /** The last slot that was passed on the word of the index. */
  trusted: Schema.Int,
  /** The slot of the last failed transaction that the index named. */
  failed: Schema.Int,
  /**
   * What the address held after the last transaction that was read, or as it was seen if no transaction explains that.
   */
  last: Schema.NullOr(Schema.Struct({ slot: Schema.Int, after: HeldBalances })),
})
export type Trail = typeof Trail.Type

export const newTrail = (address: string, from: number): Trail => {
  return { address, open: from, read: [], trusted: -1, failed: -1, last: null }
}

const heldIn = ({ lamports, tokens }: Balances, index: number): HeldBalances => ({
  lamports: String(lamports[index]),
  // A transaction that lists no token program has no token balances.
  tokens: tokens?.size ? String(tokens.get(index)?.amount ?? 0n) : null,
})

/** What an address held before and after each of the blocks that list it, in order. */
const visitsOf = (address: string, blocks: Iterable<Block>) =>
  [...blocks]
    .flatMap((block) => {
      const own = transactionsOf(block).filter(({ keys }) => keys.includes(address))
      if (own.length === 0) return []
      const first = own[0]!
      const last = own.at(-1)!
      const before = heldIn(first.before, first.keys.indexOf(address))
      return [{ slot: block.slot, before, after: heldIn(last.after, last.keys.indexOf(address)) }]
    })
    .toSorted((a, b) => a.slot - b.slot)

/** Slots that may hide a transaction, because a balance is not the same after them. */
export interface Gap {
  readonly from: number
  readonly to: number
}

const agree = (a: string | null, b: string | null) => a === null || b === null || a === b

/**
 * Finds the gaps in an address's trail: the slots over which its balance changed without a transaction that was read.
 * @param seen oldest first, and not after the slots that were read
 */
export const gapsIn = (
  trail: Trail,
  blocks: Iterable<Block>,
  seen: ReadonlyArray<ListedBalance>,
): ReadonlyArray<Gap> => {
  const { address, open, last, failed, trusted } = trail
  const visits = visitsOf(address, blocks).filter(({ slot }) => slot > (last?.slot ?? -1))
  const gaps = visits.flatMap(({ slot, before }, i) => {
    const previous = visits[i - 1] ?? last
    if (previous === null) return []
    const { lamports, tokens } = previous.after
    // Failed transactions are not read, but cost fees.
    const isFee = failed >= previous.slot && BigInt(before.lamports ?? 0) < BigInt(lamports ?? 0)
    const isSame = (isFee || agree(lamports, before.lamports)) && agree(tokens, before.tokens)
    return isSame ? [] : [{ from: previous.slot + 1, to: slot - 1 }]
  })
  const newest = visits.at(-1) ?? last
  const now = seen.at(-1)
  const expected = newest === null && seen.some(({ isNew }) => isNew) ? "0" : (newest?.after.tokens ?? null)
  if (now !== undefined && !agree(expected, now.tokens))
    gaps.push({ from: newest === null ? open : newest.slot + 1, to: now.slot })
  return gaps.map(({ from, to }) => ({ from, to: Math.min(to, trusted) })).filter(({ from, to }) => from <= to)
}

/** The slots before `from` that the index names only now. */
export const missedIn = (
  { read }: Trail,
  listed: ReadonlyArray<ListedTransaction>,
  from: number,
): ReadonlyArray<number> =>
  listed.flatMap(({ slot, hasFailed }) => (slot < from && !hasFailed && !read.includes(slot) ? [slot] : []))

/** The slots of those blocks that list the address, and come after what was read of it. */
export const unreadOf = ({ address, last, open }: Trail, blocks: Iterable<Block>): ReadonlyArray<number> =>
  visitsOf(address, blocks).flatMap(({ slot }) => (slot > (last?.slot ?? open - 1) ? [slot] : []))

/**
 * Moves a trail past the blocks that were read.
 * @param listed newest first; all of their slots must have been read
 */
export const advance = (
  trail: Trail,
  listed: ReadonlyArray<ListedTransaction>,
  blocks: Iterable<Block>,
  now: ListedBalance | undefined,
): Trail => {
  const visits = visitsOf(trail.address, blocks)
  const slots = [...visits, ...listed.filter(({ hasFailed }) => !hasFailed)].map(({ slot }) => slot)
  const read = [...new Set([...trail.read, ...slots])].toSorted((a, b) => a - b)
  const open = Math.max(trail.open, (listed[COMPARED]?.slot ?? -1) + 1, read.at(-MAX_READ) ?? 0)
  const newest = visits.findLast(({ slot }) => slot > (trail.last?.slot ?? -1))
  let last = newest === undefined ? trail.last : { slot: newest.slot, after: newest.after }
  if (now !== undefined && now.slot >= (last?.slot ?? open - 1) && now.tokens !== last?.after.tokens)
    last = { slot: now.slot, after: { lamports: null, tokens: now.tokens } }
  return { ...trail, open, read: read.filter((slot) => slot >= open), last }
}
