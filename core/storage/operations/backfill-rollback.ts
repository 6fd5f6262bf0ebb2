import { type Cursor, isAfter, minCursor, nextOf } from "../../model/cursor.ts"
import type { Queries } from "../queries.ts"
import { liveSinksOf } from "./recipients.ts"
import { type Backfill, readRereads, updateReread } from "./rereads.ts"

/** The sinks of a monitor's backfills that may get retractions from a rollback, but not what replaces those matches. */
function* leftBehind(job: Backfill, end: Cursor, from: Cursor, target: Cursor): Queries<ReadonlyArray<string>> {
  const live = yield* liveSinksOf(job.network, job.monitor)
  const readsAgain = job.state === "running" || (job.state === "done" && job.reason === null)
  const reached = readsAgain || job.next > nextOf(from) ? job.sinks : []
  const lacksBeforeStart = (sink: string) => isAfter(target, from) && !(readsAgain && job.sinks.includes(sink))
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
    const sinks = yield* leftBehind(job, job.to, from, target)
    const problem =
      `a rollback retracted the backfilled blocks from ${nextOf(from)} on, and their new matches may not reach ` +
      `${sinks.join(", ")}; once the network has caught up, backfill monitor "${job.monitor}" again from there`
    if (sinks.length > 0) warnings.push(problem)
    const problems = sinks.length === 0 ? job.findings.problems : [...new Set([problem, ...job.findings.problems])]
    const to = minCursor(job.to, target)
    const next = Math.min(job.next, Math.max(job.from, nextOf(from)))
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
