import { Cause, Clock, Effect, Exit, Fiber, Random, type Tracer } from "effect"
import type { Retry } from "../model/policy.ts"
import type { ResetEvent, SinkEvent } from "../model/sink-event.ts"
import { type DeliveryError, Transient } from "../plugin/error.ts"
import type { Delivery, Sink } from "../plugin/sink.ts"
import { inSpan, isTraced, type SpanOptions } from "../plugin/tracing.ts"
import { backoffMs } from "./backoff.ts"
import type { Draining } from "./draining.ts"
import type { HeldLease } from "../ownership/held-lease.ts"
import { isUnauthorized, type SinkSecret } from "./sink-secret.ts"

/** How the attempts of one delivery ended. */
export type DeliveryResult =
  | { readonly _tag: "Delivered"; readonly attempts: number }
  /**
   * `rejected`: the error was permanent; otherwise the retries ran out. `failure` is the last attempt's error, if any.
   */
  | {
      readonly _tag: "Dead"
      readonly attempts: number
      readonly reason: string
      readonly rejected: boolean
      readonly failure: DeliveryError | null
    }
  /** A drain began. There is no outcome, and the row stays undelivered. */
  | { readonly _tag: "GivenUp"; readonly attempts: number }

/** The dead-letter reason for an error, prefixed with its class. */
export const reasonOf = (error: DeliveryError): string => {
  switch (error._tag) {
    case "Transient":
      return `transient: ${error.reason}`
    case "RateLimited":
      return `rate_limited: ${error.reason}`
    case "Permanent":
      return `permanent: ${error.reason}`
    case "TooLarge":
      return `permanent: too large: ${error.reason}`
  }
}

/** The wait that a receiver asked for, in ms. */
export const retryAfterOf = (error: DeliveryError): number | null =>
  error._tag === "RateLimited" ? error.retryAfterMs : null

/** The function of a sink that takes this kind of event. */
interface Target<Event> extends Pick<Sink, "timeoutMs"> {
  readonly deliver: (event: Event, delivery: Delivery) => Effect.Effect<void, DeliveryError>
}

/** A defect in the plugin counts as a failed attempt. It must never crash the worker. */
const failureOf = (cause: Cause.Cause<DeliveryError>): DeliveryError => {
  const failure = Cause.findErrorOption(cause)
  if (failure._tag === "Some") return failure.value
  if (Cause.hasInterruptsOnly(cause)) return new Transient({ reason: "the sink interrupted its own attempt" })
  const error = Cause.squash(cause)
  return new Transient({ reason: `defect in the sink: ${error instanceof Error ? error.message : String(error)}` })
}

let lastAttemptAt = -Infinity

/** The real time since an attempt in this process began. Work that can wait leaves the event loop to a busy sink. */
export const msSinceLastAttempt = (): number => performance.now() - lastAttemptAt

const failureIn = (exit: Exit.Exit<void, DeliveryError>): DeliveryError | null =>
  Exit.isSuccess(exit) ? null : failureOf(exit.cause)

const awaitAttempt = (fiber: Fiber.Fiber<void, DeliveryError>, timeoutMs: number) => {
  const abandon = Effect.sync(() => fiber.interruptUnsafe())
  return Fiber.await(fiber).pipe(
    Effect.map(failureIn),
    Effect.timeoutOrElse({
      duration: timeoutMs,
      orElse: () => Effect.map(abandon, () => new Transient({ reason: `no outcome within ${timeoutMs} ms` })),
    }),
    Effect.onInterrupt(() => abandon),
  )
}

/**
 * Makes one attempt with a timeout, and returns null on success. The attempt runs in a detached fiber, so that an
 * uninterruptible sink cannot block its worker.
 */
const attemptOnce = <Event>(
  sink: Target<Event>,
  event: Event,
  delivery: Delivery,
): Effect.Effect<DeliveryError | null> => {
  const attempt = Effect.suspend(() => {
    lastAttemptAt = performance.now()
    return sink.deliver(event, delivery)
  })
  return Effect.flatMap(Effect.forkDetach(attempt, { startImmediately: true }), (fiber) => {
    // A sink in the host program has often finished by now and needs no timer.
    const exit = fiber.pollUnsafe()
    return exit === undefined ? awaitAttempt(fiber, sink.timeoutMs) : Effect.succeed(failureIn(exit))
  })
}

export interface DeliveryTrace {
  readonly network: string
  readonly sink: string
  /** The spans that minted the delivered rows. Defaults to the current span. */
  readonly parents?: () => ReadonlyArray<Tracer.AnySpan>
}

const spanOf = (
  { type }: SinkEvent | ResetEvent,
  { id, attempt }: Delivery,
  { network, sink, parents }: DeliveryTrace,
): SpanOptions => ({
  ...(parents === undefined ? {} : { parents: parents() }),
  kind: "client",
  attributes: {
    "blockwatcher.network": network,
    "blockwatcher.sink": sink,
    "blockwatcher.delivery.id": id,
    "blockwatcher.delivery.type": type,
    "blockwatcher.delivery.attempt": attempt,
  },
})

/** Makes one attempt, in its own span if tracing is on. */
export const attemptOnceInSpan = <Event extends SinkEvent | ResetEvent>(
  target: Target<Event>,
  event: Event,
  delivery: Delivery,
  trace: DeliveryTrace,
): Effect.Effect<DeliveryError | null> =>
  Effect.withFiber((fiber) => {
    const attempt = attemptOnce(target, event, delivery)
    // `inSpan` checks this too, but most attempts are untraced and can skip the error handling below.
    if (!isTraced(fiber)) return attempt
    // The span's status comes from a failure of its effect.
    const failing = (span: Tracer.Span | null) =>
      Effect.flatMap(attempt, (failure) => {
        if (failure === null) return Effect.succeed(null)
        span?.attribute("error.type", failure._tag)
        return Effect.fail(failure)
      })
    return inSpan("deliver", () => spanOf(event, delivery, trace), failing).pipe(Effect.catch(Effect.succeed))
  })

export interface Attempts<E> {
  readonly trace: DeliveryTrace
  readonly retry: Retry
  /** Attempts made by earlier runs. They count towards the limit, but at least one more is always made. */
  readonly earlier: number
  readonly lease: HeldLease
  readonly draining: Draining
  /**
   * What must be done before an attempt; null if nothing. If it returns an error, nothing is sent: that uses up a retry, but
   * is not counted among the attempts of the result.
   */
  readonly before: (isLast: boolean) => Effect.Effect<DeliveryError | null, E> | null
  /** Called after each failed attempt that will be retried. */
  readonly onRetry: (reason: string, attempt: number) => Effect.Effect<void>
  /** With it, a refusal of the secret is retried until its wait ends, whatever the retry policy says. */
  readonly secret?: SinkSecret | undefined
}

/** How often a refused secret is tried again, in case the receiver learns it late. */
const REFUSED_RETRY_MS = 5_000

/**
 * Delivers one event with its sink's retry policy. Fails only if `before` does. Returns `GivenUp` if a drain begins
 * while it waits for a retry, for `before` or for the lease. The result counts only the attempts of this call.
 */
export const deliverWithRetry = Effect.fnUntraced(function* <E>(
  sink: Sink,
  event: SinkEvent,
  { id, body, nonce, reopens }: Omit<Delivery, "attempt">,
  { trace, retry, earlier, lease, draining, before, onRetry, secret }: Attempts<E>,
): Effect.fn.Return<DeliveryResult, E> {
  let made = 0
  let secretDueAt: number | null = null
  for (let attempt = earlier + 1; ; attempt++) {
    const first = before(attempt >= retry.maxAttempts)
    let failure = first === null ? null : yield* Effect.raceFirst(Effect.as(draining.begun, null), first)
    if (first !== null && draining.isBegun) return { _tag: "GivenUp", attempts: made }
    if (failure === null) {
      // An attempt that outlasts the lease could overlap with the next owner's.
      if (!lease.covers(sink.timeoutMs)) {
        yield* Effect.raceFirst(lease.untilCovers(sink.timeoutMs), draining.begun)
        if (!lease.covers(sink.timeoutMs)) return { _tag: "GivenUp", attempts: made }
      }
      made++
      const delivery = { attempt: earlier + made, id, body, nonce }
      failure = yield* attemptOnceInSpan(sink, event, reopens ? { ...delivery, reopens } : delivery, trace)
    }
    if (failure === null) return { _tag: "Delivered", attempts: made }
    const reason = reasonOf(failure)
    if (secret !== undefined && isUnauthorized(failure)) {
      const now = yield* Clock.currentTimeMillis
      secretDueAt ??= secret.waitUntil(now)
      if (now < secretDueAt) {
        yield* onRetry(`waiting for a new secret: ${failure.reason}`, attempt)
        yield* Effect.raceFirst(Effect.sleep(Math.min(secretDueAt - now, REFUSED_RETRY_MS)), draining.begun)
        if (draining.isBegun) return { _tag: "GivenUp", attempts: made }
        attempt--
        continue
      }
      secret.gaveUp(now)
    }
    const rejected = failure._tag === "Permanent" || failure._tag === "TooLarge"
    if (rejected || attempt >= retry.maxAttempts) return { _tag: "Dead", attempts: made, reason, rejected, failure }
    yield* onRetry(reason, attempt)
    const wait = Effect.sleep(backoffMs(retry, attempt, yield* Random.next, retryAfterOf(failure)))
    yield* Effect.raceFirst(wait, draining.begun)
    if (draining.isBegun) return { _tag: "GivenUp", attempts: made }
  }
})
