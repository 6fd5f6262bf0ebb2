import { Clock, Effect } from "effect"
import type { SourceRefused } from "../../../core/plugin/index.ts"
import type { Nodes, RpcClient, RpcFailure } from "../../shared/json-rpc/index.ts"
import { TOKEN_PROGRAMS } from "./associated-accounts.ts"
import { type Block, transactionsOf } from "./block.ts"
import { getAccounts } from "./funds/holdings.ts"
import { type Fetch, untilReached } from "./rpc.ts"
import { listSignatures } from "./signatures.ts"
import { GRACE_SLOTS, type ListedBalance, type WatchedAddress } from "./trail.ts"
import { BATCH_BLOCKS, BLOCKS_AT_ONCE, type Range } from "./whole-blocks.ts"

/*
 * Finds the token accounts that wallets had in a range of slots. A node lists only the current ones. But a wallet signs when
 * it closes one or gives it away, so its transactions since then show the others.
 */

/**
 * The most token accounts that are read by signatures. Anyone can give a wallet accounts, and each costs a request per
 * poll.
 */
const MAX_OWNED = 40
/** A node without an index of owners fails slowly. The pause after a failure is so many times as long as that took. */
const PAUSE_FACTOR = 10

/** The mints whose accounts are wanted, by wallet. */
export type Wallets = ReadonlyMap<string, ReadonlySet<string>>

interface Account {
  readonly owner: string
  /** The last slot in which the wallet may have had it; infinite if it still does. */
  readonly until: number
  /**
   * What the last two lists say that the account held. Two are kept, because the newest can be ahead of the blocks that
   * are read.
   */
  readonly seen: ReadonlyArray<ListedBalance>
}

/** All token accounts that the wallets had in the slots `from` to `to`. */
interface KnownAccounts {
  readonly from: number
  readonly to: number
  readonly accounts: ReadonlyMap<string, Account>
}

/** The wanted accounts that the wallets had before a transaction of the block. */
export const ownedIn = (wallets: Wallets, block: Block): ReadonlyArray<{ account: string; owner: string }> =>
  transactionsOf(block)
    .flatMap(({ before }) => [...(before.tokens?.values() ?? [])])
    .filter(({ owner, mint }) => wallets.get(owner)?.has(mint))

/**
 * Extends the known token accounts of the wallets to the node's newest slot. Null if reading whole blocks costs less.
 */
const extend = Effect.fnUntraced(function* (
  client: RpcClient,
  wallets: Wallets,
  known: KnownAccounts,
  { from, to }: Range,
  fetch: Fetch<Block>,
): Effect.fn.Return<KnownAccounts | null, RpcFailure> {
  const lists = yield* Effect.forEach(
    [...wallets.keys()].flatMap((owner) => TOKEN_PROGRAMS.map((program) => getAccounts(client, owner, program, to))),
    untilReached,
    { concurrency: BLOCKS_AT_ONCE },
  )
  const slots = lists.map(({ slot }) => slot)
  const oldest = Math.min(...slots)
  const newest = Math.max(...slots)
  const open = Math.max(from, known.to + 1)
  if (oldest < to) return yield* client.failure("missing", `the node lists the token accounts of a slot before ${to}`)
  const accounts = new Map<string, Account>()
  for (const [address, account] of known.accounts)
    if (from <= account.until + GRACE_SLOTS)
      accounts.set(address, { ...account, until: Math.min(account.until, newest) })
  for (const { slot, accounts: listed } of lists)
    for (const { address, owner, mint, amount } of listed) {
      if (!wallets.get(owner)?.has(mint)) continue
      const earlier = accounts.get(address)?.seen.slice(-1)
      const seen = { slot, tokens: `${amount}`, isNew: earlier === undefined && known.to >= Math.max(0, from - 1) }
      accounts.set(address, { owner, until: Infinity, seen: [...(earlier ?? []), seen] })
    }

  const asked = Array.from(wallets.keys(), (address) => ({ address, open }))
  const listing = yield* listSignatures(client, asked, open, newest)
  if (listing === null) return null
  const active = new Set([...listing.values()].flat().flatMap(({ slot, hasFailed }) => (hasFailed ? [] : [slot])))
  if (active.size > to - from + BATCH_BLOCKS) return null
  const reveal = Effect.fnUntraced(function* (slot: number) {
    for (const { account, owner } of ownedIn(wallets, yield* untilReached(fetch(client, slot))))
      if (slot > (accounts.get(account)?.until ?? -1)) accounts.set(account, { owner, until: slot, seen: [] })
  })
  yield* Effect.forEach(active, reveal, { concurrency: BLOCKS_AT_ONCE, discard: true })
  return { from, to: oldest, accounts }
})

/**
 * Finds the token accounts that the wallets had in a range. Null if whole blocks must be read instead.
 * @param earlier what was watched before the range, of which an index that trails may still name more
 */
export type FindOwned = (
  range: Range,
  earlier: ReadonlyArray<WatchedAddress>,
) => Effect.Effect<ReadonlyArray<WatchedAddress> | null, RpcFailure | SourceRefused>

export const makeFindOwned = (nodes: Nodes, wallets: Wallets, fetch: Fetch<Block>): FindOwned => {
  let last: KnownAccounts | null = null
  let pausedUntil = -Infinity

  const startFrom = (from: number, earlier: ReadonlyArray<WatchedAddress>): KnownAccounts => {
    const accounts = new Map<string, Account>()
    for (const { address, owner } of earlier)
      if (owner !== undefined && wallets.has(owner)) accounts.set(address, { owner, until: Infinity, seen: [] })
    return { from, to: -Infinity, accounts }
  }

  const extendOrPause = Effect.fnUntraced(function* (known: KnownAccounts, range: Range) {
    const began = yield* Clock.currentTimeMillis
    if (began < pausedUntil) return null
    const pause = Effect.map(Clock.currentTimeMillis, (now) => (pausedUntil = now + (now - began) * PAUSE_FACTOR))
    const extended = yield* Effect.tapErrorTag(
      nodes.use(({ client }) => extend(client, wallets, known, range, fetch)),
      "RpcFailure",
      ({ kind }) => (kind === "quota" ? Effect.void : pause),
    )
    if (extended === null) yield* pause
    return extended
  })

  return Effect.fnUntraced(function* (range, earlier) {
    if (wallets.size === 0) return []
    const before = last !== null && last.from <= range.from ? last : startFrom(range.from, earlier)
    const known = before.to >= range.to ? before : yield* extendOrPause(before, range)
    if (known === null) return null
    last = known
    const owned = Array.from(known.accounts, ([address, { owner, seen }]) => ({ address, owner, seen }))
    return owned.length > MAX_OWNED ? null : owned
  })
}
