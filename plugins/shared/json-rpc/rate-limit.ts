import { Clock, Context, Effect, Result, Semaphore } from "effect"
import { LONGEST_RETRY_AFTER_MS } from "./backoff.ts"
import { RpcFailure, wordsOf } from "./errors.ts"
import type { Answer, Call } from "./transport.ts"

/**
 * The window in which calls are counted: a second, plus a margin because requests do not all take equally long to
 * arrive.
 */
const WINDOW_MS = 1050

/** How long a learned rate stays unchanged after the last refusal. It then rises, and is finally forgotten. */
const KEEP_MS = 4000
const DOUBLE_MS = 5000
const FORGET_MS = 30_000

/** The share of the rate that is never lent, so that a burst of the network finds capacity. */
const RESERVE = 1 / 5

/** The network's busiest window is reserved for it for this long, which covers the time between blocks. */
const PEAK_MS = 15_000

/** A network that was idle this recently fills its rate with polls, if at all. It lends at least `SPARE_WHILE_IDLE`. */
const IDLE_MS = 3000
const SPARE_WHILE_IDLE = 1 / 4

/**
 * How long a borrower waits for one call under a learned rate. A network can fill a very low rate for an hour, as with the
 * past of new monitors, and no inspection would finish meanwhile.
 */
const LONGEST_SPARE_WAIT_MS = 5000

/** How often a borrower looks whether its share has grown. */
const SPARE_CHECK_MS = 100

const IsUrgent = Context.Reference<boolean>("blockwatcher/json-rpc/IsUrgent", { defaultValue: () => false })

/** Lets calls pass those that wait for the rate limit, which still holds. Behind a long read, a head would be stale. */
export const urgently = <A, E>(calls: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.provideService(calls, IsUrgent, true)

const IsBackground = Context.Reference<boolean>("blockwatcher/json-rpc/IsBackground", { defaultValue: () => false })

/**
 * Lets calls wait for the rate limit in a queue of their own, so that a call for a new block waits for at most one of
 * them. Unlike calls that are sent `sparingly`, they use all of the rate that is left.
 */
export const inBackground = <A, E>(calls: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.provideService(calls, IsBackground, true)

/** Paces the requests of work beside the network's own. */
export interface Meter {
  readonly ready: Effect.Effect<void>
  readonly sent: (calls: number, now: number) => void
}

export const SpareMeter = Context.Reference<Meter | null>("blockwatcher/json-rpc/SpareMeter", {
  defaultValue: () => null,
})

/** Sends calls only as far as the network does not need the rate itself. */
export const sparingly = <A, E>(calls: Effect.Effect<A, E>, meter: Meter): Effect.Effect<A, E> =>
  Effect.provideService(calls, SpareMeter, meter)

/** Counts the calls of the last window. */
class RecentCalls {
  readonly #requests: Array<{ readonly expires: number; readonly calls: number }> = []
  #count = 0

  add(calls: number, now: number): void {
    this.#count = this.count(now) + calls
    this.#requests.push({ expires: now + WINDOW_MS, calls })
  }

  count(now: number): number {
    while (this.nextExpiry <= now) this.#count -= this.#requests.shift()!.calls
    return this.#count
  }

  get nextExpiry(): number {
    return this.#requests[0]?.expires ?? Number.POSITIVE_INFINITY
  }
}

/** Keeps the calls to one node within `requests_per_second`, and within the rate that its refusals show. */
export class RateLimit {
  readonly #configured: number
  readonly #mutex = Semaphore.makeUnsafe(1)
  /** Only the call that holds the mutex waits here, and urgent ones. */
  readonly #front = Semaphore.makeUnsafe(1)
  /** Calls that are sent `inBackground` wait here first, so that only one of them at a time waits for the mutex. */
  readonly #backgroundMutex = Semaphore.makeUnsafe(1)
  readonly #sent = new RecentCalls()
  readonly #answered = new RecentCalls()
  #learned = Number.POSITIVE_INFINITY
  #refusedAt = Number.NEGATIVE_INFINITY
  #hasAnswered = true
  #isExhausted = false
  #notBefore = 0
  #lender: ((wanted: number) => Effect.Effect<number>) | null = null
  readonly #spareMutex = Semaphore.makeUnsafe(1)
  /** The part of `#sent` that was lent. */
  readonly #lent = new RecentCalls()
  #spareNotBefore = 0
  #peak = { calls: 0, until: 0 }
  #idleUntil = 0

  /** A limit that sends only what the `takeSpare` of another grants. */
  static within(lender: (wanted: number) => Effect.Effect<number>): RateLimit {
    const limit = new RateLimit()
    limit.#lender = lender
    return limit
  }

  constructor(perSecond = Number.POSITIVE_INFINITY) {
    this.#configured = perSecond
  }

  /** The largest batch that `requests_per_second` allows. */
  get maxBatch(): number {
    return Math.max(1, Math.floor(this.#configured))
  }

  /** Whether the node refused again after a pause, without any answer in between. */
  get isExhausted(): boolean {
    return this.#isExhausted
  }

  /** When the node last refused a call for its rate, in ms since 1970. */
  get refusedAt(): number {
    return this.#refusedAt
  }

  /** Whether a learned rate applies. */
  isLearned(now: number): boolean {
    return Number.isFinite(this.#learnedAt(now))
  }

  #learnedAt(now: number): number {
    const since = now - this.#refusedAt
    if (since >= FORGET_MS) return Number.POSITIVE_INFINITY
    return Math.floor(this.#learned * 2 ** (Math.max(0, since - KEEP_MS) / DOUBLE_MS))
  }

  /** Waits until a request may be sent, and returns how many of the `wanted` calls it may contain. */
  take(wanted: number): Effect.Effect<number> {
    const taken = this.#take(wanted, false)
    if (this.#lender !== null) return this.#mutex.withPermit(Effect.flatMap(taken, this.#lender))
    const atFront = this.#front.withPermit(taken)
    const inTurn = this.#mutex.withPermit(atFront)
    const usual = IsBackground.use((isBackground) => (isBackground ? this.#backgroundMutex.withPermit(inTurn) : inTurn))
    const own = IsUrgent.use((isUrgent) => (isUrgent ? atFront : usual))
    return SpareMeter.use((meter) => (meter === null ? own : this.#takeMetered(wanted, meter)))
  }

  readonly #takeMetered = Effect.fnUntraced(function* (this: RateLimit, wanted: number, meter: Meter) {
    yield* meter.ready
    const calls = yield* this.takeSpare(wanted)
    meter.sent(calls, yield* Clock.currentTimeMillis)
    return calls
  })

  /**
   * Waits until a backtest may send a request, and returns how many of the `wanted` calls it may contain. It gets what
   * the network has not needed lately, and next to nothing while that catches up.
   */
  takeSpare(wanted: number): Effect.Effect<number> {
    return this.#spareMutex.withPermit(this.#takeSpare(wanted))
  }

  /** Notes that the network has read all that there is. */
  idle(now: number): void {
    this.#idleUntil = now + IDLE_MS
  }

  #limitAt(now: number): number {
    return Math.min(this.maxBatch, this.#learnedAt(now))
  }

  #peakAt(now: number): number {
    const calls = this.#sent.count(now) - this.#lent.count(now)
    if (calls >= this.#peak.calls || now >= this.#peak.until) this.#peak = { calls, until: now + PEAK_MS }
    return this.#peak.calls
  }

  /** How many calls of a window may be lent. */
  #spareAt(now: number): number {
    const limit = this.#limitAt(now)
    if (!Number.isFinite(limit)) return limit
    const unused = limit - Math.max(Math.floor(limit * RESERVE), this.#peakAt(now))
    return now < this.#idleUntil ? Math.max(unused, 1, Math.floor(limit * SPARE_WHILE_IDLE)) : unused
  }

  readonly #takeSpare = Effect.fnUntraced(function* (this: RateLimit, wanted: number) {
    const overdueAt = (yield* Clock.currentTimeMillis) + LONGEST_SPARE_WAIT_MS
    for (;;) {
      const now = yield* Clock.currentTimeMillis
      const spare = Math.max(this.#spareAt(now), now >= overdueAt && this.isLearned(now) ? 1 : 0)
      const calls = Math.min(wanted, spare)
      const dueIn = this.#spareNotBefore - now
      if (dueIn > 0) yield* Effect.sleep(dueIn)
      else if (calls > 0 && this.#lent.count(now) + calls <= spare)
        return yield* this.#mutex.withPermit(this.#take(calls, true))
      else yield* Effect.sleep(Math.min(SPARE_CHECK_MS, this.#lent.nextExpiry - now))
    }
  })

  readonly #take = Effect.fnUntraced(function* (this: RateLimit, wanted: number, isLent: boolean) {
    for (;;) {
      const now = yield* Clock.currentTimeMillis
      const limit = this.#limitAt(now)
      const capacity = limit - this.#sent.count(now)
      // Calls that fit into one request wait until they can go together.
      const calls = wanted <= limit ? wanted : Math.max(1, capacity)
      if (now < this.#notBefore) yield* Effect.sleep(this.#notBefore - now)
      else if (calls > capacity) yield* Effect.sleep(this.#sent.nextExpiry - now)
      else {
        this.#sent.add(calls, now)
        // Without a configured rate nothing may depend on the clock, which can be set back.
        const next = Number.isFinite(this.#configured) ? now + (1000 * calls) / this.#configured : 0
        if (isLent) {
          this.#lent.add(calls, now)
          this.#spareNotBefore = next
        } else this.#peakAt(now)
        // Lent calls do not postpone the network's, unless the rate is too low for a window to enforce it.
        if (!isLent || this.#configured < 1) this.#notBefore = next
        return calls
      }
    }
  })

  answered(calls: number, now: number): void {
    if (calls === 0) return
    this.#answered.add(calls, now)
    this.#hasAnswered = true
    this.#isExhausted = false
  }

  /** Pauses all requests. One refusal or a used-up quota says nothing about the rate; refusals between answers do. */
  refused(now: number, retryAfterMs = 0): void {
    const since = now - this.#refusedAt
    if (since >= WINDOW_MS) {
      if (since >= FORGET_MS) this.#learned = Number.POSITIVE_INFINITY
      // Some nodes count refused calls too, so the answered ones alone may be far below the limit.
      else if (this.#hasAnswered) this.#learned = Math.max(1, this.#answered.count(now), this.#sent.count(now) >> 1)
      this.#isExhausted = !this.#hasAnswered
      this.#hasAnswered = false
      this.#refusedAt = now
    }
    this.pause(now, Math.max(retryAfterMs, this.#refusedAt + WINDOW_MS - now))
  }

  pause(now: number, ms: number): void {
    this.#notBefore = Math.max(this.#notBefore, now + Math.min(ms, LONGEST_RETRY_AFTER_MS))
  }
}

/** How often an error must follow answers before it is checked. */
const OCCURRENCES = 3

/** How long a count, or the result of a check, is kept. */
const VALID_MS = 60_000

const withoutMethod = (failure: RpcFailure, { method }: Call): string => wordsOf(failure).replaceAll(method, "")

/**
 * Recognises a rate limit with an unknown message. Unlike an outage, the error recurs between successful answers.
 * Unlike an error about one call, it also hits a trivial call.
 */
export class UnnamedQuota {
  readonly #trivialCall: Call
  readonly #askTrivial: Effect.Effect<unknown, RpcFailure>
  #error = { words: "", count: 0, isQuota: false, until: 0 }
  #hasAnswered = false

  constructor(trivialCall: Call, askTrivial: Effect.Effect<unknown, RpcFailure>) {
    this.#askTrivial = askTrivial
    this.#trivialCall = trivialCall
  }

  answered(): void {
    this.#hasAnswered = true
  }

  isRecognised(now: number): boolean {
    return this.#error.isQuota && now < this.#error.until
  }

  /** Returns the answer to a single call, with the kind `quota` if its error is such a rate limit. */
  readonly check = Effect.fnUntraced(function* (
    this: UnnamedQuota,
    call: Call,
    answer: Answer,
    now: number,
  ): Effect.fn.Return<Answer> {
    if (Result.isSuccess(answer)) return answer
    const { failure } = answer
    if (failure.kind !== "refused" && failure.kind !== "overload") return answer
    const words = withoutMethod(failure, call)
    if (words !== this.#error.words || now >= this.#error.until)
      this.#error = { words, count: 0, isQuota: false, until: now + VALID_MS }
    const error = this.#error
    const followsAnswer = this.#hasAnswered
    this.#hasAnswered = false
    if (error.isQuota) error.until = now + VALID_MS
    // The check is repeated whenever the count doubles: the trivial call may have come just after the limit ended.
    else if (followsAnswer && Number.isInteger(Math.log2(++error.count / OCCURRENCES))) {
      const trivial = yield* Effect.result(this.#askTrivial)
      error.isQuota = Result.isFailure(trivial) && withoutMethod(trivial.failure, this.#trivialCall) === words
    }
    return error.isQuota ? Result.fail(new RpcFailure({ ...failure, kind: "quota" })) : answer
  })
}
