import { Clock, Context, Effect, Random, type Tracer } from "effect"
import { type Retry, retryDelayMs } from "../model/policy.ts"
import { type ResetEvent, resetId, type SinkEvent } from "../model/sink-event.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import { type DeliveryError, Transient } from "../plugin/error.ts"
import type { Delivery } from "../plugin/sink.ts"
import type { SpanOptions } from "../plugin/tracing.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import { isUnauthorized } from "../sinks/sink-secret.ts"
import type { Outcome } from "../storage/storage.ts"
import {
  attemptOnce,
  type Dead,
  DELIVERED,
  type DeliveryResult,
  GIVEN_UP,
  inAttemptSpan,
  outcomeOf,
  reasonOf,
  retryAfterOf,
} from "./attempts.ts"
import type { Draining } from "./draining.ts"
import { mayReopen, type Message, messageOf, reopenedBy, type Row } from "./message.ts"
import { makeResender, type Resend, type Resender } from "./resender.ts"

/** The attempts of a delivery. The sender updates it as it goes, so that it also holds after an interruption. */
export interface Progress {
  attempts: number
  /** The start of the current attempt in ms; null while there is none. */
  since: number | null
}

export interface SendOptions {
  readonly retry: Retry
  /** Attempts made by earlier runs. They count towards the limit, but at least one more is always made. */
  readonly earlier: number
  readonly progress: Progress
  readonly draining: Draining
  /** Called after each failed attempt that will be retried. */
  readonly onRetry: (reason: string, attempt: number) => Effect.Effect<void>
  /** Set for a replay. */
  readonly nonce?: string
  /** Whether a refusal of `file:` secrets is retried until the wait for new ones ends, whatever `retry` says. */
  readonly waitsForSecret?: boolean
  /** Waits until the caller's failed retractions are stored, so that the resender knows them; null if they are. */
  readonly untilFailuresStored?: () => Effect.Effect<void> | null
  /** The spans that minted the rows. Defaults to the current span. */
  readonly parents?: () => ReadonlyArray<Tracer.AnySpan>
}

/** Everything that one network sends to one sink goes through its sender. No attempt starts that the lease does not cover. */
export interface Sender {
  /**
   * Delivers rows as one message, with retries. Failed retractions are resent before matches. Returns `GivenUp` if a drain
   * begins while it waits for those, for a retry or for the lease. The caller interrupts it when the sink changes.
   */
  readonly send: (
    rows: ReadonlyArray<Row>,
    runtime: SinkRuntime,
    options: SendOptions,
  ) => Effect.Effect<DeliveryResult, NetworkFault>
  /** Makes one attempt to deliver a reset. Returns null on success. */
  readonly reset: (event: ResetEvent, attempt: number) => Effect.Effect<DeliveryError | null>
  /** Stores the outcome of a dead letter that was sent again. Returns false if it is no longer a dead letter. */
  readonly settleLetter: (kind: Row["kind"], outcome: Outcome) => Effect.Effect<boolean, NetworkFault>
  /**
   * Pauses the sink if its receiver is permanently gone, unless the sink has changed since. A pause interrupts the sink's
   * deliveries, so `send` cannot do this before its caller has the result.
   */
  readonly pauseIfGone: (dead: Dead, runtime: SinkRuntime) => Effect.Effect<void>
  readonly resender: Pick<Resender, "refresh" | "run">
}

/** How often a refused secret is tried again, in case the receiver learns it late. */
const REFUSED_RETRY_MS = 5_000

export const isGone = ({ failure }: Dead): boolean => failure?._tag === "Permanent" && failure.gone === true

const deadOf = (failure: DeliveryError, { secret }: SinkRuntime): Dead => {
  const dead = { _tag: "Dead", reason: reasonOf(failure), failure } as const
  if (failure._tag === "Transient" || failure._tag === "RateLimited") return { ...dead, cause: "transient" }
  return { ...dead, cause: secret !== undefined && isUnauthorized(failure) ? secret.cause : "permanent" }
}

export const makeSender = (sink: string, context: Context.Context<OwnedNetwork>): Sender => {
  const clock = Context.get(context, Clock.Clock)
  const { network, owner, lease, storage, metrics, sinkHandle, onGone } = Context.get(context, OwnedNetwork)
  const handle = sinkHandle(sink)

  const spanOf = (
    { type }: SinkEvent | ResetEvent,
    { id, attempt }: Delivery,
    parents?: SendOptions["parents"],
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

  /** Makes one attempt. Returns null on success. */
  const deliver = (
    { event, id, body, reopens }: Message,
    runtime: SinkRuntime,
    attempt: number,
    { nonce, parents }: Pick<SendOptions, "nonce" | "parents">,
  ): Effect.Effect<DeliveryError | null> => {
    const delivery: Delivery = { attempt, id, body, nonce: nonce ?? null }
    const call = () => {
      const start = clock.currentTimeMillisUnsafe()
      return Effect.onExit(runtime.sink.deliver(event, reopens ? { ...delivery, reopens } : delivery), (exit) => {
        runtime.metrics.record(exit, clock.currentTimeMillisUnsafe() - start)
        return Effect.void
      })
    }
    const { secret } = runtime
    const once = attemptOnce(call, runtime.sink.timeoutMs)
    const observed = secret === undefined ? once : Effect.map(once, (failure) => secret.observe(failure))
    return inAttemptSpan(observed, () => spanOf(event, delivery, parents))
  }

  const reopeningMessageOf = (row: Row) =>
    reopenedBy(storage, row).pipe(Effect.map((reopens): Message => ({ ...messageOf([row]), reopens })))

  /** Resends failed retractions before an attempt to deliver matches; null if there is nothing to do. */
  const resendBefore = (rows: ReadonlyArray<Row>, runtime: SinkRuntime, isLast: boolean, options: SendOptions) => {
    if (rows[0]!.kind === "retracted") return null
    const stored = options.untilFailuresStored?.() ?? null
    if (stored === null && resender.isClear()) return null
    return Effect.andThen(stored ?? Effect.void, resender.before(rows, runtime, isLast))
  }

  const send: Sender["send"] = Effect.fnUntraced(function* (rows, runtime, options) {
    const { retry, earlier, progress, draining } = options
    const { timeoutMs } = runtime.sink
    const message = mayReopen(rows[0]!) ? yield* reopeningMessageOf(rows[0]!) : messageOf(rows)
    let made = 0
    let secretDueAt: number | null = null
    for (let attempt = earlier + 1; ; attempt++) {
      // If a retraction holds the matches back, that uses up a retry, but is not an attempt.
      const first = resendBefore(rows, runtime, attempt >= retry.maxAttempts, options)
      let failure = first === null ? null : yield* Effect.raceFirst(Effect.as(draining.begun, null), first)
      if (first !== null && draining.isBegun) return GIVEN_UP
      if (failure === null) {
        // An attempt that outlasts the lease could overlap with the next owner's.
        if (!lease.covers(timeoutMs)) {
          yield* Effect.raceFirst(lease.untilCovers(timeoutMs), draining.begun)
          if (!lease.covers(timeoutMs)) return GIVEN_UP
        }
        made++
        progress.attempts++
        progress.since = clock.currentTimeMillisUnsafe()
        failure = yield* deliver(message, runtime, earlier + made, options)
        progress.since = null
      }
      if (failure === null) {
        if (rows[0]!.kind === "match") resender.matchDelivered()
        if (rows.length > 1) metrics.count("digests", 1, { sink })
        return DELIVERED
      }
      const { secret } = runtime
      if (options.waitsForSecret === true && secret !== undefined && isUnauthorized(failure)) {
        const now = clock.currentTimeMillisUnsafe()
        secretDueAt ??= secret.waitUntil(now)
        if (now < secretDueAt) {
          const waitMs = Math.min(secretDueAt - now, REFUSED_RETRY_MS)
          yield* beforeRetry(`waiting for a new secret: ${failure.reason}`, attempt, waitMs, options)
          if (draining.isBegun) return GIVEN_UP
          attempt--
          continue
        }
        secret.gaveUp(now)
      }
      const dead = deadOf(failure, runtime)
      if (dead.cause !== "transient" || attempt >= retry.maxAttempts) return dead
      const waitMs = retryDelayMs(retry, attempt, yield* Random.next, retryAfterOf(failure))
      yield* beforeRetry(dead.reason, attempt, waitMs, options)
      if (draining.isBegun) return GIVEN_UP
    }
  })

  /** Reports a failed attempt, and waits for the next one or for a drain. */
  const beforeRetry = (reason: string, attempt: number, waitMs: number, { onRetry, draining }: SendOptions) => {
    metrics.count("failedAttempts", 1, { sink })
    return Effect.andThen(onRetry(reason, attempt), Effect.raceFirst(Effect.sleep(waitMs), draining.begun))
  }

  const reset: Sender["reset"] = Effect.fnUntraced(function* (event, attempt) {
    const { runtime, paused, error } = handle
    if (paused !== null) return new Transient({ reason: "the sink is paused" })
    if (runtime?.sink.reset === undefined) return new Transient({ reason: error ?? "its plugin cannot send resets" })
    const { timeoutMs } = runtime.sink
    yield* lease.untilCovers(timeoutMs)
    const delivery = { id: resetId(event, storage.generation), body: JSON.stringify(event), nonce: null, attempt }
    const once = attemptOnce(() => runtime.sink.reset!(event, delivery), timeoutMs)
    return yield* inAttemptSpan(once, () => spanOf(event, delivery))
  })

  const settleLetter: Sender["settleLetter"] = Effect.fnUntraced(function* (kind, outcome) {
    // The outbox's event commits with the outcome.
    const { replayed } = sink === storage.outbox?.sink ? storage.outbox : storage
    const isWritten = yield* replayed(owner, outcome)
    if (isWritten) metrics.count("deliveries", 1, { sink, kind, outcome: outcome.state })
    return isWritten
  })

  const pauseIfGone: Sender["pauseIfGone"] = (dead, runtime) =>
    Effect.suspend(() =>
      isGone(dead) && handle.runtime === runtime ? onGone(sink, dead.failure!.reason) : Effect.void,
    )

  const resend: Resend = Effect.fnUntraced(function* ({ seq, payload }, runtime) {
    // An operator may have discarded or offered it since it was loaded.
    const letter = yield* storage.deadLetter(network, seq)
    if (letter?.cause !== "transient") return null
    const row = { ...letter, payload }
    const message = mayReopen(row) ? yield* reopeningMessageOf(row) : messageOf([row])
    yield* lease.untilCovers(runtime.sink.timeoutMs)
    // The caller is about to interrupt this.
    if (handle.runtime !== runtime || handle.paused !== null) return yield* Effect.never
    const attempts = letter.attempts + 1
    const failure = yield* deliver(message, runtime, attempts, {})
    const dead = failure === null ? null : deadOf(failure, runtime)
    const outcome = outcomeOf(seq, attempts, dead)
    if (dead?.cause === "transient") {
      yield* storage.replayed(owner, outcome)
      metrics.count("failedAttempts", 1, { sink })
      return failure
    }
    yield* settleLetter("retracted", outcome)
    const log =
      dead === null
        ? Effect.logInfo("a retraction that had failed is delivered")
        : Effect.logError(
            `a resent retraction was refused: ${dead.reason}; fix the receiver, then call offerRetractions`,
          )
    yield* Effect.annotateLogs(log, { sink, match: letter.matchId })
    if (dead !== null) yield* pauseIfGone(dead, runtime)
    return null
  })

  const resender = makeResender(sink, resend, context)

  return { send, reset, settleLetter, pauseIfGone, resender }
}
