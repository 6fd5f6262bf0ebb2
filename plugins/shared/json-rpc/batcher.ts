/*
 * Sends a list of JSON-RPC calls to one node, in batches that the node accepts, and returns an answer for each call.
 *
 * Nodes refuse a batch that is too large in too many ways to go by the message, and the same errors can mean a bad call, a
 * rate limit or an outage. So the batcher finds the cause by experiment. It sends one request at a time for each list:
 *
 * 1. It sends as many unanswered calls as the learned batch limit and the rate limit allow, and keeps the final answers.
 *    A call is repeated if the node denies a block that it probably has.
 * 2. If a node that was up serves none of them, as in a brief outage, the request is repeated as it is (`REPEAT_AFTER_MS`).
 * 3. If some or all calls of a batch have failed and a retry may help, the first of them is sent alone, as a *probe*:
 *
 *      the probe                          the cause               what follows
 *      hits the rate limit                the rate                a pause, and the probe again
 *      succeeds, or gets another error    the batch's size        smaller batches, also for later lists
 *      gets the same error as before      the call, or the node   the error is that call's answer
 *
 * 4. If a single call fails as in an outage, and its batch served nothing either, all unanswered calls get that failure.
 *
 * For example, a node takes 30 calls in a batch, and refuses larger batches without naming its limit. Of 100 calls, the batch
 * of 100 fails and its probe succeeds. So do the batch of 50 and its probe. The other 98 calls go in batches of 25, and
 * later lists start with 25.
 *
 * Two errors are the same if their `wordsOf` are, which is the message without its numbers and hashes. errors.ts explains
 * the kinds of failure. A request that fails as a whole and is not retried fails the list, unless it held a single call.
 */
import { Clock, Effect, Result } from "effect"
import { isLongQuota, isTooLarge, mayBeOutage, mayPassAtOnce, type RpcFailure, wordsOf } from "./errors.ts"
import { half, LearnedLimit, RepeatedFailures } from "./learned-limit.ts"
import { type RateLimit, UnnamedQuota } from "./rate-limit.ts"
import type { Answer, Call, Dialect, Transport, Unread } from "./transport.ts"

const MAX_BATCH = 100

/** How often a denied call is repeated: at first, and once the node has served one that it had denied. */
const DENIAL_REPEATS = { trusted: 1, unreliable: 3 }

/** Concurrent requests for one list of calls, where a node takes no batches. */
const SINGLE_CALLS_AT_ONCE = 4

/** How often in a row a call waits for the rate limit before its failure is reported. */
const MAX_PAUSES = 4

/** How long an error is trusted without another check, after the call also got it when sent alone. */
const CONFIRMED_MS = 60_000

/** The waits before the repeats of a failed request. Together they take no longer than the wait before a read is retried. */
const REPEAT_AFTER_MS = [0, 50, 150]

/** The time from which a failure is slow. Its request is not repeated, because it may be too much work for the node. */
const SLOW_FAILURE_MS = 5000

/** A call and its answer; null until the answer is final. */
interface Slot {
  readonly call: Call
  answer: Answer | null
  /** How often the call was repeated because the node had denied what it probably has. */
  denials: number
}

/** The state of one list of calls. */
interface Job {
  readonly slots: ReadonlyArray<Slot>
  /** The largest batch for the remaining calls. */
  size: number
  /** The last batch, while the cause of its failure is unknown. The next request is then a probe. */
  failedBatch: FailedBatch | null
  /** The error that made the batches smaller. */
  sizeRefusal: RpcFailure | null
  /** Whether a retry was found worth it. That then holds for the rest of the list. */
  isRetrying: boolean
  /** How often the job has waited for the rate limit since the last answer. */
  pauses: number
  /** How often a request was repeated as it was, since the last answer. */
  repeats: number
  /** When the last request was sent, in ms since 1970. */
  sentAt: number
}

interface FailedBatch {
  readonly size: number
  /** How many of its calls succeeded. */
  readonly served: number
  /** The failures that may be due to the batch, and so are not final. */
  readonly failures: ReadonlyMap<Slot, RpcFailure>
  /** Whether there was one error for the whole request, instead of an answer for each call. */
  readonly failedAsWhole: boolean
}

const isUnanswered = ({ answer }: Slot): boolean => answer === null

const keyOfCall = (call: Call): string => JSON.stringify(call)

/** Identifies a request by its first call, which stays the same when the batch gets smaller. */
const keyOfRequest = (slots: ReadonlyArray<Slot>): string => keyOfCall(slots[0]!.call)

const hasOneMethod = (calls: ReadonlyArray<Call>): boolean => calls.every(({ method }) => method === calls[0]!.method)

/** Ends a job: every call that has no answer yet gets this failure. */
const giveUp = (job: Job, failure: RpcFailure): void => {
  for (const slot of job.slots) slot.answer ??= Result.fail(failure)
}

/** Whether this is the error for which the job has made its batches smaller. */
const isSizeRefusal = ({ sizeRefusal }: Job, failure: RpcFailure): boolean =>
  sizeRefusal !== null && wordsOf(sizeRefusal) === wordsOf(failure)

/** Sends calls to one node in requests that it accepts, and remembers its limits from one list of calls to the next. */
export class Batcher {
  readonly #send: Transport["send"]
  readonly #rate: RateLimit
  /** Recognises a rate limit whose message does not say that it is one. */
  readonly #unnamedQuota: UnnamedQuota
  readonly #isOnlyNode: boolean
  readonly #dialect: Dialect
  readonly #maxBatch: number
  /** The batch size that is known to work. From time to time it allows one larger batch, as a trial. */
  readonly #batchLimit = new LearnedLimit()
  readonly #repeatedFailures = new RepeatedFailures<string>()
  /** The size of the largest batch in which every call has succeeded. */
  #largestServed = 1
  /** Whether the node has served a call since repeats last failed. A node that is down gets no repeats. */
  #isUp = false
  /** The methods whose repeats have failed since they were last served, as at a node whose tracer alone is down. */
  readonly #downMethods = new Set<string>()
  /** The last error that a probe has shown to be the call's own. Until the given time, it needs no further probe. */
  #confirmedError = { callKey: "", words: "", until: 0 }

  readonly #isDoubtfulDenial: ((call: Call, answer: Answer) => boolean) | undefined
  #denialRepeats = DENIAL_REPEATS.trusted

  constructor(send: Transport["send"], rate: RateLimit, isOnlyNode: boolean, dialect: Dialect) {
    this.#send = send
    this.#rate = rate
    this.#isOnlyNode = isOnlyNode
    this.#dialect = dialect
    this.#isDoubtfulDenial = dialect.makeDenialCheck?.()
    this.#maxBatch = dialect.maxBatch ?? MAX_BATCH
    const askTrivialCall = rate.take(1).pipe(
      Effect.flatMap(() => Effect.flatten(send([dialect.trivialCall]))),
      Effect.flatMap(([answer]) => Effect.fromResult(answer!)),
    )
    this.#unnamedQuota = new UnnamedQuota(dialect.trivialCall, askTrivialCall)
  }

  /** How many calls one request is expected to hold. */
  get size(): number {
    return Math.min(this.#maxBatch, this.#batchLimit.known, this.#rate.maxBatch)
  }

  /**
   * Returns the answers to the calls, in their order. If the node takes no batches, a long list is sent in concurrent
   * parts. Calls of different methods are not, because their order matters (see `#keepFinalAnswers`).
   */
  batch(calls: ReadonlyArray<Call>): Unread {
    return Effect.suspend(() => {
      const partLength = Math.ceil(calls.length / SINGLE_CALLS_AT_ONCE)
      const isSentInParts = this.size <= 1 && partLength > 1 && hasOneMethod(calls)
      if (!isSentInParts) return Effect.flatten(this.ask(calls))

      const parts = Array.from({ length: SINGLE_CALLS_AT_ONCE }, (_, index) => {
        const start = index * partLength
        return Effect.flatten(this.ask(calls.slice(start, start + partLength)))
      })
      return Effect.map(Effect.all(parts, { concurrency: SINGLE_CALLS_AT_ONCE }), (answers) => answers.flat())
    })
  }

  /** Sends the first request. The returned effect reads its response and sends the others. */
  ask(calls: ReadonlyArray<Call>): Effect.Effect<Unread> {
    return Effect.suspend(() => {
      if (calls.length === 0) return Effect.succeed(Effect.succeed([]))
      const job: Job = {
        slots: calls.map((call): Slot => ({ call, answer: null, denials: 0 })),
        size: this.#maxBatch,
        failedBatch: null,
        sizeRefusal: null,
        isRetrying: false,
        pauses: 0,
        repeats: 0,
        sentAt: 0,
      }
      return Effect.map(this.#sendNext(job), (readResponse) => Effect.andThen(readResponse, this.#finish(job)))
    })
  }

  /** Sends requests until every call has an answer, and keeps the batch size that has worked for later lists. */
  readonly #finish = Effect.fnUntraced(function* (this: Batcher, job: Job) {
    while (job.slots.some(isUnanswered)) {
      const readResponse = yield* this.#sendNext(job)
      yield* readResponse
    }

    const { sizeRefusal, size } = job
    if (sizeRefusal !== null) {
      const isNamedByNode = sizeRefusal.batchLimit === size
      this.#batchLimit.lower(size, isNamedByNode)
      if (sizeRefusal.kind !== "quota") this.#repeatedFailures.cured(sizeRefusal)
    }

    const answers = job.slots.map(({ answer }) => answer!)
    // Slots that have waited are in the garbage collector's old generation. Even when unreachable, they would keep
    // megabytes of parsed answers alive until the next full collection.
    for (const slot of job.slots) slot.answer = null
    return answers
  })

  /** Sends the next batch or probe, and returns the effect that reads its response. */
  readonly #sendNext = Effect.fnUntraced(function* (this: Batcher, job: Job) {
    const unanswered = job.slots.filter(isUnanswered)
    const isProbe = job.failedBatch !== null
    const wanted = isProbe ? 1 : this.#batchLimit.take(Math.min(unanswered.length, job.size))
    const allowed = yield* this.#rate.take(wanted)
    const slots = unanswered.slice(0, allowed)
    job.sentAt = yield* Clock.currentTimeMillis
    const unread = yield* this.#send(slots.map(({ call }) => call))
    return this.#read(job, slots, unread)
  })

  /** Reads the response to one request. A call that is left without an answer is sent again. */
  readonly #read = Effect.fnUntraced(function* (this: Batcher, job: Job, slots: ReadonlyArray<Slot>, unread: Unread) {
    const response = yield* Effect.result(unread)
    const now = yield* Clock.currentTimeMillis
    const answers = Result.getOrElse(response, (failure) => slots.map((): Answer => Result.fail(failure)))
    const served = answers.filter(Result.isSuccess).length
    const firstSlot = slots[0]!
    const { method } = firstSlot.call

    this.#rate.answered(served, now)
    if (served > 0) {
      this.#noteServed(job, slots, served)
    } else if (this.#mayRepeat(job, method, answers, now)) {
      const waitMs = this.#takeRepeat(job, slots)
      if (waitMs === 0) return
      if (waitMs !== undefined) return yield* Effect.sleep(waitMs)
      this.#isUp = false
      this.#downMethods.add(method)
    }

    if (slots.length === 1) {
      const answer = yield* this.#unnamedQuota.check(firstSlot.call, answers[0]!, now)
      if (this.#repeatsDenial(firstSlot, answer)) return
      return this.#readSingle(job, firstSlot, answer, now)
    }

    if (served > 0) job.pauses = 0
    const failedAsWhole = Result.isFailure(response)
    if (failedAsWhole && !this.#shouldRetry(job, slots, response.failure, now)) return yield* response.failure
    const failures = this.#keepFinalAnswers(slots, answers, now)
    if (failures.size > 0) this.#prepareProbe(job, slots, { size: slots.length, served, failures, failedAsWhole }, now)
  })

  /** Whether a call is sent again because the node has denied what it probably has. */
  #repeatsDenial(slot: Slot, answer: Answer): boolean {
    if (this.#isDoubtfulDenial?.(slot.call, answer)) return slot.denials++ < this.#denialRepeats
    const isServed = Result.isSuccess(answer) && answer.success !== null
    if (isServed && slot.denials > 0) this.#denialRepeats = DENIAL_REPEATS.unreliable
    return false
  }

  /** Notes that the node has served at least one call of a request. */
  #noteServed(job: Job, slots: ReadonlyArray<Slot>, served: number): void {
    this.#unnamedQuota.answered()
    this.#isUp = true
    this.#downMethods.delete(slots[0]!.call.method)
    job.repeats = 0
    if (served !== slots.length) return

    this.#batchLimit.accepted(served)
    this.#largestServed = Math.max(this.#largestServed, served)
    this.#repeatedFailures.succeeded(keyOfRequest(slots), served)
  }

  /**
   * Whether a failed request may succeed as it is, as when the node's work queue was full. Callers can only repeat a whole
   * read, so without this a read of three requests would never succeed at a node that refuses every third request.
   */
  #mayRepeat(job: Job, method: string, answers: ReadonlyArray<Answer>, now: number): boolean {
    if (!this.#isUp || this.#downMethods.has(method)) return false
    const isTestingSize = job.isRetrying || job.sizeRefusal !== null || answers.length > this.#batchLimit.known
    const wasSlow = now - job.sentAt >= SLOW_FAILURE_MS
    if (isTestingSize || wasSlow || this.#unnamedQuota.isRecognised(now)) return false
    return answers.every((answer) => Result.isFailure(answer) && mayPassAtOnce(answer.failure))
  }

  /** Counts a repeat, and returns the wait before it in ms. Undefined if the repeats are used up. */
  #takeRepeat(job: Job, slots: ReadonlyArray<Slot>): number | undefined {
    // One repeat is enough if the caller can try another node, or a shorter range of blocks.
    const hasAlternative = !this.#isOnlyNode || slots.some(({ call }) => this.#dialect.spansBlocks?.(call))
    if (hasAlternative && job.repeats > 0) return undefined
    const waitMs = REPEAT_AFTER_MS[job.repeats]
    job.repeats++
    return waitMs
  }

  /**
   * Whether to send failed calls to this node again. If not, the caller reports the failure, and waits or asks another
   * node.
   */
  #shouldRetry(job: Job, slots: ReadonlyArray<Slot>, failure: RpcFailure, now: number): boolean {
    // A retry frees no memory for reading ahead, and gives the node no block that it lacks.
    if (failure.kind === "allowance" || failure.kind === "missing") return false
    if (job.isRetrying || failure.batchLimit !== undefined) return true

    // What looks like an outage may still be the size, if the same request keeps failing.
    job.isRetrying =
      this.#isRetryPromising(failure, slots.length, now) ||
      this.#repeatedFailures.failed(keyOfRequest(slots), slots.length, failure)
    return job.isRetrying
  }

  /** Whether a retry is worth it at the first failure of a request with `size` calls. */
  #isRetryPromising(failure: RpcFailure, size: number, now: number): boolean {
    if (failure.kind === "quota") {
      const prefersWaiting = this.#isOnlyNode || this.#rate.isLearned(now)
      return prefersWaiting && !isLongQuota(failure)
    }
    const wasTrialOfSize = size > this.#batchLimit.known
    return !mayBeOutage(failure) || wasTrialOfSize
  }

  /**
   * Keeps the answers of a batch that need no second request, and returns the failures that do.
   *
   * Callers rely on the order of calls with different methods. For example, a header that is read after some logs shows
   * which fork those logs came from. So if a call is sent again, the later calls of other methods are sent again too, even
   * though they have succeeded. Once calls of two methods are sent again, so are all the calls after them.
   */
  #keepFinalAnswers(slots: ReadonlyArray<Slot>, answers: ReadonlyArray<Answer>, now: number): FailedBatch["failures"] {
    const failures = new Map<Slot, RpcFailure>()
    const resentMethods = new Set<string>()
    const lastServed = answers.findLastIndex(Result.isSuccess)
    for (const [index, slot] of slots.entries()) {
      const answer = answers[index]!
      const { method } = slot.call
      const isInDoubt = Result.isFailure(answer) && !this.#isOwnError(answer.failure, slot.call, index, lastServed, now)
      if (isInDoubt) failures.set(slot, answer.failure)

      const isDenied = this.#repeatsDenial(slot, answer)
      const isInOrder = resentMethods.size === 0 || (resentMethods.size === 1 && resentMethods.has(method))
      if (isInOrder && !isInDoubt && !isDenied) slot.answer = answer
      else resentMethods.add(method)
    }
    return failures
  }

  /**
   * Whether an error in a batch is known to be the call's own, without a probe.
   *
   * @param index the call's place in the batch
   * @param lastServed the place of the last call that succeeded, or -1 if none did
   */
  #isOwnError(failure: RpcFailure, call: Call, index: number, lastServed: number, now: number): boolean {
    if (failure.kind === "missing") return true
    const mayConcernBatch = lastServed === -1 || failure.kind === "quota" || failure.batchLimit !== undefined
    if (mayConcernBatch) return false

    // A node that cuts a batch short serves none of its later calls.
    const isLaterCallServed = index < lastServed
    if (this.#dialect.spansBlocks?.(call) && (isLaterCallServed || isTooLarge(failure))) return true

    const { callKey, words, until } = this.#confirmedError
    return now < until && wordsOf(failure) === words && callKey === keyOfCall(call)
  }

  /** Makes the next request a probe, after the wait that the node asks for. A rate limit may end the job instead. */
  #prepareProbe(job: Job, slots: ReadonlyArray<Slot>, batch: FailedBatch, now: number): void {
    const failure = batch.failures.values().next().value!
    if (failure.kind === "quota") {
      // For a batch that failed as a whole, `#read` has already decided to retry.
      if (!batch.failedAsWhole && !this.#shouldRetry(job, slots, failure, now)) return giveUp(job, failure)
      if (failure.retryAfterMs !== undefined) {
        // After the wait, the probe succeeds under a batch limit and a rate limit alike. So what the node has served
        // before decides which it is.
        const isRateLimit = batch.served > 0 || batch.size <= this.#largestServed
        if (isRateLimit) this.#pauseForRate(job, slots[0]!, failure, now)
        else this.#rate.pause(now, failure.retryAfterMs)
      }
    }
    job.failedBatch = batch
  }

  /** Reads the answer to a request with one call, which may be a probe. It is final unless it is a rate limit. */
  #readSingle(job: Job, slot: Slot, answer: Answer, now: number): void {
    const failure = Result.isFailure(answer) ? answer.failure : null
    if (failure?.kind === "quota") return this.#pauseForRate(job, slot, failure, now)

    // After a pause for the rate limit, an answer says nothing about the batch before it.
    const probedBatch = job.pauses === 0 ? job.failedBatch : null
    job.failedBatch = null
    job.pauses = 0
    slot.answer = answer
    if (probedBatch !== null) this.#learnFromProbe(job, probedBatch, slot, failure, now)
    if (failure === null) return

    // An earlier batch has failed because it held this call, and not because of its size.
    if (isSizeRefusal(job, failure)) job.sizeRefusal = null

    const hasBatchServed = probedBatch !== null && probedBatch.served > 0
    const seemsDown = mayBeOutage(failure) && !hasBatchServed
    if (failure.kind === "allowance" || seemsDown) giveUp(job, failure)
  }

  /**
   * Compares how a call has fared alone and in its batch.
   *
   * @param failureAlone null if the probe has succeeded
   */
  #learnFromProbe(job: Job, batch: FailedBatch, probe: Slot, failureAlone: RpcFailure | null, now: number): void {
    const failureInBatch = batch.failures.get(probe)!
    const words = wordsOf(failureInBatch)
    const failsAlike = failureAlone !== null && wordsOf(failureAlone) === words
    if (!failsAlike) return this.#shrink(job, batch, failureInBatch)

    if (batch.failedAsWhole) {
      // One bad call fails a whole request here, and there may be more. Smaller batches find them, for this list only.
      job.size = half(batch.size)
      return
    }

    // The other calls with the same error need no probe of their own.
    for (const [slot, failure] of batch.failures) {
      if (wordsOf(failure) === words) slot.answer ??= Result.fail(failure)
    }
    if (!mayBeOutage(failureInBatch) && batch.failures.size === 1)
      this.#confirmedError = { callKey: keyOfCall(probe.call), words, until: now + CONFIRMED_MS }
  }

  /**
   * Makes the job's batches smaller than one that was refused. The new size is the first of these that is smaller: the limit
   * that the node has named, the number of calls that it has served, the size that has worked before, and half the batch.
   */
  #shrink(job: Job, { size, served }: FailedBatch, refusal: RpcFailure): void {
    const candidates = [refusal.batchLimit ?? 0, served, this.#batchLimit.known]
    job.size = candidates.find((candidate) => candidate > 0 && candidate < size) ?? half(size)
    job.sizeRefusal = refusal
  }

  /** Handles a refusal that is about the rate and not about the batch: it delays the next request, or ends the job. */
  #pauseForRate(job: Job, slot: Slot, failure: RpcFailure, now: number): void {
    if (isSizeRefusal(job, failure)) {
      // The batches were made smaller for what has turned out to be the rate limit.
      job.sizeRefusal = null
      job.size = this.#maxBatch
    }
    if (!this.#shouldRetry(job, [slot], failure, now)) return giveUp(job, failure)

    this.#rate.refused(now, failure.retryAfterMs)
    if (this.#rate.isExhausted) return giveUp(job, failure)
    job.pauses++
    if (job.pauses > MAX_PAUSES) giveUp(job, failure)
  }
}
