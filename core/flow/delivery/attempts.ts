import { Cause, Effect, Exit, Fiber, type Tracer } from "effect"
import { paymentIdOf } from "../../model/sink-event.ts"
import { thrownText } from "../../plugin/guard/place.ts"
import { type DeliveryError, Transient } from "../../plugin/contract/error.ts"
import { inSpan, isTraced, type SpanOptions } from "../../plugin/tracing.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import { isUnauthorized } from "../sinks/sink-secret.ts"
import type { DeadCause } from "../../storage/dead-letter.ts"
import type { DeliveryOutcome, DeliveryRow, Receipt } from "../../storage/storage.ts"
import { letterReason } from "../../storage/letter-reason.ts"

/** The attempts of a delivery. The sender updates it as it goes, so that it also holds after an interruption. */
export interface Progress {
  attempts: number
  /** The start of the current attempt in ms; null while there is none. */
  since: number | null
  /** Whether the delivery waits for its turn or for the sink's rate. */
  isWaiting?: boolean
}

/** Why a row becomes a dead letter: the reason is for people, and the cause for decisions. */
export interface Death {
  readonly reason: string
  readonly cause: DeadCause
  /** Set if the dead letter is to be replayed automatically. */
  readonly autoReplay?: true
}

/** A delivery that failed permanently or used up its retries. */
export interface Dead extends Death {
  readonly _tag: "Dead"
  /** The last attempt's error, if there was one. */
  readonly failure: DeliveryError | null
}

/** A successful attempt. */
export interface Delivered {
  readonly _tag: "Delivered"
  /** How many of the offered deliveries the sink has accepted. */
  readonly count: number
  /** What to store with their outcomes, by `seq`. */
  readonly receipts: ReadonlyMap<number, Receipt> | null
}

/**
 * How the attempts of one delivery ended. `GivenUp` means that a drain began, or that more severe deliveries go first,
 * so the row stays as it is.
 */
export type DeliveryResult = Delivered | Dead | { readonly _tag: "GivenUp" }

export const GIVEN_UP = { _tag: "GivenUp" } as const

/** The outcome of a row. `end` is null if it is delivered without an attempt. */
export const outcomeOf = (seq: number, attempts: number, end: Death | Delivered | null): DeliveryOutcome => {
  if (end !== null && "cause" in end) {
    const { reason, cause, autoReplay } = end
    return { seq, state: "dead", attempts, reason, cause, ...(autoReplay && { autoReplay }) }
  }
  const receipt = end?.receipts?.get(seq)
  const outcome = { seq, state: "delivered", attempts, reason: null } as const
  return receipt === undefined ? outcome : { ...outcome, receipt }
}

/** The dead-letter reason for an error, prefixed with its class, by which dead letters are grouped. */
export const reasonOf = (error: DeliveryError): string => {
  switch (error._tag) {
    case "Transient":
      return letterReason.transient(error.reason)
    case "RateLimited":
      return letterReason.rate_limited(error.reason)
    case "Permanent":
      return letterReason.permanent(error.reason)
    case "TooLarge":
      return letterReason.too_large(error.reason)
  }
}

export const isBlocked = (failure: DeliveryError): boolean => failure._tag === "Transient" && failure.blocked === true

/** Whether a failure of `deliverMany` may be the fault of a later delivery in the batch, and not of the first. */
export const mayBlameAnother = (failure: DeliveryError): boolean =>
  failure._tag === "TooLarge" || (failure._tag === "Permanent" && !failure.gone && !failure.unauthorized)

export const isGone = ({ failure }: Dead): boolean => failure?._tag === "Permanent" && failure.gone === true

export const deadOf = (failure: DeliveryError, { secret }: SinkRuntime): Dead => {
  const dead = { _tag: "Dead", reason: reasonOf(failure), failure } as const
  if (failure._tag === "Transient" || failure._tag === "RateLimited") return { ...dead, cause: "transient" }
  return { ...dead, cause: secret !== undefined && isUnauthorized(failure) ? secret.cause : "permanent" }
}

/** Whether a failure was about the receiver, which may therefore accept the same delivery later. */
export const isAboutReceiver = ({ cause, failure }: Dead): boolean => {
  if (failure?._tag !== "Permanent") return cause === "transient"
  return failure.unauthorized === true || failure.notFound === true || failure.gone === true
}

/**
 * Has a row that died through no fault of its own replayed automatically, if it is a payment or retracts one. A chat or
 * pager keeps no balance, and a retraction that has used up its retries is the resender's.
 */
export const withAutoReplay = (
  death: Death,
  { kind, payload }: Pick<DeliveryRow, "kind" | "payload">,
  runtime: SinkRuntime | null,
): Death => {
  if (paymentIdOf(payload) === undefined || runtime?.isDestination === true) return death
  return kind === "retracted" && death.cause === "transient" ? death : { ...death, autoReplay: true }
}

/** The wait that a receiver asked for, in ms. */
export const retryAfterOf = (error: DeliveryError): number | null =>
  error._tag === "RateLimited" ? error.retryAfterMs : null

/** A call of a sink. */
type Call = () => Effect.Effect<void, DeliveryError>

/**
 * The error of a failed attempt. A defect in the plugin counts as a transient one, because it must never crash the
 * worker.
 */
const failureOf = (cause: Cause.Cause<DeliveryError>): DeliveryError => {
  const failure = Cause.findErrorOption(cause)
  if (failure._tag === "Some") return failure.value
  const error = Cause.squash(cause)
  return new Transient({ reason: `defect in the sink: ${thrownText(error)}` })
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
export const attemptOnce = (call: Call, timeoutMs: number): Effect.Effect<DeliveryError | null> => {
  const attempt = Effect.suspend(() => {
    lastAttemptAt = performance.now()
    return call()
  })
  return Effect.flatMap(Effect.forkDetach(attempt, { startImmediately: true }), (fiber) => {
    // A sink in the host program has often finished by now and needs no timer.
    const exit = fiber.pollUnsafe()
    return exit === undefined ? awaitAttempt(fiber, timeoutMs) : Effect.succeed(failureIn(exit))
  })
}

/** Gives an attempt its own span if tracing is on. */
export const inAttemptSpan = (
  attempt: Effect.Effect<DeliveryError | null>,
  options: () => SpanOptions,
): Effect.Effect<DeliveryError | null> =>
  Effect.withFiber((fiber) => {
    // `inSpan` checks this too, but most attempts are untraced and can skip the error handling below.
    if (!isTraced(fiber)) return attempt
    // The span's status comes from a failure of its effect.
    const failing = (span: Tracer.Span | null) =>
      Effect.flatMap(attempt, (failure) => {
        if (failure === null) return Effect.succeed(null)
        span?.attribute("error.type", failure._tag)
        return Effect.fail(failure)
      })
    return inSpan("deliver", options, failing).pipe(Effect.catch(Effect.succeed))
  })
