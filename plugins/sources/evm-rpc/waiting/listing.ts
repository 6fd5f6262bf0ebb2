/* What a monitor knows of its queue at one block, as it is stored with its sample. */
import { Effect } from "effect"
import type { Chain } from "../reading/chain.ts"
import type { WatchedQueue } from "../selectors/queue.ts"
import type { Verdict } from "../selectors/verdict.ts"
import { hashOfText } from "../wire/calls/arguments.ts"
import type { MadeCall } from "../wording/event.ts"
import { logsBetween, type Search, searchPast, searchUpTo } from "./logs.ts"
import { QUEUES } from "./queues.ts"
import type { QueueBlock, QueueRequest, WaitingCall } from "./waiting-call.ts"

/** A verdict, and what it was based on. */
export interface Judgement {
  readonly verdict: Verdict
  /** The time of the block at which the call was judged, in seconds since 1970. */
  readonly time: number | null
  /** The checksum of what the watch guarded then. */
  readonly guarded: string
}

/** One call of a listing. */
export interface Entry {
  readonly call: WaitingCall
  /** Its calls as a message shows them: unpacked, and with their tokens. */
  readonly shown: ReadonlyArray<MadeCall> | null
  /** Null if it was not judged, as when it had ended before it was seen. */
  readonly judgement: Judgement | null
  /** Once a call pages, it does so until it ends. */
  readonly pages: boolean
  /** Whether this is its first event. */
  readonly isNew: boolean
  /** Whether something about it is worth telling again. */
  readonly isChanged: boolean
  /** Whether it has no events, because the monitor of a governor tells it as a proposal. */
  readonly isToldElsewhere: boolean
}

export interface Listing {
  readonly block: QueueBlock
  /** The hash of the block whose listing this one continues; null for the first. */
  readonly after: string | null
  /** Null if the first sample could not be read. The listing then only marks where the monitor began. */
  readonly entries: ReadonlyArray<Entry> | null
  /** Null once the past has been searched. */
  readonly search: Search | null
}

/** The key under which a sample stores a listing. After an edit of `each`, the old listings are not those of the monitor. */
const keyOf = ({ name, address }: WatchedQueue): string => `queue ${name} ${address}`

type Stored = readonly [key: string, value: string | null]

export const encodeListing = (queue: WatchedQueue, listing: Listing): Stored => [
  keyOf(queue),
  JSON.stringify(listing, (_, value: unknown) => (typeof value === "bigint" ? `${value}` : value)),
]

const withAmounts = (call: WaitingCall): WaitingCall => ({
  ...call,
  calls: call.calls && call.calls.map((one) => ({ ...one, value: BigInt(one.value) })),
})

export const decodeListing = (queue: WatchedQueue, stored: Stored | undefined): Listing | null => {
  if (stored?.[0] !== keyOf(queue)) return null
  const listing: Listing = JSON.parse(stored[1]!)
  return {
    ...listing,
    entries: listing.entries && listing.entries.map((one) => ({ ...one, call: withAmounts(one.call) })),
  }
}

/** Each sample reads this many blocks again, because a node may have omitted a log of a block that it had just got. */
const OVERLAP_BLOCKS = 256

/** Asks a queue what waits at a block. Returns its calls, and where the search of its past stands. */
export const listCalls = Effect.fnUntraced(function* (
  chain: Chain,
  { name, address, trusted }: WatchedQueue,
  block: QueueBlock,
  last: Listing | null,
  { isLive, warn }: Pick<QueueRequest, "isLive" | "warn">,
) {
  const queue = QUEUES[name]
  const open = last?.entries?.map(({ call }) => call).filter(({ ended }) => ended === null)
  const previous = open === undefined ? null : { block: last!.block, calls: open }
  const request: QueueRequest = { chain, address, block, previous, isLive, trusted, warn }
  if (!("events" in queue)) return { calls: yield* queue.list(request), search: null }

  const filter = { address: [address], topics: [queue.events.map(hashOfText)] }
  const since = last?.block.number ?? block.number
  // The block of the first sample is searched like the past, but needs the proof of its fork.
  const from = previous === null ? since : since + 1
  const recent = yield* logsBetween(chain, filter, from, block, OVERLAP_BLOCKS)
  const begun = previous === null ? searchUpTo(from - 1, block) : last!.search
  const { logs: past, search } =
    begun === null ? { logs: [], search: null } : yield* searchPast(chain, filter, block, begun)
  return { calls: yield* queue.list({ ...request, logs: [...past, ...recent], since }), search }
})
