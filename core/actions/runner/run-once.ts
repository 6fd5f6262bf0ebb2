/* One run of a delivery: begins its writes, calls the action, and commits or abandons them. */
import { Cause, Clock, Effect, Exit, Option, type Scope } from "effect"
import { placeOfBug } from "../../plugin/guard/place.ts"
import type { Action, ActionContext } from "../define/action.ts"
import { LeftTransaction } from "../define/awaiting-queries.ts"
import { EmitRefused } from "../error.ts"
import { causeChain, describeError } from "../model/describe-error.ts"
import type { RowChange } from "../store/applied.ts"
import { checkHeld, Lost, succeed, SUCCESS_MARKS } from "../store/deliveries.ts"
import type { StoreFailed } from "../store/error.ts"
import { AlreadyHandled, Overtaken } from "../store/records.ts"
import { isLogged, settleDelivery, successMarkOf } from "./completer.ts"
import { parksEvents } from "./correction.ts"
import type { Job } from "./job.ts"
import type { JobResult } from "./result.ts"
import { runAction } from "./run-action.ts"
import type { InRunner } from "./running.ts"
import type { RunRecords, RunWrites } from "./writes.ts"

/** What each run of a delivery does. */
export interface Task {
  readonly action: Action
  readonly event: ActionContext["event"]
  readonly changes: ReadonlyArray<RowChange>
}

/** A run must be repeated, at most `limit` times, because it conflicted or lost its database after `ms`. */
export interface Rerun {
  readonly kind: "rerun"
  readonly error: StoreFailed
  readonly ms: number
  readonly limit: number
  readonly advice: string | undefined
}

/** Why a run failed, and for a bug its file and line. */
const reasonOf = (cause: Cause.Cause<unknown>): string => {
  if (Cause.hasInterruptsOnly(cause)) return "the action interrupted itself"
  const error = Cause.squash(cause)
  const place = causeChain(error).map(placeOfBug).find(Boolean)
  return describeError(error) + (place === undefined ? "" : ` (${place})`)
}

/** The result of an attempt that has failed with this cause. A bug is logged with its stack. */
export const failedAttempt = Effect.fnUntraced(function* (
  { claimed }: Job,
  cause: Cause.Cause<unknown>,
): Effect.fn.Return<JobResult> {
  const [reason, attempts] = [reasonOf(cause), claimed.attempts + 1]
  if (Cause.squash(cause) instanceof LeftTransaction)
    return { kind: "fail", code: "attempts_exhausted", reason, attempts }
  if (Cause.hasDies(cause) && isLogged(attempts))
    yield* Effect.logError(`action ${claimed.action} failed unexpectedly; it counts as a failed attempt`, cause)
  return { kind: "retry", reason }
})

/** The result of a write that one of the runner's fences has refused. It is undefined for any other failure. */
export const fencedOff = ({ cause }: StoreFailed): JobResult | undefined => {
  if (cause instanceof Lost) return { kind: "lost" }
  if (cause instanceof Overtaken) return { kind: "overtaken" }
  return cause instanceof AlreadyHandled ? { kind: "repeated" } : undefined
}

/** Commits a run. A delivery in another store than its writes is checked before them, and ended after them. */
const commit = Effect.fnUntraced(function* (job: Job, running: InRunner, writes: RunWrites, records: RunRecords) {
  if (job.store === running.written) return yield* Effect.asVoid(writes.commit(records))
  yield* job.store.read("check a lease", (session) => checkHeld(session, job.held, records.now))
  const { hasHandledRecord } = yield* writes.commit(records)
  const mark = successMarkOf(job, running) ?? (hasHandledRecord ? SUCCESS_MARKS.plain : SUCCESS_MARKS.unwritten)
  yield* settleDelivery(job, "end a delivery", (session) => succeed(session, job.held, records.now, mark))
})

/** Runs a task once. Only the wait for a connection and the action itself can be interrupted. */
export const runOnce = Effect.fnUntraced(function* (
  job: Job,
  task: Task,
  running: InRunner,
): Effect.fn.Return<JobResult | Rerun, never, Scope.Scope> {
  const begun = yield* Effect.exit(Effect.interruptible(running.writers.get(task.action.name)!(job, task.event.id)))
  if (Exit.isFailure(begun)) {
    const unconnected = Cause.findErrorOption(begun.cause)
    if (Option.isSome(unconnected)) return { kind: "postponed", reason: unconnected.value.reason }
    return yield* cutOff(job, begun.cause)
  }
  const writes = begun.value
  const result = yield* runAndCommit(job, task, writes, running)
  if (result.kind !== "committed") writes.abandon()
  return result
}, Effect.scoped)

/** The result of a run that the runner could not finish: because it stops, or for a bug. */
const cutOff = (job: Job, cause: Cause.Cause<unknown>): Effect.Effect<JobResult> =>
  Cause.hasInterruptsOnly(cause) ? Effect.succeed({ kind: "interrupted" }) : failedAttempt(job, cause)

const runAndCommit = Effect.fnUntraced(function* (
  job: Job,
  { action, event, changes }: Task,
  writes: RunWrites,
  running: InRunner,
): Effect.fn.Return<JobResult | Rerun> {
  const rerun = (error: StoreFailed, ms: number): Rerun => {
    running.metrics.ended(action.name, "conflict")
    return { kind: "rerun", error, ms, limit: writes.rerunsAfter(error), advice: writes.adviceOn?.(error) }
  }
  const ran = yield* Effect.exit(Effect.interruptible(runAction(job, action, event, writes, running)))
  if (Exit.isFailure(ran)) return yield* cutOff(job, ran.cause)
  const { exit, verdict, emitted, ms } = ran.value
  running.metrics.took(action.name, ms)
  if (verdict !== null) return verdict
  if (Exit.isFailure(exit)) {
    const failure = writes.classify(exit.cause)
    return failure.kind === "conflict" ? rerun(failure.error, ms) : yield* failedAttempt(job, failure.cause)
  }

  const now = yield* Clock.currentTimeMillis
  const events = parksEvents(job.claimed) ? emitted.map((one) => ({ ...one, mayBeRepeat: true })) : emitted
  const committed = yield* Effect.exit(
    running.withoutSlot(action.name, commit(job, running, writes, { emitted: events, changes, now })),
  )
  if (Exit.isSuccess(committed)) return { kind: "committed" }
  const error = Option.getOrUndefined(Cause.findErrorOption(committed.cause))
  if (error === undefined) return yield* failedAttempt(job, committed.cause)
  if (error.failure !== "refused") return rerun(error, (yield* Clock.currentTimeMillis) - now)
  // A retry would repeat the changed payload, which would be dropped in silence once the first event is pruned.
  if (error.cause instanceof EmitRefused)
    return { kind: "fail", code: "attempts_exhausted", reason: error.cause.message, attempts: job.claimed.attempts + 1 }
  return fencedOff(error) ?? (yield* failedAttempt(job, Cause.die(error.cause)))
})
