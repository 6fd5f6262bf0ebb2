import { Effect } from "effect"
import type { RpcClient, RpcFailure } from "../../shared/json-rpc/index.ts"
import { type Block, type Header, readCount, readList, readObject, readSignature } from "./block.ts"
import { brokenLink, type Fetch, FINALIZED, getFirstSlots, getHeader, headerUpTo, lacks, untilReached } from "./rpc.ts"
import { anchorOf, BATCH_BLOCKS, BLOCKS_AT_ONCE, type Range } from "./whole-blocks.ts"

/** The most slots of one batch. */
export const BATCH_SLOTS = 50_000
/** The size of the first page of signatures. It is enough for one poll of a quiet address. */
export const SHORT_PAGE = 20
const PAGE = 1000
const MAX_PAGES = 10
/** The most requests that list the slots of one batch. */
const MAX_LISTS = 200

/** An address, and the first slot of which its transactions are wanted. */
export interface SignatureQuery {
  readonly address: string
  readonly open: number
}

/** A transaction that the index names. */
export interface ListedTransaction {
  readonly slot: number
  readonly hasFailed: boolean
}

/** The transactions that the index names for each address, newest first. */
export type Listing = ReadonlyMap<string, ReadonlyArray<ListedTransaction>>

const getPage = (client: RpcClient, address: string, options: object) =>
  client.getWith({ method: "getSignaturesForAddress", params: [address, { ...FINALIZED, ...options }] }, (answer) =>
    readList(answer, "the list of signatures").map((item) => {
      const { signature, slot, err } = readObject(item, "an entry of the signatures")
      return { signature: readSignature(signature), slot: readCount(slot, "a slot"), hasFailed: err != null }
    }),
  )

/** The slots of an address's last successful transactions, or of those before one of them, newest first. */
export const listSlotsBefore = (
  client: RpcClient,
  address: string,
  before?: string,
): Effect.Effect<ReadonlyArray<number>, RpcFailure> =>
  Effect.map(getPage(client, address, { limit: PAGE, before }), (page) =>
    page.flatMap(({ slot, hasFailed }) => (hasFailed ? [] : [slot])),
  )

/** The transactions of an address up to the slot `to`. Null if the pages do not even reach back to `from`. */
const listOne = Effect.fnUntraced(function* (
  client: RpcClient,
  { address, open }: SignatureQuery,
  from: number,
  to: number,
) {
  const listed = new Map<string, ListedTransaction>()
  const all = () => [...listed.values()].toSorted((a, b) => b.slot - a.slot)
  let before: string | undefined
  let wasFull = false
  let reached = Infinity
  for (let pages = 0; pages <= MAX_PAGES; pages++) {
    const limit = pages === 0 ? SHORT_PAGE : PAGE
    const page = yield* untilReached(getPage(client, address, { minContextSlot: to, limit, before }))
    // A node also answers so if it does not know `before`.
    if (page.length === 0 && wasFull) break
    for (const entry of page) if (entry.slot >= open && entry.slot <= to) listed.set(entry.signature, entry)
    // A long page that is not full may have met a provider's own limit.
    if (page.length < SHORT_PAGE || page.at(-1)!.slot < open) return all()
    ;[wasFull, reached] = [page.length >= limit, page.at(-1)!.slot]
    if (pages > 0) before = page.at(-1)!.signature
  }
  return reached < from ? all() : null
})

/** Lists the transactions of addresses up to the slot `to`. Null if an address is too busy. */
export const listSignatures = (
  client: RpcClient,
  asked: ReadonlyArray<SignatureQuery>,
  from: number,
  to: number,
): Effect.Effect<Listing | null, RpcFailure> =>
  Effect.map(
    Effect.forEach(asked, (one) => listOne(client, one, from, to), { concurrency: BLOCKS_AT_ONCE }),
    (lists) => (lists.includes(null) ? null : new Map(asked.map(({ address }, i) => [address, lists[i]!]))),
  )

/** The first slots of a range that have a block. */
const listSlots = Effect.fnUntraced(function* (client: RpcClient, from: number, to: number) {
  const lists: Array<ReadonlyArray<number>> = []
  for (let next = from; next <= to && lists.length < MAX_LISTS;) {
    const { slots, end } = yield* untilReached(getFirstSlots(client, next, to, to))
    lists.push(slots)
    next = end + 1
  }
  return lists.flat()
})

/**
 * Reads the first blocks of a range whose transactions list one of the addresses, with some headers between them.
 * Null if the addresses are too busy, or the range has no block.
 *
 * A node's index says nothing of the blocks that it lacks. So the node must list as many blocks as the heights of the
 * first and the last one call for.
 */
export const readBySignatures = Effect.fnUntraced(function* (
  client: RpcClient,
  { from, to, last }: Range,
  addresses: ReadonlyArray<SignatureQuery>,
  fetch: Fetch<Block>,
): Effect.fn.Return<{ readonly blocks: ReadonlyArray<Block | Header>; readonly listing?: Listing } | null, RpcFailure> {
  const end = yield* untilReached(
    headerUpTo(client, addresses.length === 0 ? to : Math.min(to, from + BATCH_SLOTS - 1)),
  )
  if (end.slot < from) return null
  if (addresses.length === 0) return { blocks: [end] }
  const listing = yield* listSignatures(client, addresses, from, end.slot)
  if (listing === null) return null
  const listed = [...listing.values()].flat().filter(({ slot, hasFailed }) => slot >= from && !hasFailed)
  const hits = [...new Set(listed.map(({ slot }) => slot))].toSorted((a, b) => a - b)
  const wanted = hits.length > BATCH_BLOCKS ? hits[BATCH_BLOCKS - 1]! : end.slot
  const slots = yield* listSlots(client, from, wanted)
  const lastSlot = slots.at(-1) ?? wanted
  const chosen = new Set(hits.filter((slot) => slot <= lastSlot))
  const incomplete = client.failure("missing", `the node does not list every block of the slots ${from} to ${lastSlot}`)
  if (![lastSlot, ...chosen].every((slot) => slots.includes(slot))) return yield* incomplete

  // The neighbours of a chosen block vouch for its hashes.
  const needed = slots.filter(
    (slot, i) => i === 0 || slot === lastSlot || slots.slice(i - 1, i + 2).some((near) => chosen.has(near)),
  )
  const read = (slot: number): Effect.Effect<Block | Header, RpcFailure> => {
    if (chosen.has(slot)) return fetch(client, slot)
    return slot === end.slot ? Effect.succeed(end) : getHeader(client, slot)
  }
  const blocks = yield* Effect.forEach(needed, (slot) => untilReached(read(slot)), { concurrency: BLOCKS_AT_ONCE })
  const first = blocks[0]!
  const final = blocks.at(-1)!
  if (first.parentSlot >= from) return yield* lacks(client, first)
  if (first.height === null || final.height !== first.height + slots.length - 1) return yield* incomplete
  for (const [i, block] of blocks.entries())
    yield* brokenLink(client, block, i === 0 ? last : anchorOf(blocks[i - 1]!)) ?? Effect.void
  return { blocks, listing }
})
