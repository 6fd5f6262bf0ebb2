/* Marks the proposals to a Safe that only run a call which was announced. */
import { Effect } from "effect"
import { contentOf } from "../../waiting/entries.ts"
import { scheduledRuns } from "../../waiting/judging/later-runs.ts"
import type { Entry } from "../../waiting/listing.ts"
import { askedToRun } from "../../waiting/stages.ts"
import type { WaitingCall } from "../../waiting/waiting-call.ts"
import { waitingIn, type WatchQueues } from "./watch-queues.ts"

/** A call that has its own alert. `pages` is null until it has been judged as a call that can page. */
interface Announced {
  readonly call: WaitingCall
  readonly pages: boolean | null
}

/** Returns the calls that wait in a queue of the watch, and those that a Safe's proposals are about to schedule there. */
const announcedIn = Effect.fnUntraced(function* (
  { routes, block, listingOf }: WatchQueues,
  queue: string,
  proposals: ReadonlyArray<Announced>,
) {
  const route = routes.find(({ watched }) => watched.queue!.address === queue)
  if (route === undefined) return []
  // The queue's own listing may be a sample older than the Safe's.
  const operations = proposals.flatMap(({ call }) => call.inTimelock?.operations ?? [])
  const hasEnded = ({ call }: Entry) =>
    operations.some(
      ({ id, transaction, ended }) => id === call.id && transaction === call.transaction && ended !== null,
    )
  const waiting = waitingIn(yield* listingOf(route)).filter((entry) => !hasEnded(entry))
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
const announcementsOf = Effect.fnUntraced(function* (
  queues: WatchQueues,
  proposal: WaitingCall,
  others: ReadonlyArray<Announced>,
) {
  const run = askedToRun(proposal)
  if (run === null) return null
  // An AccessManager's operation belongs to its caller. Another one may need no delay for the same bytes.
  const isForSafe = ({ call }: Announced) => (call.details["caller"] ?? proposal.executor) === proposal.executor
  const announced: ReadonlyArray<Announced> = yield* announcedIn(queues, run.queue, others)
  const byContent = Map.groupBy(announced.filter(isForSafe), ({ call }) => contentOf(call))
  const matchesOf = (calls: WaitingCall["calls"]) => byContent.get(contentOf({ calls })) ?? []
  const [whole, each] = [matchesOf(run.batches.flat()), run.batches.map(matchesOf)]
  return whole.length > 0 ? [whole] : each.every(({ length }) => length > 0) ? each : null
})

/** Whether the announcements of a call page, or are only judged by this sample. Then the next sample decides. */
const mayPage = (matches: ReadonlyArray<Announced>): boolean =>
  matches.some(({ pages }) => pages) || matches.every(({ pages }) => pages === null)

/**
 * Marks the proposals that only run announced calls. If one of those calls pages, the proposal warns, so that it opens no
 * second incident. It also warns when somebody else has run the calls, and left it behind. Otherwise its own verdict
 * counts, because calls that are harmless apart can do harm together.
 */
export const withRunsMarked = (
  queues: WatchQueues,
  calls: ReadonlyArray<WaitingCall>,
  earlier: ReadonlyArray<Entry>,
) => {
  const marked = new Set(earlier.flatMap(({ call }) => (call.details["runs_announced"] === true ? [call.id] : [])))
  const paging = new Map(earlier.map(({ call, pages }) => [call.id, call.pages === "never" ? null : pages]))
  const others = calls.map((call): Announced => ({ call, pages: paging.get(call.id) ?? null }))
  return Effect.forEach(
    calls,
    Effect.fnUntraced(function* (call): Effect.fn.Return<WaitingCall> {
      if (call.pages !== "if_harmful" || call.inTimelock !== undefined) return call
      const announcements = yield* announcementsOf(queues, call, others)
      if (announcements === null && !marked.has(call.id)) return call
      const pages = announcements === null || announcements.some(mayPage) ? "never" : call.pages
      return { ...call, pages, details: { ...call.details, runs_announced: true } }
    }),
  )
}
