import { Clock, Effect } from "effect"
import type { Answers, SourceError } from "../../../core/plugin/index.ts"
import { failureOf } from "../../shared/blocks/chain.ts"
import { isTransient } from "../../shared/json-rpc/index.ts"
import { type BlindSpot, unlisted, unsearched } from "./blind-spots.ts"
import type { Block, Header } from "./block.ts"
import { ownedIn, type Wallets } from "./owned-accounts.ts"
import type { SignatureQuery, Listing } from "./signatures.ts"
import { ANSWERS } from "./stored.ts"
import { advance, gapsIn, GRACE_SLOTS, keptAnswer, missedIn, newTrail, STORED_EVERY, unreadOf } from "./trail.ts"
import type { ListedBalance, Trail, WatchedAddress } from "./trail.ts"
import { BLOCKS_AT_ONCE, type Range } from "./whole-blocks.ts"

/*
 * Finds the blocks that an index of signatures left out when their slots were passed. Either it names them later, or a
 * balance jumps without a transaction. Rewards also make a balance jump, so that search is bounded.
 */

/** How many slots before a jump are read. */
const SEARCHED_SLOTS = 512
/** How often an index is asked that does not choose the blocks, or while the head stands still. */
const ASKED_EVERY_MS = 2000

const KEY = ANSWERS.trails.key()

/** Trails as a text that tells whether they have changed. It leaves out `trusted`, which changes with every poll. */
const stateOf = (trails: ReadonlyArray<Trail>) =>
  ANSWERS.trails.encode(trails.map((trail) => ({ ...trail, trusted: 0 })))

export type Blocks = ReadonlyArray<Block | Header>

/** How the chain is read for the current interests. */
export interface Reader {
  readonly wallets: Wallets
  /** The addresses whose signatures may choose the blocks of a range; null if none may. */
  readonly watched: (
    range: Range,
    earlier: ReadonlyArray<WatchedAddress>,
  ) => Effect.Effect<ReadonlyArray<WatchedAddress> | null, SourceError>
  /** Reads the first blocks of a range. `listing` is set if signatures chose them. */
  readonly read: (
    range: Range,
    asked: ReadonlyArray<SignatureQuery> | null,
  ) => Effect.Effect<{ readonly blocks: Blocks; readonly listing?: Listing }, SourceError>
  readonly wholeBlocks: (range: Range) => Effect.Effect<Blocks, SourceError>
  /** What the index names before a slot; null if it fails. */
  readonly list: (asked: ReadonlyArray<SignatureQuery>, next: number) => Effect.Effect<Listing | null, SourceError>
}

/** The step that completes a read with the blocks that were found. If it fails, the blocks do not count as found. */
type Finish<A> = (blocks: Blocks, spots: ReadonlyArray<BlindSpot>) => Effect.Effect<A, SourceError>

const isWhole = (block: Block | Header): block is Block => "changes" in block

/** Adds the missed blocks to `found`, with only the transactions that list one of the addresses. Returns what is left. */
const findMissed = Effect.fnUntraced(function* (
  reader: Reader,
  trails: ReadonlyArray<Trail>,
  named: ReadonlySet<number>,
  found: Map<number, Block>,
  seenOf: (trail: Trail) => ReadonlyArray<ListedBalance>,
) {
  const spots: Array<BlindSpot> = []
  const addresses = new Set<unknown>(trails.map(({ address }) => address))
  const read = Effect.fnUntraced(function* (slot: number) {
    if (found.has(slot)) return
    const block = (yield* reader.wholeBlocks({ from: slot, to: slot, last: undefined })).find(isWhole)
    if (block === undefined) return
    const changes = block.changes.filter(({ transaction }) => transaction.keys.some((key) => addresses.has(key)))
    found.set(slot, { ...block, changes })
  })
  yield* Effect.forEach(named, read, { concurrency: BLOCKS_AT_ONCE })

  /**
   * Reads a slot in search of a missed block. False if no node has the block: it may hold nothing, so the network does
   * not wait for it.
   */
  const search = (slot: number) =>
    read(slot).pipe(
      Effect.as(true),
      Effect.catch((error) => {
        const failure = failureOf(error)
        return failure._tag === "RpcFailure" && isTransient(failure) ? Effect.fail(error) : Effect.succeed(false)
      }),
    )
  for (const trail of trails) {
    const gaps = () => gapsIn(trail, found.values(), seenOf(trail))
    for (const { from, to } of gaps()) {
      const isOpen = () => gaps().some((gap) => gap.from === from)
      let next = to
      let isServed = true
      while (next >= from && to - next < SEARCHED_SLOTS && isServed && isOpen()) {
        const slots = Array.from({ length: Math.min(BLOCKS_AT_ONCE, next - from + 1) }, (_, i) => next - i)
        isServed = (yield* Effect.forEach(slots, search, { concurrency: BLOCKS_AT_ONCE })).every(Boolean)
        if (isServed) next -= slots.length
      }
      if (next >= from && isOpen()) spots.push(unsearched(trail, { from, to: next }))
    }
  }
  return spots
})

/**
 * Makes the reads of one run, whose blocks begin with the missed ones before the range. The range may be empty. What was
 * found is stored with a later slot, so a run that resumes before that slot finds it again.
 */
export const makeReadWithMissed = (answers: Answers) => {
  let known: ReadonlyArray<Trail> | undefined
  /** The trails after the last read. They become `known` only if the next read begins at `next`. */
  let ahead = { next: -1, trails: known }
  let stored = { slot: -Infinity, state: "[]" }
  let askedAt = -Infinity

  const load = Effect.fnUntraced(function* (from: number) {
    const [last] = yield* answers.before(KEY, from)
    if (last === undefined) return []
    const trails = ANSWERS.trails.decode(last.value)
    stored = { slot: last.primary, state: stateOf(trails) }
    return trails.map((trail) => ({ ...trail, trusted: from - 1 }))
  })

  const store = Effect.fnUntraced(function* (slot: number, trails: ReadonlyArray<Trail>) {
    const state = stateOf(trails)
    const isFresh = slot >= stored.slot && (trails.length === 0 || slot < stored.slot + STORED_EVERY)
    if (state === stored.state && isFresh) return
    yield* answers.put([keptAnswer(KEY, slot, state)])
    stored = { slot, state }
  })

  return Effect.fnUntraced(function* <A>(
    range: Range,
    reader: Reader,
    finish: Finish<A>,
  ): Effect.fn.Return<A, SourceError> {
    const { from, to } = range
    if (ahead.next === from) known = ahead.trails
    const old = (known ??= yield* load(from))
    const watched = yield* reader.watched(range, old)
    const current = (watched ?? []).map(({ address, owner }): Trail => ({
      ...(old.find((trail) => trail.address === address) ?? newTrail(address, from)),
      ...(owner !== undefined && { owner }),
    }))
    // The addresses of monitors that have gone are dropped, unless whole blocks are read now.
    const before = current.length > 0 ? current : old.filter(({ trusted }) => from <= trusted + GRACE_SLOTS)
    const { blocks, listing: chosenBy } = from > to ? { blocks: [] } : yield* reader.read(range, watched && current)
    if (before.length === 0 && stored.state === "[]") return yield* finish(blocks, [])

    const now = yield* Clock.currentTimeMillis
    const isDue = (from > to || current.length === 0) && before.length > 0 && now >= askedAt + ASKED_EVERY_MS
    const listing = chosenBy ?? (isDue ? yield* reader.list(before, from) : null)
    if (isDue || chosenBy !== undefined) askedAt = now
    const end = blocks.findLast(({ slot }) => slot <= to)?.slot ?? from - 1
    const listedFor = ({ address }: Trail) => (listing?.get(address) ?? []).filter(({ slot }) => slot <= end)
    const trails = before.map((trail) => ({
      ...trail,
      trusted: chosenBy === undefined ? trail.trusted : end,
      failed: Math.max(trail.failed, listedFor(trail).find(({ hasFailed }) => hasFailed)?.slot ?? -1),
    }))
    const found = new Map(blocks.filter(isWhole).map((block) => [block.slot, block]))
    const named = new Set(trails.flatMap((trail) => missedIn(trail, listedFor(trail), from)))
    const seenOf = ({ address }: Trail) =>
      watched?.find((one) => one.address === address)?.seen?.filter(({ slot }) => slot <= end) ?? []
    const spots = yield* findMissed(reader, trails, named, found, seenOf)
    for (const block of watched === null ? [] : found.values())
      for (const { account, owner } of ownedIn(reader.wallets, block))
        if (!trails.some(({ address }) => address === account)) spots.push(unlisted(account, owner))

    const after = trails.map((trail) => advance(trail, listedFor(trail), found.values(), seenOf(trail).at(-1)))
    // The search for one address also meets blocks that were read for another.
    const unread = new Set(before.flatMap((trail) => unreadOf(trail, found.values())))
    const isNew = ({ slot }: Block) => named.has(slot) || unread.has(slot)
    const all = new Map([...blocks, ...found.values().filter(isNew)].map((block) => [block.slot, block]))
    const inOrder = [...all.values()].toSorted((a, b) => a.slot - b.slot)
    const result = yield* finish(inOrder, spots)
    ahead = { next: end + 1, trails: after }
    if (end >= from) yield* store(end, after)
    return result
  })
}
