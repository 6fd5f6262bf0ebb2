/*
 * Delivers from one network to one sink, with retries. It must not send a match ahead of a failed retraction of the
 * same id, or while another process may own the network. Each round of `send`:
 *
 * 1. Resends failed retractions, if it is about to send matches.
 * 2. Waits for the sink's turn, and until the network's lease will outlast the sink's timeout.
 * 3. Makes one attempt. If the collector asks for a smaller batch, that is tried at once and uses up no retry.
 * 4. Returns `Delivered`, or `Dead` if the failure is not transient or no attempt is left. Otherwise it waits and
 *    repeats.
 *
 * For example, with `maxAttempts: 3`, two timeouts and then a success give `Delivered`, and three timeouts give `Dead`.
 * If a drain begins during the wait after the first timeout, the result is `GivenUp`.
 */
import { Clock, Context, Effect, Random, Semaphore } from "effect"
import { Signal } from "../../base/signal.ts"
import { type Retry, retryDelayMs } from "../../model/policy.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import { isUnauthorized } from "../sinks/sink-secret.ts"
import type { DeliveryOutcome } from "../../storage/storage.ts"
import {
  type Dead,
  deadOf,
  type Delivered,
  type DeliveryResult,
  GIVEN_UP,
  isBlocked,
  isGone,
  type Progress,
  retryAfterOf,
} from "./attempts.ts"
import { type CloseIncidents, makeCloseIncidents } from "./close-incidents.ts"
import type { Collector } from "./collector.ts"
import type { Draining } from "./draining.ts"
import { envelopeOf, isFiring, readEnded, type Row } from "./envelope.ts"
import { AttemptBatch } from "./attempt-batch.ts"
import { makeResend } from "./resend.ts"
import { makeResender, type Resender } from "./resender.ts"
import { type Call, type CallOptions, makeSinkCalls, type SinkCalls } from "./sink-calls.ts"
import { SinkReceipts } from "./sink-receipts.ts"
import { ThrottleWindow } from "./throttle.ts"

export interface SendOptions extends CallOptions {
  readonly retry: Retry
  /** Attempts made by earlier runs. They count towards the limit, but at least one more is always made. */
  readonly earlier: number
  readonly progress: Progress
  readonly draining: Draining
  /** Called after each failed attempt that will be retried. If the sink is blocked, that is logged already. */
  readonly onRetry: (reason: string, attempt: number, isBlocked: boolean) => Effect.Effect<void>
  /** Whether more severe rows should go first. It is asked before each retry, and `send` then returns `GivenUp`. */
  readonly givesWay?: Effect.Effect<boolean, NetworkFault>
  /** Whether a refusal of `file:` secrets is retried until the wait for new ones ends, whatever `retry` says. */
  readonly waitsForSecret: boolean
  /** Waits until the caller's failed retractions are stored, so that the resender knows them; null if they are. */
  readonly untilFailuresStored: () => Effect.Effect<void> | null
  /** Chooses what each attempt offers, which starts with the rows. Without it, they are offered alone. */
  readonly collector?: Collector | undefined
}

/**
 * Sends everything that goes from one network to one sink. It starts no attempt that the network's lease does not
 * cover.
 */
export interface Sender extends Pick<SinkCalls, "refresh" | "reset"> {
  /**
   * Delivers rows as one envelope, with retries. Failed retractions are resent before matches. Returns `GivenUp` if a drain
   * begins while it waits for those, for its turn, for a retry or for the lease. The caller interrupts it when the sink changes.
   */
  readonly send: (
    rows: ReadonlyArray<Row>,
    runtime: SinkRuntime,
    options: SendOptions,
  ) => Effect.Effect<DeliveryResult, NetworkFault>
  readonly closeIncidents: CloseIncidents
  /** An empty batch, for a collector. */
  readonly newBatch: () => AttemptBatch
  /** Stores the outcome of a dead letter that was sent again. Returns false if it is no longer a dead letter. */
  readonly settleLetter: (kind: Row["kind"], outcome: DeliveryOutcome) => Effect.Effect<boolean, NetworkFault>
  /**
   * Pauses the sink if its receiver is permanently gone, unless the sink has changed since. A pause interrupts the sink's
   * deliveries, so `send` cannot do this before its caller has the result.
   */
  readonly pauseIfGone: (dead: Dead, runtime: SinkRuntime) => Effect.Effect<void>
  readonly resender: Pick<Resender, "refresh" | "run" | "holdBackDuring">
  /** Notified when a dead letter with `autoReplay` is stored. */
  readonly autoReplayStored: Signal
  /** How many attempts of `send` have succeeded. */
  readonly successes: () => number
  /** Counts the deliveries of the worker and the automatic replays together. Each pipeline gets a new one. */
  throttleWindow: ThrottleWindow
  /** Runs a write that requeues dead retractions while none is being resent, which would then be sent twice. */
  readonly betweenResends: <A, E>(write: Effect.Effect<A, E>) => Effect.Effect<A, E>
  readonly receipts: Pick<SinkReceipts, "stored">
}

/** How often a refused secret is tried again, in case the receiver learns it late. */
const REFUSED_RETRY_MS = 5_000

/** The result of an attempt that is repeated at once with fewer deliveries. It uses up no retry. */
const FEWER = { _tag: "Fewer" } as const

type Answer = Delivered | DeliveryError | typeof GIVEN_UP | typeof FEWER

const replaysAlert = ({ envelopes }: AttemptBatch, { nonce }: SendOptions): boolean =>
  nonce !== undefined && isFiring(envelopes[0]!.rows[0]!)

export const makeSender = (sink: string, context: Context.Context<OwnedNetwork>): Sender => {
  const clock = Context.get(context, Clock.Clock)
  const owned = Context.get(context, OwnedNetwork)
  const { owner, lease, storage, metrics, sinkHandle, onGone } = owned
  const handle = sinkHandle(sink)
  const receipts = new SinkReceipts(owned, sink)
  const autoReplayStored = new Signal()
  let successes = 0
  const senderContext = { owned, receipts, services: context }
  const calls = makeSinkCalls(sink, senderContext, clock)

  /** How many of the first envelopes may go together. No match may overtake a failed retraction of its own id. */
  const sizeBeforeHeldBack = ({ envelopes }: AttemptBatch, size: number, options: SendOptions): number => {
    const areStored = options.untilFailuresStored() === null
    if (size === 1 || (areStored && resender.isClear())) return size
    // `resendBefore` has run only if the first is a match.
    const isHeldBack = envelopes[0]!.event.type === "retracted" ? () => true : resender.heldBack()
    const held = envelopes.findIndex(
      ({ rows }, i) => i > 0 && rows.some(({ kind, matchId }) => kind === "match" && isHeldBack(matchId)),
    )
    return held === -1 ? size : Math.min(size, held)
  }

  /** Collects and prepares a batch, and makes the attempt once the lease allows it. */
  const collectAndDeliver = Effect.fnUntraced(function* (
    { batch, attempt }: Call,
    runtime: SinkRuntime,
    options: SendOptions,
  ): Effect.fn.Return<Answer, NetworkFault> {
    const { collector, progress, draining } = options
    const { timeoutMs } = runtime.sink
    progress.isWaiting = false
    const collected = collector === undefined ? 1 : yield* collector.collect
    if (collected === 0) return GIVEN_UP
    yield* batch.prepare()
    if (replaysAlert(batch, options)) yield* readEnded(owned, batch.envelopes[0]!)
    // An attempt that outlasts the lease could overlap with the next owner's.
    if (!lease.covers(timeoutMs)) {
      yield* Effect.raceFirst(lease.untilCovers(timeoutMs), draining.begun)
      if (!lease.covers(timeoutMs)) return GIVEN_UP
    }
    // The caller is about to interrupt this.
    if (handle.runtime !== runtime || handle.paused !== null) return yield* Effect.never
    const size = sizeBeforeHeldBack(batch, collected, options)
    collector?.began(size)
    const answer = yield* calls.attempt({ batch, size, attempt }, runtime, options)
    if (collector?.answered(answer._tag === "Delivered" ? answer.count : answer) !== true) return answer
    progress.attempts--
    metrics.count("failedAttempts", 1, { sink })
    return FEWER
  })

  /** Makes one attempt, after whatever it has to wait for. */
  const attemptWhenAllowed = (
    call: Call,
    runtime: SinkRuntime,
    options: SendOptions,
  ): Effect.Effect<Answer, NetworkFault> => {
    const hasTurns = calls.hasTurns(runtime)
    const isImmediate =
      !hasTurns && options.collector === undefined && call.batch.isPrepared() && !replaysAlert(call.batch, options)
    if (isImmediate && lease.covers(runtime.sink.timeoutMs)) return calls.attempt(call, runtime, options)
    options.progress.isWaiting = hasTurns
    return calls.inTurn(runtime, collectAndDeliver(call, runtime, options), Effect.as(options.draining.begun, GIVEN_UP))
  }

  /** Resends failed retractions before an attempt to deliver matches; null if there is nothing to do. */
  const resendBefore = (rows: ReadonlyArray<Row>, runtime: SinkRuntime, isLast: boolean, options: SendOptions) => {
    if (rows[0]!.kind === "retracted") return null
    const stored = options.untilFailuresStored()
    if (stored === null && resender.isClear()) return null
    return Effect.andThen(stored ?? Effect.void, resender.before(rows, runtime, isLast))
  }

  const send: Sender["send"] = Effect.fnUntraced(function* (rows, runtime, options) {
    const { retry, earlier, draining } = options
    const batch = options.collector?.batch ?? new AttemptBatch(senderContext, [envelopeOf(rows, storage)])
    let made = 0
    let secretDueAt: number | null = null
    for (let attempt = earlier + 1; ; attempt++) {
      // If a retraction holds the matches back, that uses up a retry, but is not an attempt.
      const first = resendBefore(rows, runtime, attempt >= retry.maxAttempts, options)
      let failure = first === null ? null : yield* Effect.raceFirst(Effect.as(draining.begun, null), first)
      if (first !== null && draining.isBegun) return GIVEN_UP
      while (failure === null) {
        const answer = yield* attemptWhenAllowed({ batch, size: 1, attempt: earlier + made + 1 }, runtime, options)
        if (answer._tag === "Fewer") continue
        if (answer._tag === "GivenUp") return answer
        if (answer._tag === "Delivered") {
          successes++
          if (rows[0]!.kind === "match") resender.matchDelivered()
          return answer
        }
        made++
        failure = answer
      }
      const { secret } = runtime
      if (options.waitsForSecret && secret !== undefined && isUnauthorized(failure)) {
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
      yield* beforeRetry(dead.reason, attempt, waitMs, options, isBlocked(failure))
      if (draining.isBegun || (options.givesWay !== undefined && (yield* options.givesWay))) return GIVEN_UP
    }
  })

  /** Reports a failed attempt, and waits for the next one or for a drain. */
  const beforeRetry = (
    reason: string,
    attempt: number,
    waitMs: number,
    { onRetry, draining }: SendOptions,
    blocked = false,
  ) => {
    metrics.count("failedAttempts", 1, { sink })
    return Effect.andThen(onRetry(reason, attempt, blocked), Effect.raceFirst(Effect.sleep(waitMs), draining.begun))
  }

  const settleLetter: Sender["settleLetter"] = Effect.fnUntraced(function* (kind, outcome) {
    const isWritten = yield* storage.replayed(owner, outcome)
    if (outcome.receipt !== undefined) receipts.stored(outcome.receipt)
    if (outcome.autoReplay) autoReplayStored.notify()
    if (isWritten) metrics.count("deliveries", 1, { sink, kind, outcome: outcome.state })
    return isWritten
  })

  const pauseIfGone: Sender["pauseIfGone"] = (dead, runtime) =>
    Effect.suspend(() =>
      isGone(dead) && handle.runtime === runtime ? onGone(sink, dead.failure!.reason) : Effect.void,
    )

  const resending = Semaphore.makeUnsafe(1)
  const resend = makeResend({ sink, senderContext, calls, resending, settleLetter, pauseIfGone })
  const resender = makeResender(sink, resend, context)

  return {
    send,
    newBatch: () => new AttemptBatch(senderContext, []),
    refresh: calls.refresh,
    closeIncidents: makeCloseIncidents(senderContext, calls, clock),
    reset: calls.reset,
    settleLetter,
    pauseIfGone,
    resender,
    autoReplayStored,
    successes: () => successes,
    throttleWindow: new ThrottleWindow(),
    betweenResends: resending.withPermits(1),
    receipts,
  }
}
