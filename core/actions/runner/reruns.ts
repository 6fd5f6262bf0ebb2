/* Runs a task until it has a result: again after a conflict, and after it has lost its database. */
import { Array as Arr, Clock, Effect, Exit, Random, Result } from "effect"
import { retryDelayMs } from "../../model/policy.ts"
import { areOutdated } from "../store/applied.ts"
import { isDuplicateKey } from "../store/failure.ts"
import { readRecords } from "../store/records.ts"
import type { Batch } from "./job.ts"
import type { Lease } from "./lease.ts"
import type { JobResult } from "./result.ts"
import { type Rerun, runOnce, type Task } from "./run-once.ts"
import type { InRunner, Running } from "./running.ts"

/**
 * The bounds of the pause before a rerun. It starts at the time that the failed commit took, and doubles with each
 * conflict.
 */
const RERUN_MS = { least: 5, most: 500 }

/**
 * How often a batch may lose its connection, although its database answers, before it is halved. One event can cause such an
 * error, as with a NUL in a text.
 */
const LOSSES = 3

/**
 * After how many conflicts a batch is halved. One may be chance. But a batch that takes longer than the pause between two
 * changes of a busy row conflicts every time, and only a smaller one gets through.
 */
const CONFLICTS = 2

/**
 * Runs a task once. A failure does not count if another process has meanwhile handled another match of the same payment,
 * because that explains a duplicate key in `apply`, or a missing row in `revert`.
 */
const runUnlessOvertaken = Effect.fnUntraced(function* (
  batch: Batch,
  task: Task,
  running: InRunner,
): Effect.fn.Return<JobResult | Rerun> {
  const result = yield* runOnce(batch, task, running)
  if (result.kind !== "rerun" && result.kind !== "retry") return result
  if (batch.every(({ payment }) => payment === undefined)) return result
  const isOutdated = running.written.read("read a payment", (session) => areOutdated(session, task.changes))
  return (yield* Effect.orElseSucceed(isOutdated, () => false)) ? { kind: "overtaken" } : result
})

/** Extends the lease and reloads the records of deliveries. The result is null if one of them is no longer held. */
const refreshed = Effect.fnUntraced(function* (batch: Batch, lease: Lease, { written }: Running) {
  if (!(yield* lease.extendFor(batch))) return null
  const keys = batch.map(({ run }) => run.key)
  const { handled, calls } = yield* written.read("read delivery records", (session) => readRecords(session, keys))
  return Arr.map(batch, (job) => ({ ...job, handled: handled.has(job.run.key), calls: calls.get(job.run.key) ?? [] }))
})

const conflictReason = ({ error, advice }: Rerun, times: number): string => {
  const reason = `it conflicted with other changes ${times} times: ${error.reason}`
  return advice === undefined ? reason : `${reason}; ${advice}`
}

/** The result of a task that gets no further rerun, or undefined if it gets one. */
const lastResult = (batch: Batch, rerun: Rerun, reruns: number): JobResult | undefined => {
  const { error, limit } = rerun
  // A duplicate key is mostly one event's own, and the halves of the batch run again anyway.
  if (batch.length > 1 && isDuplicateKey(error.cause)) return { kind: "retry", reason: error.reason }
  if (reruns < limit) return undefined
  // Smaller batches would not bring the database back.
  if (batch.length > 1 && error.failure !== "conflict") return { kind: "postponed", reason: error.reason }
  return { kind: "retry", reason: conflictReason(rerun, reruns) }
}

/** Runs a task of these deliveries until it has a result. */
export const runUntilOver = Effect.fnUntraced(function* (
  batch: Batch,
  task: Task,
  lease: Lease,
  running: InRunner,
): Effect.fn.Return<JobResult> {
  const makesCalls = Object.keys(task.action.calls).length > 0
  // Other parts of the batch may have run before. If the lease cannot be extended, the commit still checks it.
  if (
    !lease.isFresh(yield* Clock.currentTimeMillis) &&
    !(yield* Effect.orElseSucceed(lease.extendFor(batch), () => true))
  )
    return { kind: "lost" }
  let losses = 0
  let conflicts = 0
  let result = yield* runUnlessOvertaken(batch, task, running)
  for (let reruns = 0; result.kind === "rerun"; reruns++) {
    const last = lastResult(batch, result, reruns)
    if (last !== undefined) return last
    if (batch.length > 1 && result.error.failure === "conflict" && ++conflicts === CONFLICTS)
      return { kind: "retry", reason: conflictReason(result, conflicts) }
    // After a pause shorter than a commit, the same runs conflict again. It keeps the slot, so fewer new runs start.
    const delays = { initialBackoffMs: Math.max(RERUN_MS.least, result.ms), maxBackoffMs: RERUN_MS.most }
    const pause = Effect.sleep(retryDelayMs(delays, reruns + 1, yield* Random.next, null))
    if (Exit.isFailure(yield* Effect.exit(Effect.interruptible(pause)))) return { kind: "interrupted" }
    // A conflict wrote nothing, so only calls can have changed the records.
    const isCurrent: boolean =
      result.error.failure === "conflict" && !makesCalls && lease.isFresh(yield* Clock.currentTimeMillis)
    const next = isCurrent ? Result.succeed(batch) : yield* Effect.result(refreshed(batch, lease, running))
    // Without the records of its calls, a rerun would send them again.
    if (Result.isFailure(next)) continue
    if (next.success === null) return { kind: "lost" }
    if (next.success.some(({ handled }) => handled)) return { kind: "repeated" }
    if (batch.length > 1 && result.error.failure !== "conflict" && ++losses === LOSSES)
      return { kind: "retry", reason: result.error.reason }
    const again: Batch = Arr.map(next.success, (job) => ({ ...job, isRerun: true }))
    result = yield* runUnlessOvertaken(again, task, running)
  }
  return result
})
