import { Schema } from "effect"
import type { Balances, Block } from "./block.ts"
import { type Listed, SHORT_PAGE } from "./signatures.ts"

/* What is known of an address that is read by signatures, to tell later what the index left out. Its size is bounded. */

/** So many of the newest signatures are compared again. They leave room for new ones in a poll's page. */
const COMPARED = SHORT_PAGE / 2
const MAX_READ = 200

const Held = Schema.Struct({ lamports: Schema.String, tokens: Schema.NullOr(Schema.String) })
type Held = typeof Held.Type

export const Trail = Schema.Struct({
  address: Schema.String,
  /** The first slot for which the index may still name more. */
  open: Schema.Int,
  /** The slots since then that list the address and were read, in order. */
  read: Schema.Array(Schema.Int),
  /** The last slot that was passed on the word of the index. */
  trusted: Schema.Int,
  /** The slot of the last failed transaction that the index named. */
  failed: Schema.Int,
  /** After the last transaction that was read. */
  last: Schema.NullOr(Schema.Struct({ slot: Schema.Int, after: Held })),
})
export type Trail = typeof Trail.Type

export const newTrail = (address: string, from: number): Trail => {
  return { address, open: from, read: [], trusted: -1, failed: -1, last: null }
}

const heldIn = ({ lamports, tokens }: Balances, index: number): Held => ({
  lamports: String(lamports[index]),
  tokens: tokens === null ? null : String(tokens.get(index)?.amount ?? 0n),
})

/** What an address held before and after each of the blocks that list it, in order. */
const visitsOf = (address: string, blocks: Iterable<Block>) =>
  [...blocks]
    .flatMap(({ slot, changes }) => {
      const all = new Set(changes.map(({ transaction }) => transaction))
      const own = [...all].filter(({ keys }) => keys.includes(address))
      if (own.length === 0) return []
      const [first, last] = [own[0]!, own.at(-1)!]
      const before = heldIn(first.before, first.keys.indexOf(address))
      return [{ slot, before, after: heldIn(last.after, last.keys.indexOf(address)) }]
    })
    .toSorted((a, b) => a.slot - b.slot)

/** Slots that may hide a transaction, because a balance is not the same after them. */
export interface Gap {
  readonly from: number
  readonly to: number
}

export const gapsIn = ({ address, last, failed, trusted }: Trail, blocks: Iterable<Block>): ReadonlyArray<Gap> => {
  const visits = visitsOf(address, blocks).filter(({ slot }) => slot > (last?.slot ?? -1))
  return visits.flatMap(({ slot, before }, i) => {
    const previous = visits[i - 1] ?? last
    if (previous === null) return []
    const { lamports, tokens } = previous.after
    // Failed transactions are not read, but cost fees.
    const isFee = failed >= previous.slot && BigInt(before.lamports) < BigInt(lamports)
    const hasSameTokens = tokens === null || before.tokens === null || tokens === before.tokens
    const gap = { from: previous.slot + 1, to: Math.min(slot - 1, trusted) }
    return ((isFee || lamports === before.lamports) && hasSameTokens) || gap.from > gap.to ? [] : [gap]
  })
}

/** The slots before `from` that the index names only now. */
export const missedIn = ({ read }: Trail, listed: ReadonlyArray<Listed>, from: number): ReadonlyArray<number> =>
  listed.flatMap(({ slot, hasFailed }) => (slot < from && !hasFailed && !read.includes(slot) ? [slot] : []))

/** The slots of those blocks that list the address, and come after what was read of it. */
export const unreadOf = ({ address, last, open }: Trail, blocks: Iterable<Block>): ReadonlyArray<number> =>
  visitsOf(address, blocks).flatMap(({ slot }) => (slot > (last?.slot ?? open - 1) ? [slot] : []))

/** @param listed newest first; all of their slots must have been read */
export const advance = (trail: Trail, listed: ReadonlyArray<Listed>, blocks: Iterable<Block>): Trail => {
  const visits = visitsOf(trail.address, blocks)
  const slots = [...visits, ...listed.filter(({ hasFailed }) => !hasFailed)].map(({ slot }) => slot)
  const read = [...new Set([...trail.read, ...slots])].toSorted((a, b) => a - b)
  const open = Math.max(trail.open, (listed[COMPARED]?.slot ?? -1) + 1, read.at(-MAX_READ) ?? 0)
  const newest = visits.findLast(({ slot }) => slot > (trail.last?.slot ?? -1))
  const last = newest === undefined ? trail.last : { slot: newest.slot, after: newest.after }
  return { ...trail, open, read: read.filter((slot) => slot >= open), last }
}
