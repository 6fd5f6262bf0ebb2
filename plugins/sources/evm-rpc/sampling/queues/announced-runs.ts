/* Marks the proposals to a Safe that only run a call which was announced. */
import { Effect } from "effect"
import type { StateRoute } from "../../routing/state-route.ts"
import { contentOf } from "../../queues/entries.ts"
import { scheduledRuns } from "../../queues/judging/later-runs.ts"
import { type Entry, listCalls } from "../../queues/listing.ts"
import { askedToRun } from "../../queues/stages.ts"
import type { WaitingCall } from "../../queues/waiting-call.ts"
import { IN_PASSING, waitingIn, type WatchQueues } from "./watch-queues.ts"

/** A call that has its own alert. `pages` is null until it has been judged as a call that can page. */
interface Announced {
  readonly call: WaitingCall
  readonly pages: boolean | null
}

/**
 * Returns the entries of a queue whose calls still wait at this block. Its own listing may be some samples older than the
 * Safe's, and a payment that has run since would be judged as a second payment.
 */
const stillWaitingIn = Effect.fnUntraced(function* ({ chain, block, listingOf }: WatchQueues, route: StateRoute) {
  const listing = yield* listingOf(route)
  const waiting = waitingIn(listing)
  if (waiting.length === 0 || listing!.block.hash === block.hash) return waiting
  const { calls } = yield* listCalls(chain, route.watched.queue!, block, { ...listing!, searches: [] }, IN_PASSING)
  const ended = new Set(calls.flatMap((call) => (call.ended === null ? [] : [call.id])))
  return waiting.filter(({ call }) => !ended.has(call.id))
})

/** Returns the calls that wait in a queue of the watch, and those that a Safe's proposals are about to schedule there. */
const announcedIn = Effect.fnUntraced(function* (
  queues: WatchQueues,
  queue: string,
  proposals: ReadonlyArray<Announced>,
) {
  const { routes, block } = queues
  const route = routes.find(({ watched }) => watched.queue!.address === queue)
  if (route === undefined) return []
  const waiting = yield* stillWaitingIn(queues, route)
  const proposed = proposals.flatMap(({ call, pages }) =>
    (call.executor === queue ? [call] : scheduledRuns(call, block))
      .filter(({ executor }) => executor === queue)
      .map((scheduled): Announced => ({ call: scheduled, pages })),
  )
  // Compound's timelock runs a batch call by call. A part may do harm that the whole does not, so that must page already.
  const parts = waiting.flatMap(({ call, pages }) =>
    ((pages && call.calls) || []).map((part): Announced => ({ call: { ...call, calls: [part] }, pages })),
  )
  return [...waiting, ...proposed, ...parts].filter(({ call }) => call.ended === null && call.pages !== "never")
})

/** Returns the announcements of each call that a Safe's proposal runs. Null if it does anything that was not announced. */
const announcementsOf = (proposal: WaitingCall, byQueue: ReadonlyMap<string, ReadonlyArray<Announced>>) => {
  const run = askedToRun(proposal)
  if (run === null) return null
  // An AccessManager's operation belongs to its caller. Another one may need no delay for the same bytes.
  const isForSafe = ({ call }: Announced) => (call.details.caller ?? proposal.executor) === proposal.executor
  const byContent = Map.groupBy(byQueue.get(run.queue)!.filter(isForSafe), ({ call }) => contentOf(call))
  const matchesOf = (calls: WaitingCall["calls"]) => byContent.get(contentOf({ calls })) ?? []
  const whole = matchesOf(run.batches.flat())
  const each = run.batches.map(matchesOf)
  return whole.length > 0 ? [whole] : each.every(({ length }) => length > 0) ? each : null
}

/** Whether the announcements of a call page, or are only judged by this sample. Then the next sample decides. */
const mayPage = (matches: ReadonlyArray<Announced>): boolean =>
  matches.some(({ pages }) => pages) || matches.every(({ pages }) => pages === null)

const canBeMarked = ({ pages, inTimelock }: WaitingCall) => pages === "if_harmful" && inTimelock === undefined

/**
 * Marks the proposals that only run announced calls. If one of those calls pages, the proposal warns, so that it opens no
 * second incident. It also warns when somebody else has run the calls, and left it behind. Otherwise its own verdict
 * counts, because calls that are harmless apart can do harm together.
 */
export const withRunsMarked = Effect.fnUntraced(function* (
  queues: WatchQueues,
  calls: ReadonlyArray<WaitingCall>,
  earlier: ReadonlyArray<Entry>,
) {
  const marked = new Set(earlier.flatMap(({ call }) => (call.details.runs_announced === true ? [call.id] : [])))
  const paging = new Map(earlier.map(({ call, pages }) => [call.id, call.pages === "never" ? null : pages]))
  const others = calls.map((call): Announced => ({ call, pages: paging.get(call.id) ?? null }))
  const byQueue = new Map<string, ReadonlyArray<Announced>>()
  for (const queue of new Set(calls.filter(canBeMarked).flatMap((call) => askedToRun(call)?.queue ?? [])))
    byQueue.set(queue, yield* announcedIn(queues, queue, others))
  return calls.map((call): WaitingCall => {
    if (!canBeMarked(call)) return call
    const announcements = announcementsOf(call, byQueue)
    if (announcements === null && !marked.has(call.id)) return call
    const pages = announcements === null || announcements.some(mayPage) ? "never" : call.pages
    return { ...call, pages, details: { ...call.details, runs_announced: true } }
  })
})
