/* What a monitor knows of its queue at one block, as it is stored with its sample. */
import { Effect } from "effect"
import type { Chain } from "../reading/chain.ts"
import type { WatchedQueue } from "../selectors/queue.ts"
import type { CallVerdict } from "../selectors/verdict.ts"
import { hashOfText } from "../wire/calls/arguments.ts"
import type { MadeCall } from "../wording/event.ts"
import { recentLogs } from "./logs.ts"
import { QUEUES } from "./queues.ts"
import { addSearch, continueSearches, type Search } from "./search.ts"
import type { QueueBlock, QueueRequest, WaitingCall } from "./waiting-call.ts"

/** A verdict, and what it was based on. */
export interface Judgement {
  readonly verdict: CallVerdict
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
  /** The verdict on the call; null if it was not judged, as when it had ended before it was seen. */
  readonly judgement: Judgement | null
  /** Whether the call pages. Once it does, it does so until it ends. */
  readonly pages: boolean
  /** Whether this is its first event. */
  readonly isNew: boolean
  /** Whether something about it is worth telling again. */
  readonly isChanged: boolean
  /** Whether it has no events, because the monitor of a governor tells it as a proposal, or it is one proposal too many. */
  readonly isSilent: boolean
}

export interface Listing {
  readonly block: QueueBlock
  /** The hash of the block whose listing this one continues; null for the first. */
  readonly after: string | null
  /**
   * The calls that are listed; null if the first sample could not be read. The listing then only marks where the
   * monitor began.
   */
  readonly entries: ReadonlyArray<Entry> | null
  /** The searches of the blocks whose logs have not been read. */
  readonly searches: ReadonlyArray<Search>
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

/** A call that has been ready for this long when it is first seen is taken to be abandoned. */
const ABANDONED_SECONDS = 30 * 86_400

/**
 * Lets abandoned calls only warn. Many queues keep a call for ever, so a new monitor would page for the plans of past years.
 * A call that is scheduled again has a new time, and can page again.
 */
const spareAbandoned = (calls: ReadonlyArray<WaitingCall>, { block, previous }: QueueRequest) => {
  const followed = new Set(previous?.calls.flatMap(({ id, pages }) => (pages === "never" ? [] : [id])))
  return calls.map((call): WaitingCall => {
    const isOld = call.runsFrom !== null && (block.timestamp ?? 0) - call.runsFrom > ABANDONED_SECONDS
    return isOld && !followed.has(call.id) ? { ...call, pages: "never" } : call
  })
}

/** Asks a queue what waits at a block. Returns its calls, and where the searches of its unread blocks stand. */
export const listCalls = Effect.fnUntraced(function* (
  chain: Chain,
  { name, address, trusted }: WatchedQueue,
  block: QueueBlock,
  last: Listing | null,
  { isLive, warn }: Pick<QueueRequest, "isLive" | "warn">,
) {
  const queue = QUEUES[name]
  const open = last?.entries?.filter(({ call }) => call.ended === null)
  const paging = new Set(open?.flatMap(({ call, pages }) => (pages ? [call.id] : [])))
  const previous = open === undefined ? null : { block: last!.block, calls: open.map(({ call }) => call), paging }
  const request: QueueRequest = { chain, address, block, previous, isLive, trusted, warn }
  if (!("events" in queue)) return { calls: yield* queue.list(request), searches: [] }

  const filter = { address: [address], topics: [queue.events.map(hashOfText)] }
  const since = last?.block.number ?? block.number
  // The block of the first sample is searched like the past, but needs the proof of its fork.
  const from = previous === null ? since : since + 1
  const recent = yield* recentLogs(chain, filter, from, block)
  const earlier = previous === null ? addSearch([], { of: "past", from: 0, to: from - 1 }, block) : last!.searches
  const begun = addSearch(earlier, { of: "missed", from, to: recent.first - 1 }, block)
  const { logs: found, searches } = yield* continueSearches(chain, filter, block, begun, (secondsPerBlock) =>
    queue.usualWait(request, secondsPerBlock),
  )
  const logs = [...found, ...recent.logs].toSorted((a, b) => a.block - b.block)
  const hasAllLogs = searches.every(({ to }) => to <= since)
  const wasMissed = (number: number) =>
    earlier.some((one) => one.of === "missed" && one.from <= number && number <= one.to)
  const calls = yield* queue.list({ ...request, logs, since, wasMissed, hasAllLogs })
  return { calls: spareAbandoned(calls, request), searches }
})
