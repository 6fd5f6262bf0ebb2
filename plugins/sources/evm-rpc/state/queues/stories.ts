/*
 * Keeps one story for calls that pass through several queues of a watch. A governor's proposal and a Safe's both go on
 * to wait in a timelock. Their story stays with the proposal, and the timelock's monitor keeps silent about them.
 *
 * The timelock's monitor still judges them, and asks again at each sample whether the proposal's monitor tells them. So it
 * takes over if that monitor goes, or does not page for a call that should.
 */
import { Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import { contentOf } from "../../waiting/entries.ts"
import { type Entry, listCalls, type Listing } from "../../waiting/listing.ts"
import { askedToRun, linkToOperations, refreshOperations, isTimelock, scheduledIn } from "../../waiting/stages.ts"
import type { QueueBlock, QueueRequest, WaitingCall } from "../../waiting/waiting-call.ts"

/** What the monitors of one watch's queues know at a block. */
export interface WatchQueues {
  readonly chain: Chain
  readonly block: QueueBlock
  /** The monitors of the watch's queues. There are none for a monitor outside a watch. */
  readonly routes: ReadonlyArray<StateRoute>
  /** Finds a monitor's newest listing up to the block. */
  readonly listingOf: (route: StateRoute) => Effect.Effect<Listing | null>
}

/** The options for listing the queue of another monitor, which asks no service and reports nothing. */
const IN_PASSING = { isLive: false, warn: () => Effect.void }

const waitingIn = (listing: Listing | null): ReadonlyArray<Entry> =>
  listing?.entries?.filter(({ call }) => call.ended === null) ?? []

/**
 * Whether a Safe's proposal does nothing but run calls that have their own alert. Those wait in a queue of the watch, or
 * another proposal of the Safe is about to schedule them.
 */
const runsOnlyAnnounced = Effect.fnUntraced(function* (
  { routes, listingOf }: WatchQueues,
  proposal: WaitingCall,
  others: ReadonlyArray<WaitingCall>,
) {
  const run = askedToRun(proposal)
  const route = routes.find(({ watched }) => watched.queue!.address === run?.queue)
  if (run === null || route === undefined) return false
  const waiting = waitingIn(yield* listingOf(route))
  const proposed = others.map((call) =>
    call.executor === run.queue ? call : { ...call, calls: scheduledIn(call, run.queue) },
  )
  const canPage = [...waiting.map(({ call }) => call), ...proposed].filter(
    ({ ended, pages }) => ended === null && pages !== "never",
  )
  const whole = new Set(canPage.map(contentOf))
  // Compound's timelock runs a batch call by call. A part may do harm that the whole does not, so that must page already.
  const parts = new Set(
    waiting.flatMap(({ call, pages }) => ((pages && call.calls) || []).map((part) => contentOf({ calls: [part] }))),
  )
  const isAnnounced = (calls: WaitingCall["calls"]) =>
    whole.has(contentOf({ calls })) || parts.has(contentOf({ calls }))
  return isAnnounced(run.batches.flat()) || run.batches.every(isAnnounced)
})

/**
 * Lets the proposals that only run an announced call warn, so that they open no second incident. That stays so when
 * somebody else has run the call, and left the proposal behind.
 */
const withRunsMarked = (queues: WatchQueues, calls: ReadonlyArray<WaitingCall>, earlier: ReadonlyArray<Entry>) => {
  const marked = new Set(earlier.flatMap(({ call }) => (call.details["runs_announced"] === true ? [call.id] : [])))
  return Effect.forEach(
    calls,
    Effect.fnUntraced(function* (call): Effect.fn.Return<WaitingCall> {
      const isRun =
        call.pages === "if_harmful" &&
        call.inTimelock === undefined &&
        (marked.has(call.id) || (yield* runsOnlyAnnounced(queues, call, calls)))
      return isRun ? { ...call, pages: "never", details: { ...call.details, runs_announced: true } } : call
    }),
  )
}

/** Lists what waits in a queue. A Safe's proposal that has scheduled calls in a timelock of the watch waits as long as they do. */
export const listStories = Effect.fnUntraced(function* (
  queues: WatchQueues,
  route: StateRoute,
  last: Listing | null,
  options: Pick<QueueRequest, "isLive" | "warn">,
) {
  const { chain, block, routes } = queues
  const queue = route.watched.queue!
  if (queue.name !== "safe") return yield* listCalls(chain, queue, block, last, options)
  const { scheduled = [], proposed = [] } = Object.groupBy(waitingIn(last), ({ call }) =>
    call.inTimelock === undefined ? "proposed" : "scheduled",
  )
  const inSafe = last?.entries == null ? last : { ...last, entries: proposed }
  const listed = yield* listCalls(chain, queue, block, inSafe, options)
  const timelocks = routes.map(({ watched }) => watched.queue!).filter(isTimelock)
  const step = { chain, since: last?.block ?? block, block }
  const calls = [
    ...(yield* Effect.forEach(scheduled, ({ call }) => refreshOperations(step, call))),
    ...(yield* Effect.forEach(listed.calls, (call) => linkToOperations(step, call, timelocks))),
  ]
  return { ...listed, calls: yield* withRunsMarked(queues, calls, proposed) }
})

/** Whether a proposal has put a call into its timelock. The same calls from another transaction, or for another time, are somebody else's. */
const hasQueued = (proposal: WaitingCall, call: WaitingCall): boolean => {
  if (proposal.executor !== call.executor) return false
  if (proposal.inTimelock !== undefined)
    return proposal.inTimelock.operations.some(
      ({ id, transaction, ended }) => id === call.id && transaction === call.transaction && ended === call.ended,
    )
  return (
    contentOf(proposal) === contentOf(call) &&
    (call.ended === null
      ? proposal.ended === null && proposal.runsFrom === call.runsFrom
      : proposal.ended === call.ended)
  )
}

/** Returns the ids of a timelock's calls that the monitor of a governor or a Safe in the same watch tells. */
export const toldAsProposals = Effect.fnUntraced(function* (
  queues: WatchQueues,
  route: StateRoute,
  calls: ReadonlyArray<WaitingCall>,
  last: Listing | null,
) {
  const timelock = route.watched.queue!
  if (!isTimelock(timelock)) return new Set<string>()
  const before = new Map(waitingIn(last).map((entry) => [entry.call.id, entry]))
  const { ended = [], untold = [] } = Object.groupBy(calls, ({ id, ended, transaction }) => {
    const entry = before.get(id)
    if (entry?.isSilent === false) return "told"
    return entry?.call.transaction === transaction && ended !== null ? "ended" : "untold"
  })
  const found = new Set(ended.map(({ id }) => id))
  for (const other of untold.length === 0 ? [] : queues.routes) {
    const { name } = other.watched.queue!
    if (name !== "governor" && name !== "safe") continue
    const listing = yield* queues.listingOf(other)
    const entries = listing?.entries ?? []
    const mayHaveQueued = ({ call }: Entry) =>
      call.executor === timelock.address || scheduledIn(call, timelock.address).length > 0
    if (name === "safe" && !entries.some(mayHaveQueued)) continue
    // That monitor's own sample of this block may come later.
    const proposals =
      listing?.entries != null && listing.block.hash === queues.block.hash
        ? entries.map(({ call }) => call)
        : (yield* listStories(queues, other, listing, IN_PASSING)).calls
    for (const proposal of proposals) {
      const pages = entries.some((entry) => entry.call.id === proposal.id && entry.pages)
      const queued = untold.filter((call) => !found.has(call.id) && hasQueued(proposal, call))
      for (const { id } of queued.slice(0, proposal.inTimelock?.operations.length ?? 1))
        // The timelock takes over a call that pages for it, but not for the proposal.
        if (pages || before.get(id)?.pages !== true) found.add(id)
    }
  }
  return found
})
