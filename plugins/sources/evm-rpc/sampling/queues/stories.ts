/*
 * Keeps one story for calls that pass through several queues of a watch. A governor's proposal and a Safe's both go on
 * to wait in a timelock. Their story stays with the proposal, and the timelock's monitor keeps silent about them.
 *
 * The timelock's monitor still judges them, and asks again at each sample whether the proposal's monitor tells them. So it
 * takes over if that monitor goes, or does not page for a call that should.
 */
import { Effect } from "effect"
import type { StateRoute } from "../../routing/state-route.ts"
import { contentOf } from "../../queues/entries.ts"
import { type Entry, listCalls, type Listing } from "../../queues/listing.ts"
import { linkToOperations, refreshOperations, isTimelock, scheduledIn } from "../../queues/stages.ts"
import type { QueueRequest, WaitingCall } from "../../queues/waiting-call.ts"
import { withRunsMarked } from "./announced-runs.ts"
import { IN_PASSING, waitingIn, type WatchQueues } from "./watch-queues.ts"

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
  return { ...listed, calls: yield* withRunsMarked(queues, calls, waitingIn(last)) }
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
