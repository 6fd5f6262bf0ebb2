/*
 * Makes the provider calls of one run of an action, so that a crash or a rerun does not pay twice.
 *
 * An action's writes can be rolled back, but its call to a bank cannot. So each call is recorded under its *place*, which
 * counts the calls of a run from 0. The calls run one at a time, and each takes these steps:
 *
 * 1. It is compared with the record that an earlier run has left at its place (call-rules.ts). A final outcome is
 *    *replayed*: the action gets it without a request. A call that contradicts the records stops the run.
 * 2. If the previous call is still *open*, because it failed or was interrupted, the action may only retry it, or go on
 *    if it had no effect (open-call.ts).
 * 3. The call is recorded as an *intent*, which means that it may have been sent.
 * 4. It is sent. A result, or a failure that proves what happened, replaces the intent. After a timeout the intent stays.
 *
 * The `repeat` of its operation says what a rerun does with an intent. A `keyed` call is sent again with the same idempotency
 * key. A `never` call *parks* the delivery until an operator has checked it. A `safe` call, such as a lookup, needs no intent.
 *
 * For example, an action looks up a rate at place 0, and pays 100 USD with a `keyed` call at place 1. The process dies before
 * the bank answers. The rerun gets the recorded rate, so it computes the same amount. It sends the payment again with the
 * same key, and the bank answers with its first result instead of paying again.
 *
 * A *verdict* overrides the action's own result: it parks the delivery, counts the run as a failed attempt, or says that a
 * later run has taken over. The first verdict stands even if the action catches the error, and no call is sent after it.
 */
import { Cause, Clock, Effect, Exit, Schedule, Semaphore } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import type { Operations } from "../define/action.ts"
import { currentTraceparent } from "../emit/trace.ts"
import { causeChain, describeError } from "../model/describe-error.ts"
import { argumentsHash, callKey } from "../model/keys.ts"
import type { CallOptions, Operation } from "../provider/operation.ts"
import { encodeValue, NO_RESULT, type RecordedOutcome, provenOutcome, replayOf } from "../provider/outcome.ts"
import { mayBeRejection } from "../provider/rejection.ts"
import { outsideCaller } from "../staging/contexts.ts"
import { recordCall, type RecordedCall } from "../store/calls.ts"
import { holdRuns, Overtaken, type RunId } from "../store/records.ts"
import type { Store } from "../store/store.ts"
import {
  callSeedOf,
  hasKeyExpired,
  keyAfter,
  keyLifeMs,
  mayKnowKeyFromBeforeRestore,
  nextStep,
  type Request,
} from "./call-rules.ts"
import type { Job } from "./job.ts"
import { asFailed, blockedBy, isRetriedBy, mayContinueAfter, needsOperator, type OpenCall } from "./open-call.ts"
import { diverged, RunStopped, unhandledRefusal, unknownOutcome, type RunVerdict } from "./verdict.ts"

/** A call of any operation. Its result, errors and services are those that the operation declares. */
type CallEffect = Effect.Effect<unknown, unknown, any>

/** Retries recording a call while the database is unavailable, so that its result is not lost. */
const untilStored = backoffSchedule(20, 1_000).pipe(Schedule.upTo({ duration: "30 seconds" }))

/** The keys to record for a call. Only a `keyed` call has a `key`, because that is what allows a repeat. */
const keysToRecord = ({ repeat }: Operation, key: string, rowKey: string): Pick<RecordedCall, "key" | "givenKey"> => {
  if (repeat === "keyed") return { key }
  return key === rowKey ? { key: null } : { key: null, givenKey: key }
}

/** Runs the operation's own code, and notes that the request may have left. */
const callProvider = (open: OpenCall, input: unknown, options: CallOptions): CallEffect =>
  Effect.suspend(() => {
    open.isSent = true
    // The call runs outside the action's transaction. A rerun does not repeat it, so writes that it staged would be lost.
    return outsideCaller(Effect.suspend(() => open.operation.call(input, options)))
  })

/** The outcome to record for a call that has ended. Null if it is unknown whether the call has taken effect. */
const outcomeOf = (open: OpenCall, exit: Exit.Exit<unknown, unknown>): Effect.Effect<RecordedOutcome | null> => {
  const { operation, isRepeat, isSent } = open
  if (Exit.isSuccess(exit)) {
    return Effect.map(encodeValue(operation, "output", exit.value), (json) => ({
      state: "done",
      result: JSON.stringify(json) ?? null,
    }))
  }
  const mayHaveReachedProvider = isSent || isRepeat
  if (!mayHaveReachedProvider) return Effect.succeed({ state: "not_done", result: NO_RESULT })
  return provenOutcome(operation, exit.cause, isRepeat)
}

const expiredKey = (call: RecordedCall, operation: Operation): RunVerdict => {
  const sentAt = new Date(call.sentAt).toISOString()
  return unknownOutcome(call, `its key was first sent at ${sentAt} and lasts only ${keyLifeMs(operation)} ms`)
}

const rejectedRepeat = (call: RecordedCall, cause: Cause.Cause<unknown>): RunVerdict =>
  unknownOutcome(call, `its repeat was rejected, perhaps as a duplicate: ${describeError(Cause.squash(cause))}`)

const rejectedAfterRestore = (call: RecordedCall, cause: Cause.Cause<unknown>): RunVerdict =>
  unknownOutcome(
    call,
    `it was rejected, perhaps as a duplicate of a call from before the restore: ${describeError(Cause.squash(cause))}`,
  )

const outdatedRecord = (call: RecordedCall): RunVerdict => {
  const content = call.state === "done" ? "result" : "refusal"
  const schema = call.state === "done" ? "output" : "refusal"
  return diverged(
    `the recorded ${content} of call ${call.place} to ${call.operation} does not fit its ${schema} schema any more`,
  )
}

/** The calls of one run. They run one at a time, are recorded, and are replayed in a rerun. */
export class RunCalls {
  /** The functions that the action gets, by the names under which it declares its operations. */
  readonly calls: Readonly<Record<string, (input: unknown) => CallEffect>>
  readonly #store: Store
  readonly #job: Job
  readonly #generation: number
  readonly #run: RunId
  readonly #operations: Operations
  /** The records of earlier runs, in the order of their places. */
  readonly #recorded: ReadonlyArray<RecordedCall>
  readonly #mutex = Semaphore.makeUnsafe(1)
  /** The errors of a `refusal` schema that the action has received, with the names of their operations. */
  readonly #refusals = new Map<unknown, string>()
  #nextPlace = 0
  #open: OpenCall | null = null
  #verdict: RunVerdict | null
  #isFinished = false

  /** @param callStore the store that keeps the records of the calls */
  constructor(callStore: Store, job: Job, operations: Operations, generation: number) {
    const { run, calls: recorded } = job
    this.#job = job
    this.#generation = generation
    this.#store = callStore
    this.#run = run
    this.#operations = operations
    this.#recorded = recorded
    // An intent without a key cannot be repeated safely, so this run may make no call at all.
    const unrepeatable = recorded.find(({ state, key }) => state === "intent" && key === null)
    this.#verdict = unrepeatable === undefined ? null : unknownOutcome(unrepeatable)
    this.calls = Object.fromEntries(
      Object.entries(operations).map(([name, operation]) => [name, (input: unknown) => this.#call(operation, input)]),
    )
  }

  /** Ends the run's calls. Returns the verdict that overrides the action's result, or null. */
  finish(exit: Exit.Exit<unknown, unknown>): Effect.Effect<RunVerdict | null> {
    return Effect.suspend(() => {
      this.#isFinished = true
      this.#verdict ??= Exit.isSuccess(exit) ? this.#verdictAfterSuccess() : this.#verdictAfterFailure(exit.cause)

      const open = this.#open
      const willCommit = this.#verdict === null && Exit.isSuccess(exit)
      const hasLastCallFailed = open !== null && open.cause !== null
      if (!willCommit || !hasLastCallFailed) return Effect.succeed(this.#verdict)

      // The action has caught that failure. The commit may still conflict, and the rerun must then get the same failure.
      // If this cannot be recorded, `#record` sets a verdict.
      const recording = Effect.exit(this.#record([asFailed(open)]))
      return Effect.map(recording, () => this.#verdict)
    })
  }

  /** Parks a run that succeeds but leaves a call's outcome unknown, or leaves out a call which may have taken effect. */
  #verdictAfterSuccess(): RunVerdict | null {
    const open = this.#open
    if (open !== null && !mayContinueAfter(open)) return blockedBy(open)

    for (const call of this.#recorded) {
      const wasReached = call.place < this.#nextPlace
      if (wasReached || this.#isSafe(call)) continue
      const reason = `call ${call.place} to ${call.operation} was made before, and this run did not make it`
      if (call.state === "done") return diverged(reason)
      if (call.state === "intent") return unknownOutcome(call, reason)
    }
    return null
  }

  /** Parks a failed run if another attempt cannot help. Without a verdict, the action's own failure counts. */
  #verdictAfterFailure(cause: Cause.Cause<unknown>): RunVerdict | null {
    const open = this.#open
    if (open !== null) return needsOperator(open) ? blockedBy({ ...open, cause }) : null

    // If the action has failed with a provider's refusal, further attempts would only replay that refusal.
    const error = Cause.squash(cause)
    for (const link of causeChain(error)) {
      const refusedOperation = this.#refusals.get(link)
      if (refusedOperation !== undefined) return unhandledRefusal(refusedOperation, describeError(error))
    }
    return null
  }

  #isSafe({ operation }: RecordedCall): boolean {
    return Object.values(this.#operations).some(({ name, repeat }) => name === operation && repeat === "safe")
  }

  /** Stops the action with a defect. The verdict is kept unless the run already has one. */
  #stop(verdict: RunVerdict | null): Effect.Effect<never> {
    return Effect.suspend(() => {
      this.#verdict ??= verdict
      return Effect.die(new RunStopped("the run is over"))
    })
  }

  /** Records calls in one transaction. It stops the run if that fails, or if a later run has begun. */
  #record(calls: ReadonlyArray<RecordedCall>): Effect.Effect<void> {
    if (calls.length === 0) return Effect.void
    const write = this.#store.write("record a call", async (session) => {
      await holdRuns(session, [this.#run])
      for (const call of calls) await recordCall(session, this.#run.key, call)
    })
    return write.pipe(
      Effect.retry({ while: ({ failure }) => failure !== "refused", schedule: untilStored }),
      Effect.catch(({ cause, message }) =>
        this.#stop(cause instanceof Overtaken ? { kind: "overtaken" } : { kind: "retry", reason: message }),
      ),
    )
  }

  /**
   * Makes sure that the loss of a call's record would be noticed. If a database failover lost it silently, the call would
   * be made again.
   */
  #stamp(): Effect.Effect<void> {
    return (this.#store.stamp ?? Effect.void).pipe(
      Effect.retry(untilStored),
      Effect.catch(({ message }) => this.#stop({ kind: "retry", reason: message })),
    )
  }

  /** Makes a call in a span of its own, after the calls that the action has begun before it. */
  #call(operation: Operation, input: unknown): CallEffect {
    const inTurn = this.#mutex.withPermits(1)(this.#sendOrReplay(operation, input))
    return inTurn.pipe(
      Effect.withSpan(
        `call ${operation.name}`,
        { kind: "client", attributes: { operation: operation.name } },
        { captureStackTrace: false },
      ),
    )
  }

  /** Steps 1 and 2: checks a call against the records and the previous call, and then sends or replays it. */
  #sendOrReplay(operation: Operation, input: unknown): CallEffect {
    return Effect.gen({ self: this }, function* () {
      if (this.#verdict !== null || this.#isFinished) return yield* this.#stop(null)
      const encodedInput = yield* encodeValue(operation, "input", input)
      const hash = argumentsHash(encodedInput)
      const place = this.#nextPlace++
      const request: Request = { operation, place, argumentsHash: hash }

      const record = this.#recorded.find((call) => call.place === place)
      const laterRecords = this.#recorded.filter((call) => call.place > place)
      const step = nextStep(request, record, laterRecords, (call) => this.#isSafe(call))
      if (step !== "send" && step !== "replay") return yield* this.#stop(step)

      const previous = this.#open
      const isRetry = previous !== null && isRetriedBy(previous, request)
      if (previous !== null && !isRetry && !mayContinueAfter(previous)) return yield* this.#stop(blockedBy(previous))
      const handled = previous === null ? [] : [asFailed(previous)]

      if (step === "send") {
        // The action's own retry has a new place, but takes over the key, because the first request may have taken effect.
        const earlier = isRetry ? previous.call : record
        return yield* this.#send(request, input, earlier, handled)
      }
      yield* this.#record(handled)
      this.#open = null
      return yield* this.#replay(operation, record!)
    })
  }

  /** Gives the action the recorded outcome of a call. */
  #replay(operation: Operation, call: RecordedCall): Effect.Effect<unknown, unknown> {
    const replay = replayOf(operation, call)
    if (replay === null) return this.#stop(outdatedRecord(call))
    if (call.state !== "refused") return replay
    return Effect.tapError(replay, (error) => Effect.sync(() => this.#refusals.set(error, operation.name)))
  }

  /**
   * Chooses a call's key, sends it, and gives the action the provider's answer.
   *
   * @param earlier the record of an earlier request that this one repeats or replaces
   * @param handled the failure of the previous call, which must be recorded as final before this one is sent
   */
  #send(
    { operation, ...request }: Request,
    input: unknown,
    earlier: RecordedCall | undefined,
    handled: ReadonlyArray<RecordedCall>,
  ): CallEffect {
    return Effect.gen({ self: this }, function* () {
      const isRepeat = earlier?.state === "intent"
      // A record without a key stands for the key of its row.
      const rowKey = callKey(this.#run.key, request.place)
      const firstKey = keyAfter(undefined, operation, callKey(callSeedOf(this.#job), request.place))
      const key = earlier === undefined ? firstKey : keyAfter(earlier, operation, rowKey)
      const keys = keysToRecord(operation, key, rowKey)
      // The provider counts a key's age from its first request.
      const sentAt = isRepeat ? earlier.sentAt : yield* Clock.currentTimeMillis
      const intent: RecordedCall = {
        ...request,
        operation: operation.name,
        state: "intent",
        result: null,
        ...keys,
        sentAt,
      }
      const mayBeKnown = key === firstKey && mayKnowKeyFromBeforeRestore(operation, this.#generation, sentAt)
      const open: OpenCall = { operation, isRepeat, isSent: false, call: intent, cause: null }

      const traceparent = yield* currentTraceparent
      const headers: CallOptions["headers"] = traceparent === null ? {} : { traceparent }
      const providerCall = callProvider(open, input, { key, headers })
      // Only the provider's part can be interrupted, so an answer that has arrived is always recorded.
      const answer = yield* Effect.uninterruptibleMask((restore) =>
        this.#recordAround(open, handled, restore(providerCall), mayBeKnown),
      )

      // An interrupt skips the rest. The call then stays open, even if its result was recorded meanwhile.
      this.#noteAnswer(open, answer)
      return yield* answer
    })
  }

  /**
   * Steps 3 and 4: records the intent, runs the provider's call, and records its outcome if that is known.
   *
   * @param mayBeKnown whether the provider may know the key from a request whose record a restore has lost
   */
  #recordAround(open: OpenCall, handled: ReadonlyArray<RecordedCall>, providerCall: CallEffect, mayBeKnown: boolean) {
    return Effect.gen({ self: this }, function* () {
      const { operation, isRepeat, call: intent } = open
      this.#open = open
      if (operation.repeat === "safe") {
        yield* this.#record(handled)
      } else {
        // The intent of a repeat is written again, because the write fails in a run that was taken over.
        yield* this.#record([...handled, intent])
        yield* this.#stamp()
      }

      if (isRepeat) {
        // A provider that has forgotten the key would take the repeat for a new payment.
        const now = yield* Clock.currentTimeMillis
        if (hasKeyExpired(operation, intent, now)) return yield* this.#stop(expiredKey(intent, operation))
      }

      const answer = yield* Effect.exit(providerCall)
      if (isRepeat && operation.rejectsRepeats !== false && Exit.isFailure(answer)) {
        // The provider may answer a used key with an error, so the failure says nothing about the first request. The call
        // stays an intent. If it were recorded as refused, a retry would pay under a new key.
        const isRejected = mayBeRejection(answer.cause) || (yield* outcomeOf(open, answer)) !== null
        if (isRejected) return yield* this.#stop(rejectedRepeat(intent, answer.cause))
        return answer
      }

      const outcome = yield* outcomeOf(open, answer)
      if (outcome === null) return answer
      const isRefused = outcome.state === "refused" || outcome.state === "key_spent"
      if (isRefused && mayBeKnown && operation.rejectsRepeats !== false && Exit.isFailure(answer))
        return yield* this.#stop(rejectedAfterRestore(intent, answer.cause))
      open.call = { ...intent, ...outcome }
      yield* this.#record([open.call])
      return answer
    })
  }

  /** Closes a call after its result or a declared refusal. Any other failure leaves it open. */
  #noteAnswer(open: OpenCall, answer: Exit.Exit<unknown, unknown>): void {
    if (Exit.isSuccess(answer)) {
      this.#open = null
    } else if (open.call.state === "refused") {
      this.#open = null
      this.#refusals.set(Cause.squash(answer.cause), open.operation.name)
    } else if (!Cause.hasInterruptsOnly(answer.cause)) {
      open.cause = answer.cause
    }
  }
}
