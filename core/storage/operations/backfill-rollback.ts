import { backfillRemedy } from "../../model/causes.ts"
import { type Cursor, isAfter, minCursor, nextOf } from "../../model/cursor.ts"
import type { Queries } from "../queries.ts"
import { liveSinksOf } from "./recipients.ts"
import { type Backfill, readRereads, updateReread } from "./rereads.ts"

/** The sinks of a monitor's backfills that may get retractions from a rollback, but not what replaces those matches. */
function* sinksLeftWithoutMatches(
  job: Backfill,
  end: Cursor,
  from: Cursor,
  target: Cursor,
): Queries<ReadonlyArray<string>> {
  const live = yield* liveSinksOf(job.network, job.monitor)
  const readsAgain = job.state === "running" || (job.state === "done" && job.reason === null)
  const reached = readsAgain || job.next > nextOf(from) ? job.sinks : []
  const lacksBeforeStart = (sink: string) =>
    isAfter(target, from) &&
    (job.request?.onlyRepeatsBeforeStart ? job.earlierSinks.includes(sink) : !(readsAgain && job.sinks.includes(sink)))
  const lacksAfterStart = (sink: string) => isAfter(end, target) && !live.includes(sink)
  return [...new Set([...reached, ...job.earlierSinks])].filter(
    (sink) => lacksBeforeStart(sink) || lacksAfterStart(sink),
  )
}

/**
 * Moves the backfills back whose range a rollback reaches. The network reads what is after `target` itself, for the
 * monitor's own sinks: those blocks may hold new events. What is between `from` and `target` is before its start, so even a
 * backfill that was done reads that again. Returns a warning for each backfill with sinks that neither serves.
 */
export function* rollBackBackfills(network: string, from: Cursor, target: Cursor): Queries<ReadonlyArray<string>> {
  const warnings: Array<string> = []
  for (const job of yield* readRereads(network)) {
    if (job.recheck !== null || job.to === null || !isAfter(job.to, from)) continue
    const sinks = yield* sinksLeftWithoutMatches(job, job.to, from, target)
    const first = nextOf(from)
    const shortened = isAfter(job.to, target) ? ", which shortened this backfill's range" : ""
    // The sinks of earlier backfills may have had blocks before this one's.
    const again = sinks.some((sink) => job.earlierSinks.includes(sink)) ? first : Math.max(job.from, first)
    const command = backfillRemedy({ resource: job.monitor, blocks: { from: again }, sinks })
    const problem =
      `a reorg or rewind retracted the blocks from ${first} on${shortened}. Their new matches may not reach ` +
      `${sinks.join(", ")}, so once the network has caught up, run ${command}`
    if (sinks.length > 0) warnings.push(problem)
    const problems = sinks.length === 0 ? job.findings.problems : [...new Set([problem, ...job.findings.problems])]
    const to = minCursor(job.to, target)
    const next = Math.min(job.next, Math.max(job.from, first))
    const moved = { ...job, run: job.run + 1, next, to, findings: { ...job.findings, problems } }
    if (job.state !== "done" || next > to.primary) yield* updateReread(moved)
    else if (job.reason === null) yield* updateReread({ ...moved, state: "running" })
    else {
      const reason = `a rollback undid it from block ${next} on, after ${job.reason}; start another one there`
      yield* updateReread({ ...moved, state: "failed", reason })
    }
  }
  return warnings
}
