import { Clock, Effect, Result } from "effect"
import { isLongQuota, isTooLarge, mayBeOutage, mayPassAtOnce, type RpcFailure, wordsOf } from "./errors.ts"
import { half, LearnedLimit, RepeatedFailures } from "./learned-limit.ts"
import { type RateLimit, UnnamedQuota } from "./rate-limit.ts"
import { type Answer, type Call, type Dialect, type Transport, type Unread } from "./transport.ts"

const MAX_BATCH = 100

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
}

/** The state of one list of calls. */
interface Job {
  readonly slots: ReadonlyArray<Slot>
  /** The largest batch for the remaining calls. */
  size: number
  /** The last batch, if it failed in a way that has to be checked with a single call. */
  suspect: Suspect | null
  /** The error that made the batches smaller. */
  refusal: RpcFailure | null
  isRetrying: boolean
  /** How often the job has waited for the rate limit since the last answer. */
  pauses: number
  /** How often a request was repeated as it was, since the last answer. */
  repeats: number
  sentAt: number
}

interface Suspect {
  readonly size: number
  readonly served: number
  readonly failures: ReadonlyMap<Slot, RpcFailure>
  /** Whether there was one error for the whole request. */
  readonly isWhole: boolean
}

const isOpen = ({ answer }: Slot): boolean => answer === null

const keyOf = (slots: ReadonlyArray<Slot>): string => JSON.stringify(slots[0]!.call)

const giveUp = (job: Job, failure: RpcFailure): void => {
  for (const slot of job.slots) slot.answer ??= Result.fail(failure)
}

/**
 * Sends calls in requests that the node accepts. Nodes refuse batches in too many ways to go by the message, so the first
 * call that failed is sent again alone. If that helps, the batch was too large. If not, the error is the call's own, a
 * rate limit or an outage.
 */
export class Batcher {
  readonly #send: Transport["send"]
  readonly #rate: RateLimit
  readonly #unnamed: UnnamedQuota
  readonly #isOnlyNode: boolean
  readonly #dialect: Dialect
  readonly #maxBatch: number
  readonly #limit = new LearnedLimit()
  readonly #repeated = new RepeatedFailures<string>()
  #largestServed = 1
  /** Whether the node has served a call since repeats last failed. A node that is down gets none. */
  #isUp = false
  /** The methods whose repeats have failed since they were last served, as at a node whose tracer alone is down. */
  readonly #downMethods = new Set<string>()
  #confirmed = { key: "", words: "", until: 0 }

  constructor(send: Transport["send"], rate: RateLimit, isOnlyNode: boolean, dialect: Dialect) {
    this.#send = send
    this.#rate = rate
    this.#dialect = dialect
    this.#maxBatch = dialect.maxBatch ?? MAX_BATCH
    this.#unnamed = new UnnamedQuota(
      dialect.trivialCall,
      this.#rate.take(1).pipe(
        Effect.flatMap(() => Effect.flatten(send([dialect.trivialCall]))),
        Effect.flatMap(([answer]) => Effect.fromResult(answer!)),
      ),
    )
    this.#isOnlyNode = isOnlyNode
  }

  get size(): number {
    return Math.min(this.#maxBatch, this.#limit.known, this.#rate.maxBatch)
  }

  batch(calls: ReadonlyArray<Call>): Unread {
    return Effect.suspend(() => {
      const length = Math.ceil(calls.length / SINGLE_CALLS_AT_ONCE)
      if (this.size > 1 || length <= 1 || calls.some(({ method }) => method !== calls[0]!.method))
        return Effect.flatten(this.ask(calls))
      const parts = Array.from({ length: SINGLE_CALLS_AT_ONCE }, (_, i) =>
        Effect.flatten(this.ask(calls.slice(i * length, (i + 1) * length))),
      )
      return Effect.map(Effect.all(parts, { concurrency: SINGLE_CALLS_AT_ONCE }), (answers) => answers.flat())
    })
  }

  /** Sends the first request. The returned effect reads its response and sends the others. */
  ask(calls: ReadonlyArray<Call>): Effect.Effect<Unread> {
    return Effect.suspend(() => {
      if (calls.length === 0) return Effect.succeed(Effect.succeed([]))
      const slots = calls.map((call): Slot => ({ call, answer: null }))
      const job: Job = {
        slots,
        size: this.#maxBatch,
        suspect: null,
        refusal: null,
        isRetrying: false,
        pauses: 0,
        repeats: 0,
        sentAt: 0,
      }
      return Effect.map(this.#sendNext(job), (read) => Effect.andThen(read, this.#finish(job)))
    })
  }

  readonly #finish = Effect.fnUntraced(function* (this: Batcher, job: Job) {
    while (job.slots.some(isOpen)) yield* yield* this.#sendNext(job)
    const { refusal, size } = job
    if (refusal !== null) {
      this.#limit.lower(size, refusal.batchLimit === size)
      if (refusal.kind !== "quota") this.#repeated.cured(refusal)
    }
    const answers = job.slots.map(({ answer }) => answer!)
    // Slots that waited are in the old generation, where even dead ones would keep megabytes of parsed answers alive.
    for (const slot of job.slots) slot.answer = null
    return answers
  })

  readonly #sendNext = Effect.fnUntraced(function* (this: Batcher, job: Job) {
    const open = job.slots.filter(isOpen)
    const wanted = job.suspect === null ? this.#limit.take(Math.min(open.length, job.size)) : 1
    const slots = open.slice(0, yield* this.#rate.take(wanted))
    job.sentAt = yield* Clock.currentTimeMillis
    return this.#read(job, slots, yield* this.#send(slots.map(({ call }) => call)))
  })

  readonly #read = Effect.fnUntraced(function* (this: Batcher, job: Job, slots: ReadonlyArray<Slot>, unread: Unread) {
    const response = yield* Effect.result(unread)
    const now = yield* Clock.currentTimeMillis
    const answers = Result.getOrElse(response, (failure) => slots.map((): Answer => Result.fail(failure)))
    const served = answers.filter(Result.isSuccess).length
    this.#rate.answered(served, now)
    const { method } = slots[0]!.call
    if (served > 0) {
      this.#unnamed.answered()
      this.#isUp = true
      this.#downMethods.delete(method)
      job.repeats = 0
    } else if (!this.#downMethods.has(method) && this.#mayRepeat(job, answers, now)) {
      // One repeat is enough where another node or a shorter range may help.
      const hasAlternative = !this.#isOnlyNode || slots.some(({ call }) => this.#dialect.spansBlocks?.(call))
      const waitMs = hasAlternative && job.repeats > 0 ? undefined : REPEAT_AFTER_MS[job.repeats++]
      if (waitMs !== undefined) return yield* waitMs === 0 ? Effect.void : Effect.sleep(waitMs)
      this.#isUp = false
      this.#downMethods.add(method)
    }
    if (served === slots.length) {
      this.#limit.accepted(served)
      this.#largestServed = Math.max(this.#largestServed, served)
      this.#repeated.succeeded(keyOf(slots), served)
    }
    if (slots.length === 1)
      return this.#readSingle(job, slots[0]!, yield* this.#unnamed.check(slots[0]!.call, answers[0]!, now), now)
    if (served > 0) job.pauses = 0
    const isWhole = Result.isFailure(response)
    if (isWhole && !this.#shouldRetry(job, slots, response.failure, now)) return yield* response.failure
    const failures = this.#keepFinal(slots, answers, now)
    const [first] = failures.values()
    if (first === undefined) return
    if (first.kind === "quota") {
      if (!isWhole && !this.#shouldRetry(job, slots, first, now)) return giveUp(job, first)
      if (first.retryAfterMs !== undefined) {
        // After the wait a single call succeeds under a batch limit and a rate limit alike, so earlier batches decide
        // which it is.
        if (served > 0 || slots.length <= this.#largestServed) this.#pause(job, slots[0]!, first, now)
        else this.#rate.pause(now, first.retryAfterMs)
      }
    }
    job.suspect = { size: slots.length, served, failures, isWhole }
  })

  /**
   * Whether a failed request may succeed as it is, as when the node's work queue was full. Callers can only repeat a whole
   * read, and one of three requests would never end at a node that refuses every third.
   */
  #mayRepeat(job: Job, answers: ReadonlyArray<Answer>, now: number): boolean {
    const testsSize = job.isRetrying || job.refusal !== null || answers.length > this.#limit.known
    if (!this.#isUp || testsSize || this.#unnamed.isRecognised(now) || now - job.sentAt >= SLOW_FAILURE_MS) return false
    return answers.every((answer) => Result.isFailure(answer) && mayPassAtOnce(answer.failure))
  }

  /**
   * Whether to send failed calls to this node again. If not, the caller reports the failure, and waits or asks another
   * node.
   */
  #shouldRetry(job: Job, slots: ReadonlyArray<Slot>, failure: RpcFailure, now: number): boolean {
    const { kind } = failure
    if (kind === "allowance" || kind === "missing") return false
    if (job.isRetrying || failure.batchLimit !== undefined) return true
    const isWorthIt =
      kind === "quota"
        ? !isLongQuota(failure) && (this.#isOnlyNode || this.#rate.isLearned(now))
        : !mayBeOutage(failure) || slots.length > this.#limit.known
    job.isRetrying = isWorthIt || this.#repeated.failed(keyOf(slots), slots.length, failure)
    return job.isRetrying
  }

  /** Keeps the answers that need no second request, and returns the failures that do. */
  #keepFinal(slots: ReadonlyArray<Slot>, answers: ReadonlyArray<Answer>, now: number): Suspect["failures"] {
    const failures = new Map<Slot, RpcFailure>()
    const repeatedMethods = new Set<string>()
    const lastServed = answers.findLastIndex(Result.isSuccess)
    const isOwn = (failure: RpcFailure, call: Call, i: number): boolean => {
      if (failure.kind === "missing") return true
      if (lastServed === -1 || failure.kind === "quota" || failure.batchLimit !== undefined) return false
      if (this.#dialect.spansBlocks?.(call) && (i < lastServed || isTooLarge(failure))) return true
      const { key, words, until } = this.#confirmed
      return now < until && wordsOf(failure) === words && key === JSON.stringify(call)
    }
    for (const [i, slot] of slots.entries()) {
      const answer = answers[i]!
      const { method } = slot.call
      if (Result.isFailure(answer) && !isOwn(answer.failure, slot.call, i)) failures.set(slot, answer.failure)
      // One answer, such as a header, can vouch for another only if the node gave them in the order of the calls.
      const isInOrder = repeatedMethods.size === (repeatedMethods.has(method) ? 1 : 0)
      if (isInOrder && !failures.has(slot)) slot.answer = answer
      else repeatedMethods.add(method)
    }
    return failures
  }

  #readSingle(job: Job, slot: Slot, answer: Answer, now: number): void {
    const failure = Result.isFailure(answer) ? answer.failure : null
    if (failure?.kind === "quota") return this.#pause(job, slot, failure, now)
    // After a pause, an answer says nothing about the batch before it.
    const suspect = job.pauses === 0 ? job.suspect : null
    job.suspect = null
    job.pauses = 0
    slot.answer = answer
    const words = failure === null ? null : wordsOf(failure)
    if (suspect !== null) {
      const inBatch = suspect.failures.get(slot)!
      if (wordsOf(inBatch) !== words) this.#shrink(job, suspect, inBatch)
      else if (suspect.isWhole) job.size = half(suspect.size)
      else {
        for (const [other, its] of suspect.failures) if (wordsOf(its) === words) other.answer ??= Result.fail(its)
        if (!mayBeOutage(inBatch) && suspect.failures.size === 1)
          this.#confirmed = { key: keyOf([slot]), words, until: now + CONFIRMED_MS }
      }
    }
    if (failure === null) return
    // This call made its batch fail, not the size.
    if (job.refusal !== null && wordsOf(job.refusal) === words) job.refusal = null
    if (failure.kind === "allowance" || (mayBeOutage(failure) && (suspect?.served ?? 0) === 0)) giveUp(job, failure)
  }

  #shrink(job: Job, { size, served }: Suspect, refusal: RpcFailure): void {
    const candidates = [refusal.batchLimit ?? 0, served, this.#limit.known]
    job.size = candidates.find((calls) => calls > 0 && calls < size) ?? half(size)
    job.refusal = refusal
  }

  /** Handles a refusal that is about the rate and not about the batch. */
  #pause(job: Job, slot: Slot, failure: RpcFailure, now: number): void {
    if (job.refusal !== null && wordsOf(job.refusal) === wordsOf(failure)) {
      job.refusal = null
      job.size = this.#maxBatch
    }
    if (!this.#shouldRetry(job, [slot], failure, now)) return giveUp(job, failure)
    this.#rate.refused(now, failure.retryAfterMs)
    if (this.#rate.isExhausted || ++job.pauses > MAX_PAUSES) giveUp(job, failure)
  }
}
