import { Cause, Clock, Effect, Exit, Schedule, Semaphore } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import type { Operations } from "../define/action.ts"
import { currentTraceparent } from "../emit/trace.ts"
import { causeChain, describeError } from "../model/describe-error.ts"
import { argumentsHash, callKey } from "../model/keys.ts"
import type { Operation } from "../provider/operation.ts"
import {
  encodeFailure,
  encodeValue,
  INTERRUPTED,
  NO_RESULT,
  type RecordedOutcome,
  provenOutcome,
  replayOf,
} from "../provider/outcome.ts"
import { mayBeRefusal, mayBeRejection } from "../provider/uncertain.ts"
import { outsideCaller } from "../staging/contexts.ts"
import { recordCall, type RecordedCall } from "../store/calls.ts"
import { holdRuns, Overtaken, type RunId } from "../store/records.ts"
import { recordRefusedRepeat, type RefusedRepeat } from "../store/refused-repeats.ts"
import type { Store } from "../store/store.ts"
import { hasKeyExpired, isSameCall, keyAfter, nextStep, type Request, trustsAction } from "./call-rules.ts"
import type { Job } from "./job.ts"
import { diverged, RunStopped, unhandledRefusal, unknownOutcome, type RunVerdict } from "./verdict.ts"

/** Retries recording a call while the database is unavailable, so that its result is not lost. */
const untilStored = backoffSchedule(20, 1_000).pipe(Schedule.upTo({ duration: "30 seconds" }))

/** A provider call that is in flight, was interrupted, or has failed without a final record. Only the latest call of a run can be open. */
interface OpenCall {
  readonly operation: Operation
  /** Whether an earlier request with the same key may have taken effect. */
  readonly repeated: boolean
  call: RecordedCall
  /** The provider's failure that the action received. Null if it got no answer, as after an interrupt. */
  cause: Cause.Cause<unknown> | null
}

/** Whether the action may continue as if the call had no effect. */
const mayContinueAfter = ({ operation, repeated, call, cause }: OpenCall): boolean =>
  operation.repeat === "safe" ||
  (cause !== null && (call.state !== "intent" || (trustsAction(operation) && mayBeRefusal(cause, repeated))))

const asFinal = ({ operation, call, cause }: OpenCall): RecordedCall => ({
  ...call,
  state: "failed",
  result: cause === null ? INTERRUPTED : encodeFailure(operation, cause),
})

/** Whether a call is a repeat, and its operation does not say how the provider answers one. */
const isUndeclaredRepeat = ({ operation, repeated }: OpenCall): boolean =>
  repeated && operation.repeat === "keyed" && operation.rejectsRepeats === undefined

/** The repeat that an action takes for refused by going on, if an operator must check that. */
const guessedRefusal = (open: OpenCall): RecordedCall | undefined =>
  isUndeclaredRepeat(open) && open.call.state === "intent" && open.cause !== null && mayBeRejection(open.cause)
    ? open.call
    : undefined

const rejectedRepeat = (call: RecordedCall, cause: Cause.Cause<unknown>): RunVerdict =>
  unknownOutcome(call, `its repeat was rejected, perhaps as a duplicate: ${describeError(Cause.squash(cause))}`)

const needsOperator = ({ operation, call }: OpenCall): boolean =>
  operation.repeat === "never" && call.state === "intent"

/** Ends a run that cannot continue after an open call. The next attempt repeats or replays that call. */
const blockedBy = (open: OpenCall): RunVerdict => {
  const detail = open.cause === null ? "it returned no result" : describeError(Cause.squash(open.cause))
  if (needsOperator(open)) return unknownOutcome(open.call, detail)
  const reason = `call ${open.operation.name} may have taken effect, so the action cannot continue without its outcome (${detail})`
  const isUndeclared = open.cause !== null && trustsAction(open.operation)
  const advice = '; if the provider declines calls with this error, declare it in the "refusal" of the operation'
  return { kind: "retry", reason: isUndeclared ? reason + advice : reason }
}

/** The calls of one run. They run one at a time, are recorded, and are replayed in a rerun. */
export class RunCalls {
  readonly calls: Readonly<Record<string, (input: unknown) => Effect.Effect<unknown, unknown, any>>>
  readonly #store: Store
  readonly #run: RunId
  readonly #delivery: Pick<RefusedRepeat, "store" | "pk" | "action">
  readonly #operations: Operations
  readonly #recorded: ReadonlyArray<RecordedCall>
  readonly #mutex = Semaphore.makeUnsafe(1)
  /** The refusals that the action received, with the names of their operations. */
  readonly #refusals = new Map<unknown, string>()
  #place = 0
  #open: OpenCall | null = null
  #verdict: RunVerdict | null
  #finished = false

  constructor(written: Store, { store, claimed, run, calls: recorded }: Job, operations: Operations) {
    this.#store = written
    this.#delivery = { store: store.name, pk: claimed.pk, action: claimed.action }
    this.#run = run
    this.#operations = operations
    this.#recorded = recorded
    const unrepeatable = recorded.find(({ state, key }) => state === "intent" && key === null)
    this.#verdict = unrepeatable === undefined ? null : unknownOutcome(unrepeatable)
    const wrap = (operation: Operation) => (input: unknown) =>
      this.#mutex
        .withPermits(1)(this.#invoke(operation, input))
        .pipe(
          Effect.withSpan(
            `call ${operation.name}`,
            { kind: "client", attributes: { operation: operation.name } },
            { captureStackTrace: false },
          ),
        )
    this.calls = Object.fromEntries(Object.entries(operations).map(([name, operation]) => [name, wrap(operation)]))
  }

  /** Ends the run's calls. Returns the verdict that overrides the action's result, or null. */
  finish(exit: Exit.Exit<unknown, unknown>): Effect.Effect<RunVerdict | null> {
    return Effect.suspend(() => {
      this.#finished = true
      this.#verdict ??= Exit.isSuccess(exit) ? this.#afterSuccess() : this.#afterFailure(exit.cause)
      const open = this.#open
      if (this.#verdict !== null || Exit.isFailure(exit) || open === null || open.cause === null)
        return Effect.succeed(this.#verdict)
      // The commit may still conflict, and the rerun must get the same failure.
      const handled = mayContinueAfter(open) ? [asFinal(open)] : []
      return Effect.map(Effect.exit(this.#record(handled, guessedRefusal(open))), () => this.#verdict)
    })
  }

  #afterSuccess(): RunVerdict | null {
    const open = this.#open
    if (open !== null && !mayContinueAfter(open)) {
      const isBestEffort =
        trustsAction(open.operation) && !open.operation.rejectsRepeats && open.call.state === "intent"
      if (!isBestEffort) return blockedBy(open)
    }
    for (const call of this.#recorded) {
      if (call.place < this.#place || this.#isSafe(call)) continue
      const reason = `call ${call.place} to ${call.operation} was made before, and this run did not make it`
      if (call.state === "done") return diverged(reason)
      if (call.state === "intent") return unknownOutcome(call, reason)
    }
    return null
  }

  #afterFailure(cause: Cause.Cause<unknown>): RunVerdict | null {
    const error = Cause.squash(cause)
    if (this.#open !== null) return needsOperator(this.#open) ? blockedBy({ ...this.#open, cause }) : null
    // Further attempts would only replay the refusal.
    const refused = causeChain(error).flatMap((link) => this.#refusals.get(link) ?? [])[0]
    return refused === undefined ? null : unhandledRefusal(refused, describeError(error))
  }

  #isSafe({ operation }: RecordedCall): boolean {
    return Object.values(this.#operations).some(({ name, repeat }) => name === operation && repeat === "safe")
  }

  #stop(verdict: RunVerdict | null): Effect.Effect<never> {
    return Effect.suspend(() => {
      this.#verdict ??= verdict
      return Effect.die(new RunStopped("the run is over"))
    })
  }

  /** Records calls in one transaction, unless a later run has begun. A `refusedRepeat` becomes a fault. */
  #record(calls: ReadonlyArray<RecordedCall>, refusedRepeat?: RecordedCall): Effect.Effect<void> {
    if (calls.length === 0 && refusedRepeat === undefined) return Effect.void
    return this.#store
      .write("record a call", async (session) => {
        await holdRuns(session, [this.#run])
        for (const call of calls) await recordCall(session, this.#run.key, call)
        if (refusedRepeat) await recordRefusedRepeat(session, { ...refusedRepeat, ...this.#delivery })
      })
      .pipe(
        Effect.retry({ while: ({ failure }) => failure !== "refused", schedule: untilStored }),
        Effect.catch(({ cause, message }) =>
          this.#stop(cause instanceof Overtaken ? { kind: "overtaken" } : { kind: "retry", reason: message }),
        ),
      )
  }

  /**
   * Makes sure that the loss of a call's record would be noticed. If a failover lost it in silence, the call would be
   * made again.
   */
  #stamp(): Effect.Effect<void> {
    return (this.#store.stamp ?? Effect.void).pipe(
      Effect.retry(untilStored),
      Effect.catch(({ message }) => this.#stop({ kind: "retry", reason: message })),
    )
  }

  #invoke(operation: Operation, input: unknown): Effect.Effect<unknown, unknown, any> {
    return Effect.gen({ self: this }, function* () {
      if (this.#verdict !== null || this.#finished) return yield* this.#stop(null)
      const hash = argumentsHash(yield* encodeValue(operation, "input", input))
      const request = { operation, place: this.#place++, argumentsHash: hash }
      const known = this.#recorded.find(({ place }) => place === request.place)
      const later = this.#recorded.filter(({ place }) => place > request.place)
      const step = nextStep(request, known, later, (call) => this.#isSafe(call))
      if (typeof step === "object") return yield* this.#stop(step)

      const open = this.#open
      // The action's own retry takes over the key, because the first request may have taken effect.
      const isRetry =
        open?.operation.repeat === "keyed" &&
        open.call.state === "intent" &&
        open.cause !== null &&
        isSameCall(open.call, request)
      if (open !== null && !isRetry && !mayContinueAfter(open)) return yield* this.#stop(blockedBy(open))
      if (open !== null && !isRetry) yield* this.#record([], guessedRefusal(open))
      const handled = open === null ? [] : [asFinal(open)]
      if (step === "send") return yield* this.#send(request, input, isRetry ? open.call : known, handled)
      yield* this.#record(handled)
      this.#open = null
      return yield* this.#replay(operation, known!)
    })
  }

  #replay(operation: Operation, call: RecordedCall): Effect.Effect<unknown, unknown> {
    const replay = replayOf(operation, call)
    if (replay === null) {
      const [what, schema] = call.state === "done" ? ["result", "output"] : ["refusal", "refusal"]
      return this.#stop(
        diverged(
          `the recorded ${what} of call ${call.place} to ${call.operation} does not fit its ${schema} schema any more`,
        ),
      )
    }
    if (call.state !== "refused") return replay
    return Effect.tapError(replay, (error) => Effect.sync(() => this.#refusals.set(error, operation.name)))
  }

  /**
   * Records a call as an intent, unless it is `safe`, and sends it.
   *
   * @param earlier the record of an earlier request that this one repeats or replaces
   * @param handled the failure of the previous call, which must be final before this one is sent
   */
  #send(
    { operation, ...request }: Request,
    input: unknown,
    earlier: RecordedCall | undefined,
    handled: ReadonlyArray<RecordedCall>,
  ): Effect.Effect<unknown, unknown, any> {
    return Effect.gen({ self: this }, function* () {
      const { name, repeat, keyLastsMs } = operation
      const repeated = earlier?.state === "intent"
      const firstKey = callKey(this.#run.key, request.place)
      const key = keyAfter(earlier, operation, firstKey)
      const keys = repeat === "keyed" ? { key } : { key: null, ...(key !== firstKey && { givenKey: key }) }
      const sentAt = repeated ? earlier.sentAt : yield* Clock.currentTimeMillis
      const intent: RecordedCall = { ...request, operation: name, state: "intent", result: null, ...keys, sentAt }
      const open: OpenCall = { operation, repeated, call: intent, cause: null }
      const traceparent = yield* currentTraceparent
      let sent = false
      const call = Effect.suspend(() => {
        sent = true
        const options = { key, headers: traceparent === null ? {} : { traceparent } }
        // A rerun does not repeat the call, so what the call staged in this run would be lost.
        return outsideCaller(Effect.suspend(() => operation.call(input, options)))
      })
      const outcomeOf = (exit: Exit.Exit<unknown, unknown>): Effect.Effect<RecordedOutcome | null> => {
        if (Exit.isSuccess(exit)) {
          return Effect.map(encodeValue(operation, "output", exit.value), (json) => ({
            state: "done",
            result: JSON.stringify(json) ?? null,
          }))
        }
        return sent || repeated
          ? provenOutcome(operation, exit.cause, repeated)
          : Effect.succeed({ state: "not_done", result: NO_RESULT })
      }
      const exit = yield* Effect.uninterruptibleMask((restore) =>
        Effect.gen({ self: this }, function* () {
          this.#open = open
          // A repeat is recorded too, which stops a run that was taken over.
          yield* this.#record(repeat === "safe" ? handled : [...handled, intent])
          if (repeat !== "safe") yield* this.#stamp()
          if (repeated && hasKeyExpired(operation, intent, yield* Clock.currentTimeMillis)) {
            const detail = `its key was first sent at ${new Date(sentAt).toISOString()} and lasts only ${keyLastsMs} ms`
            return yield* this.#stop(unknownOutcome(intent, detail))
          }
          const answer = yield* Effect.exit(restore(call))
          if (repeated && operation.rejectsRepeats && Exit.isFailure(answer)) {
            // The call stays an intent. If it were recorded as refused, a retry would pay under a new key.
            const isRejected = mayBeRejection(answer.cause) || (yield* outcomeOf(answer)) !== null
            return isRejected ? yield* this.#stop(rejectedRepeat(intent, answer.cause)) : answer
          }
          const outcome = yield* outcomeOf(answer)
          if (outcome !== null) {
            open.call = { ...intent, ...outcome }
            yield* this.#record([open.call], Exit.isFailure(answer) && isUndeclaredRepeat(open) ? intent : undefined)
          }
          return answer
        }),
      )
      // An interrupt skips the rest. The call then stays open, even if its result was recorded meanwhile.
      if (Exit.isSuccess(exit)) this.#open = null
      else if (open.call.state === "refused") {
        this.#open = null
        this.#refusals.set(Cause.squash(exit.cause), name)
      } else if (!Cause.hasInterruptsOnly(exit.cause)) open.cause = exit.cause
      return yield* exit
    })
  }
}
