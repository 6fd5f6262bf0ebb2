/* Marks the proposals to a Safe that only run a call which was announced. */
import { Effect } from "effect"
import { contentOf } from "../../waiting/entries.ts"
import type { Entry } from "../../waiting/listing.ts"
import { askedToRun, scheduledIn } from "../../waiting/stages.ts"
import type { WaitingCall } from "../../waiting/waiting-call.ts"
import { waitingIn, type WatchQueues } from "./watch-queues.ts"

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
export const withRunsMarked = (
  queues: WatchQueues,
  calls: ReadonlyArray<WaitingCall>,
  earlier: ReadonlyArray<Entry>,
) => {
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
