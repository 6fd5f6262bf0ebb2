/* What a monitor knows of its queue at one block, as it is stored with its sample. */
import { Effect, Schema } from "effect"
import type { Chain } from "../reading/chain.ts"
import { ShownCall } from "../selectors/queue-details.ts"
import type { WatchedQueue } from "../selectors/queue.ts"
import { CallVerdict } from "../selectors/verdict.ts"
import { Digits, SampleBlock } from "../stored.ts"
import { hashOfText } from "../wire/calls/arguments.ts"
import { recentLogs } from "./logs.ts"
import { QUEUES } from "./queues.ts"
import { addSearch, continueSearches, Search } from "./search.ts"
import { type QueueBlock, type QueueRequest, WaitingCall } from "./waiting-call.ts"

/** A verdict, and what it was based on. */
export const Judgement = Schema.Struct({
  verdict: CallVerdict,
  /** The time of the block at which the call was judged, in seconds since 1970. */
  time: Schema.NullOr(Schema.Number),
  /** The checksum of what the watch guarded then. */
  guarded: Schema.String,
})
export type Judgement = typeof Judgement.Type

/** One call of a listing. */
export const Entry = Schema.Struct({
  call: WaitingCall,
  /** Its calls as a message shows them: unpacked, and with their tokens. */
  shown: Schema.NullOr(Schema.Array(Schema.Struct({ ...ShownCall.fields, value: Digits }))),
  /** The verdict on the call; null if it was not judged, as when it had ended before it was seen. */
  judgement: Schema.NullOr(Judgement),
  /** Whether the call pages. Once it does, it does so until it ends. */
  pages: Schema.Boolean,
  /** Whether this is its first event. */
  isNew: Schema.Boolean,
  /** Whether something about it is worth telling again. */
  isChanged: Schema.Boolean,
  /** Whether it has no events, because the monitor of a governor or a Safe tells it as a proposal, or it is one proposal too many. */
  isSilent: Schema.Boolean,
})
export type Entry = typeof Entry.Type

export const Listing = Schema.Struct({
  block: SampleBlock,
  /** The hash of the block whose listing this one continues; null for the first. */
  after: Schema.NullOr(Schema.String),
  /**
   * The calls that are listed; null if the first sample could not be read. The listing then only marks where the
   * monitor began.
   */
  entries: Schema.NullOr(Schema.Array(Entry)),
  /** The searches of the blocks whose logs have not been read. */
  searches: Schema.Array(Search),
})
export type Listing = typeof Listing.Type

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
