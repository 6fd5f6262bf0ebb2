import { Effect } from "effect"
import type { RpcClient, RpcFailure } from "../../shared/json-rpc/index.ts"
import { type Block, type Header, readCount, readList, readObject, readSignature } from "./block.ts"
import { brokenLink, type Fetch, FINALIZED, getHeader, getSlots, headerUpTo, lacks, untilReached } from "./rpc.ts"
import { anchorOf, BATCH_BLOCKS, BLOCKS_AT_ONCE, type Range } from "./whole-blocks.ts"

/** The most slots of one batch. */
const BATCH_SLOTS = 50_000
/** Enough for one poll of a quiet address. */
const SHORT_PAGE = 20
const PAGE = 1000
const MAX_PAGES = 10

const getPage = (client: RpcClient, address: string, options: object) =>
  client.getWith({ method: "getSignaturesForAddress", params: [address, { ...FINALIZED, ...options }] }, (answer) =>
    readList(answer, "the list of signatures").map((item) => {
      const { signature, slot, err } = readObject(item, "an entry of the signatures")
      return { signature: readSignature(signature), slot: readCount(slot, "a slot"), hasFailed: err != null }
    }),
  )

/** The slots of a range in which a successful transaction lists an address. Null if the pages do not reach its start. */
const slotsListing = Effect.fnUntraced(function* (client: RpcClient, address: string, from: number, to: number) {
  const slots = new Set<number>()
  let before: string | undefined
  let wasFull = false
  for (let pages = 0; pages <= MAX_PAGES; pages++) {
    const limit = pages === 0 ? SHORT_PAGE : PAGE
    const page = yield* untilReached(getPage(client, address, { minContextSlot: to, limit, before }))
    // A node also answers so if it does not know `before`.
    if (page.length === 0) return wasFull ? null : [...slots]
    for (const { slot, hasFailed } of page) if (slot >= from && slot <= to && !hasFailed) slots.add(slot)
    wasFull = page.length >= limit
    // A long page that is not full may have met a provider's own limit.
    if (page.at(-1)!.slot < from || page.length < SHORT_PAGE) return [...slots]
    if (pages > 0) before = page.at(-1)!.signature
  }
  return null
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
  addresses: ReadonlyArray<string>,
  fetch: Fetch<Block>,
): Effect.fn.Return<ReadonlyArray<Block | Header> | null, RpcFailure> {
  const end = yield* untilReached(
    headerUpTo(client, addresses.length === 0 ? to : Math.min(to, from + BATCH_SLOTS - 1)),
  )
  if (end.slot < from) return null
  if (addresses.length === 0) return [end]
  const listing = yield* Effect.forEach(addresses, (address) => slotsListing(client, address, from, end.slot), {
    concurrency: BLOCKS_AT_ONCE,
  })
  if (listing.includes(null)) return null
  const hits = [...new Set(listing.flatMap((slots) => slots!))].toSorted((a, b) => a - b)
  const chosen = new Set(hits.slice(0, BATCH_BLOCKS))
  const lastSlot = hits.length > BATCH_BLOCKS ? hits[BATCH_BLOCKS - 1]! : end.slot
  const slots = yield* untilReached(getSlots(client, from, lastSlot, lastSlot))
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
  const [first, final] = [blocks[0]!, blocks.at(-1)!]
  if (first.parentSlot >= from) return yield* lacks(client, first)
  if (first.height === null || final.height !== first.height + slots.length - 1) return yield* incomplete
  for (const [i, block] of blocks.entries())
    yield* brokenLink(client, block, i === 0 ? last : anchorOf(blocks[i - 1]!)) ?? Effect.void
  return blocks
})
