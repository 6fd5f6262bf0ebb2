import { Clock, Effect, Fiber, Schedule, type Scope } from "effect"
import { errorCodes } from "../../base/error-codes.ts"
import type { StorageError } from "../../storage/error.ts"
import type { AuditRow } from "../../storage/operations/audit.ts"
import { Storage } from "../../storage/storage.ts"
import { carryOut, makeOperation } from "./operation.ts"
import { endingOf, failureOf } from "./outcome.ts"
import { type Arguments, type AuditRequest, type Ending, makeRequest, rowOf } from "./request.ts"

/** A call, with its arguments as the caller gave them. The log takes only what is safe. */
export interface Call {
  readonly actor: string
  /** The name of the mutation. */
  readonly operation: string
  readonly args: Arguments
}

export interface Recorder {
  /**
   * Carries out a call, and records it with its outcome. The work does not start if its row cannot be written.
   *
   * @internal
   */
  readonly record: <A, E, R>(call: Call, work: Effect.Effect<A, E, R>) => Effect.Effect<A, E | StorageError, R>
  /** @internal Records a call that was refused before any work. */
  readonly recordRefusal: (call: Call, error: unknown) => Effect.Effect<void>
}

/** The operations that only store a change. It commits together with its row, so they need no row beforehand. */
const STORED = new Set([
  ...["Network", "Monitor", "Sink", "List", "Route", "Silence"].map((kind) => `put${kind}`),
  ...["Network", "Monitor", "Sink", "Route", "Silence"].map((kind) => `update${kind}`),
  ...["Monitor", "Sink", "List", "Route", "Silence"].map((kind) => `delete${kind}`),
  "changeList",
  "pauseSink",
  "resumeSink",
  "backfillMonitor",
  "cancelBackfill",
  "cancelRecheck",
  "applySeeds",
])

/** How many rows without effect each actor keeps. Any caller can cause them, so they must not fill the disk. */
export const KEPT_WITHOUT_EFFECT = 10_000
const TRIM_EVERY = 100
const TRIM_STEP = 1_000

/** How long an answer waits for its outcome to be stored. */
const OUTCOME_WAIT = "5 seconds"

/** How many outcomes may wait in memory while the database is down. */
const MAX_WAITING = 1_000

const requestOf = ({ actor, operation, args }: Call) =>
  Effect.map(Clock.currentTimeMillis, (now) => makeRequest(now, actor, operation, args))

/** Makes the `Recorder` of the audit log. `scope` owns the fibers that store outcomes. */
export const makeRecorder = Effect.fnUntraced(function* (
  scope: Scope.Scope,
): Effect.fn.Return<Recorder, never, Storage> {
  const storage = yield* Storage
  /** By actor: the rows without effect since the last trim. */
  const untrimmed = new Map<string, number>()
  let waiting = 0

  const trim = (actor: string) =>
    Effect.suspend(() => {
      const count = ((untrimmed.get(actor) ?? 0) + 1) % TRIM_EVERY
      untrimmed.set(actor, count)
      // After a failure, the next trim catches up.
      return count === 0 ? Effect.ignore(storage.trimAudit(actor, KEPT_WITHOUT_EFFECT, TRIM_STEP)) : Effect.void
    })

  const store = (row: AuditRow) =>
    Effect.andThen(storage.putAuditRow(row), row.noEffect ? trim(row.actor) : Effect.void)

  const storeLater = Effect.fnUntraced(function* (row: AuditRow, error: StorageError) {
    const isKept = error.retryable && waiting < MAX_WAITING
    yield* Effect.logWarning(
      `an outcome is ${isKept ? "not yet in" : "missing from"} the audit log: ${error.message}`,
    ).pipe(
      Effect.annotateLogs({ actor: row.actor, operation: row.operation, resource: row.resource, outcome: row.outcome }),
    )
    if (!isKept) return
    waiting++
    yield* store(row).pipe(
      Effect.retry({ schedule: Schedule.jittered(Schedule.spaced("2 seconds")), while: ({ retryable }) => retryable }),
      Effect.ignore,
      Effect.ensuring(Effect.sync(() => waiting--)),
      Effect.forkIn(scope),
    )
  })

  /**
   * Stores how a request ended. It never fails, because the caller must learn the true outcome even if the database is
   * down by now.
   */
  const finish = Effect.fnUntraced(function* (request: AuditRequest, ending: Ending) {
    const row = rowOf(request, ending)
    const attempt = store(row).pipe(Effect.catch((error) => storeLater(row, error)))
    const storing = yield* Effect.forkIn(attempt, scope, { startImmediately: true })
    if (ending.code === errorCodes.StorageError) return
    yield* Effect.timeoutOption(Effect.interruptible(Fiber.await(storing)), OUTCOME_WAIT)
  })

  return {
    record: Effect.fnUntraced(function* (call, work) {
      const request = yield* requestOf(call)
      const begin = yield* Effect.cached(storage.putAuditRow(rowOf(request, { outcome: "UNKNOWN" })))
      const operation = makeOperation(request, begin)
      return yield* carryOut(operation, STORED.has(call.operation) ? work : Effect.andThen(begin, work)).pipe(
        Effect.onExit((exit) => (operation.isCommitted ? Effect.void : finish(request, endingOf(exit)))),
      )
    }),
    recordRefusal: (call, error) => Effect.flatMap(requestOf(call), (request) => finish(request, failureOf(error))),
  }
})
