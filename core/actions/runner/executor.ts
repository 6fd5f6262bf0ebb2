/* Works on a claimed delivery until it has a result: decides what to run, and runs it again after conflicts. */
import { Cause, Clock, Effect, Exit, Random, Result } from "effect"
import { retryDelayMs } from "../../model/policy.ts"
import { matchType } from "../../storage/events.ts"
import { restoredAt } from "../../storage/generation.ts"
import type { Action } from "../define/action.ts"
import { restoredKey } from "../model/keys.ts"
import { areOutdated, type RowChange, writeChanges } from "../store/applied.ts"
import { LEASE_MARGIN_MS } from "../store/claim.ts"
import { extend, Lost } from "../store/deliveries.ts"
import type { StoreFailed } from "../store/error.ts"
import { RUNTIME } from "../store/name.ts"
import { holdNumber, readHandled, readRecords } from "../store/records.ts"
import { makesChangingCalls, subscribedToFormer } from "../subscribers/registry.ts"
import { correctionStepOf, isCorrection } from "./correction.ts"
import type { Job } from "./job.ts"
import type { JobResult } from "./result.ts"
import { eventOf } from "./run-action.ts"
import { failedAttempt, fencedOff, type Rerun, runOnce, type Task } from "./run-once.ts"
import type { InRunner, Running } from "./running.ts"
import { stepOf } from "./standing.ts"
import { CRASH_LIMIT } from "./suspects.ts"

/** The depth in a chain of events at which an event is no longer run. */
const CHAIN_LIMIT = 16

/**
 * The bounds of the pause before a rerun. It starts at the time that the failed commit took, and doubles with each
 * conflict.
 */
const RERUN_MS = { least: 5, most: 500 }

/** How much of the lease margin reruns may use up before they extend the lease, in ms. */
const EXTEND_LEASE_AFTER_MS = 5_000

/** Whether a run could repeat a call whose record was lost. The actions of all processes count, because a run can emit events for others. */
const mayRepeatCalls = ({ store, claimed }: Job, { registry, hasChangingCalls }: Running, generation: number) => {
  if (generation === 0 || store.name !== RUNTIME || claimed.occurredAt > restoredAt(generation))
    return Effect.succeed(false)
  return registry.declared.some(makesChangingCalls) ? Effect.succeed(true) : hasChangingCalls
}

/** Works on a delivery. The caller must be uninterruptible, so that an interrupt becomes a result too. */
export const execute = Effect.fnUntraced(function* (
  job: Job,
  running: InRunner,
): Effect.fn.Return<JobResult, StoreFailed> {
  const { claimed } = job
  const { registry } = running
  if (job.handled) return { kind: "repeated" }
  if (claimed.crashes !== null && claimed.crashes.alone >= CRASH_LIMIT) {
    const reason =
      `its process ended or froze ${claimed.crashes.alone} times while it ran no other delivery; look in the program's output ` +
      "for the cause, such as a rejected promise that nobody awaits or a lack of memory, then fix it and retry"
    return { kind: "park", code: "crashed", reason, reader: null }
  }
  if (claimed.depth >= CHAIN_LIMIT) {
    const reason = `the event is ${claimed.depth} deep in a chain of events that lead to each other; ${CHAIN_LIMIT} is the limit`
    return { kind: "fail", code: "event_chain_limit", reason, attempts: claimed.attempts }
  }
  const action = registry.actions.get(claimed.action)!
  const decided = yield* Effect.exit(isCorrection(claimed) ? correctionStepOf(claimed, running) : stepOf(job, running))
  if (Exit.isFailure(decided)) return yield* failedAttempt(job, decided.cause)
  const step = decided.value
  if (step.kind === "skip") return { kind: "skipped" }
  if (step.kind === "record") return yield* record(job, step.changes, running)

  const { source, changes } = step
  // A payment's applied match may be of a monitor that only an earlier database of the runtime knew.
  const { read, subscription } =
    registry.subscribed(action.name, source.type) ?? subscribedToFormer(action, source.type.slice(matchType("").length))
  const payload = read({ version: source.version, encoding: source.encoding, text: source.payload })
  if (Result.isFailure(payload)) return { kind: "park", code: "payload_unreadable", ...payload.failure }
  const generation = running.generation()
  if (yield* mayRepeatCalls(job, running, generation)) {
    const key = restoredKey(job.run.key, generation)
    const parkedBefore = yield* job.store.read("read delivery records", (session) => readHandled(session, [key]))
    if (parkedBefore.size === 0) return { kind: "restored", key }
  }
  return yield* runUntilOver(job, { action, event: eventOf(subscription, source, payload.success), changes }, running)
})

/** Stores a step that runs nothing. It needs no handled record, because repeating it changes nothing. */
const record = (job: Job, changes: ReadonlyArray<RowChange>, { written }: Running): Effect.Effect<JobResult> =>
  written
    .write("record a match", async (session) => {
      await holdNumber(session, job.run)
      await writeChanges(session, changes)
    })
    .pipe(
      Effect.as<JobResult>({ kind: "skipped" }),
      Effect.catch((error): Effect.Effect<JobResult> => {
        if (error.failure !== "refused") return Effect.succeed({ kind: "postponed", reason: error.reason })
        const fenced = fencedOff(error)
        return fenced === undefined ? failedAttempt(job, Cause.fail(error)) : Effect.succeed(fenced)
      }),
    )

/**
 * Runs a task once. A failure does not count if another process has meanwhile handled another match of the same payment,
 * because that explains a duplicate key in `apply`, or a missing row in `revert`.
 */
const runUnlessOvertaken = Effect.fnUntraced(function* (
  job: Job,
  task: Task,
  running: InRunner,
): Effect.fn.Return<JobResult | Rerun> {
  const result = yield* runOnce(job, task, running)
  if (job.payment === undefined || (result.kind !== "rerun" && result.kind !== "retry")) return result
  const isOutdated = running.written.read("read a payment", (session) => areOutdated(session, task.changes))
  return (yield* Effect.orElseSucceed(isOutdated, () => false)) ? { kind: "overtaken" } : result
})

const runUntilOver = Effect.fnUntraced(function* (
  job: Job,
  task: Task,
  running: InRunner,
): Effect.fn.Return<JobResult> {
  const makesCalls = Object.keys(task.action.calls).length > 0
  let leasedAt = yield* Clock.currentTimeMillis
  let result = yield* runUnlessOvertaken(job, task, running)
  for (let reruns = 0; result.kind === "rerun"; reruns++) {
    const { error, ms, limit, advice } = result
    if (reruns >= limit) {
      const reason = `it conflicted with other changes ${reruns} times: ${error.reason}`
      return { kind: "retry", reason: advice === undefined ? reason : `${reason}; ${advice}` }
    }
    // After a pause shorter than a commit, the same runs conflict again. It keeps the slot, so fewer new runs start.
    const delays = { initialBackoffMs: Math.max(RERUN_MS.least, ms), maxBackoffMs: RERUN_MS.most }
    const pause = Effect.sleep(retryDelayMs(delays, reruns + 1, yield* Random.next, null))
    if (Exit.isFailure(yield* Effect.exit(Effect.interruptible(pause)))) return { kind: "interrupted" }
    const now = yield* Clock.currentTimeMillis
    // A conflict wrote nothing, so only calls can have changed the records.
    if (error.failure === "conflict" && !makesCalls && now - leasedAt < EXTEND_LEASE_AFTER_MS) {
      result = yield* runUnlessOvertaken({ ...job, isRerun: true }, task, running)
      continue
    }
    const next = yield* Effect.result(refreshed(job, task.action, running))
    if (Result.isFailure(next)) {
      if (next.failure.cause instanceof Lost) return { kind: "lost" }
      // Without the records of its calls, a rerun would send them again.
      continue
    }
    leasedAt = now
    if (next.success.handled) return { kind: "repeated" }
    result = yield* runUnlessOvertaken({ ...next.success, isRerun: true }, task, running)
  }
  return result
})

/** Extends the lease and reloads the delivery's records. */
const refreshed = Effect.fnUntraced(function* (job: Job, action: Action, { written }: Running) {
  const until = (yield* Clock.currentTimeMillis) + action.timeoutMs + LEASE_MARGIN_MS
  yield* job.store.write("extend a lease", (session) => extend(session, job.held, until))
  const { handled, calls } = yield* written.read("read delivery records", (session) =>
    readRecords(session, [job.run.key]),
  )
  return { ...job, handled: handled.has(job.run.key), calls: calls.get(job.run.key) ?? [] }
})
