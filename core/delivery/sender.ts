import { Clock, Context, Effect, Random, type Tracer } from "effect"
import { type Retry, retryDelayMs } from "../model/policy.ts"
import { type ResetEvent, resetId, type SinkEvent } from "../model/sink-event.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import { type DeliveryError, Transient } from "../plugin/error.ts"
import type { Json } from "../model/fields.ts"
import type { Delivery, DeliveryItem } from "../plugin/sink.ts"
import type { SpanOptions } from "../plugin/tracing.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import { isUnauthorized } from "../sinks/sink-secret.ts"
import { Turns } from "../sinks/turns.ts"
import type { DeadLetterRow, DeadRetraction } from "../storage/dead-letter.ts"
import type { Outcome } from "../storage/storage.ts"
import {
  attemptOnce,
  type Dead,
  type Delivered,
  type DeliveryResult,
  GIVEN_UP,
  inAttemptSpan,
  outcomeOf,
  reasonOf,
  retryAfterOf,
} from "./attempts.ts"
import { type Collector, mayBlameAnother } from "./collector.ts"
import type { Draining } from "./draining.ts"
import { envelopeOf, isFiring, readEnded, type Row } from "./envelope.ts"
import { Offer } from "./offer.ts"
import { SinkReceipts } from "./receipts.ts"
import { makeResender, type Resend, type Resender } from "./resender.ts"

/** The attempts of a delivery. The sender updates it as it goes, so that it also holds after an interruption. */
export interface Progress {
  attempts: number
  /** The start of the current attempt in ms; null while there is none. */
  since: number | null
  /** Whether it waits for its turn or for the sink's rate. */
  isWaiting?: boolean
}

export interface SendOptions {
  readonly retry: Retry
  /** Attempts made by earlier runs. They count towards the limit, but at least one more is always made. */
  readonly earlier: number
  readonly progress: Progress
  readonly draining: Draining
  /** Called after each failed attempt that will be retried. If the sink is blocked, that is logged already. */
  readonly onRetry: (reason: string, attempt: number, isBlocked: boolean) => Effect.Effect<void>
  /** Set for a replay. */
  readonly nonce?: string
  /** Whether a refusal of `file:` secrets is retried until the wait for new ones ends, whatever `retry` says. */
  readonly waitsForSecret?: boolean
  /** Waits until the caller's failed retractions are stored, so that the resender knows them; null if they are. */
  readonly untilFailuresStored?: () => Effect.Effect<void> | null
  /** Chooses what each attempt offers, which starts with the rows. Without it, they are offered alone. */
  readonly collector?: Collector | undefined
  /** The spans that minted the rows. Defaults to the current span. */
  readonly parents?: () => ReadonlyArray<Tracer.AnySpan>
}

/** Everything that one network sends to one sink goes through its sender. No attempt starts that the lease does not cover. */
export interface Sender {
  /**
   * Delivers rows as one envelope, with retries. Failed retractions are resent before matches. Returns `GivenUp` if a drain
   * begins while it waits for those, for its turn, for a retry or for the lease. The caller interrupts it when the sink changes.
   */
  readonly send: (
    rows: ReadonlyArray<Row>,
    runtime: SinkRuntime,
    options: SendOptions,
  ) => Effect.Effect<DeliveryResult, NetworkFault>
  /** An empty offer, for a collector. */
  readonly newOffer: () => Offer
  /** Gives the sink the receipts of the firing alerts, in pages. Returns null on success. */
  readonly refresh: (runtime: SinkRuntime) => Effect.Effect<DeliveryError | null, NetworkFault>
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
  readonly receipts: Pick<SinkReceipts, "stored">
}

/** How often a refused secret is tried again, in case the receiver learns it late. */
const REFUSED_RETRY_MS = 5_000

/** Receipts per call of `refresh`. */
const REFRESH_PAGE = 200

/** An attempt whose deliveries are tried again at once, fewer of them. It uses up no retry. */
const FEWER = { _tag: "Fewer" } as const

type Answer = Delivered | DeliveryError | typeof GIVEN_UP | typeof FEWER

/** The first `size` envelopes of an offer, for the attempt with this number. */
interface Call {
  readonly offer: Offer
  readonly size: number
  readonly attempt: number
}

const isBlocked = (failure: DeliveryError): boolean => failure._tag === "Transient" && failure.blocked === true

const checkCount = (count: number, size: number): Effect.Effect<number, DeliveryError> =>
  Number.isInteger(count) && count >= 1 && count <= size
    ? Effect.succeed(count)
    : new Transient({ reason: `defect in the sink: deliverMany must return a whole number from 1 to ${size}` })

export const isGone = ({ failure }: Dead): boolean => failure?._tag === "Permanent" && failure.gone === true

const deadOf = (failure: DeliveryError, { secret }: SinkRuntime): Dead => {
  const dead = { _tag: "Dead", reason: reasonOf(failure), failure } as const
  if (failure._tag === "Transient" || failure._tag === "RateLimited") return { ...dead, cause: "transient" }
  return { ...dead, cause: secret !== undefined && isUnauthorized(failure) ? secret.cause : "permanent" }
}

const replaysAlert = ({ envelopes }: Offer, { nonce }: SendOptions): boolean =>
  nonce !== undefined && isFiring(envelopes[0]!.rows[0]!)

const deliverOne = ({ sink }: SinkRuntime, event: SinkEvent, delivery: Delivery) => sink.deliver(event, delivery)

/** How long a test message waits for its turn and for the sink's rate. */
const TEST_WAIT_MS = 20_000

/** Makes one attempt for a message that belongs to no network. Returns null on success. */
export const sendTest = (runtime: SinkRuntime, item: DeliveryItem): Effect.Effect<DeliveryError | null> => {
  const { ready = Effect.void, timeoutMs } = runtime.sink
  const event = { type: "match", ...item.matches[0]! } as const
  const { key: id, keep } = item
  const delivery = { id, body: JSON.stringify(event), attempt: 1, nonce: null, keep, items: Effect.succeed([item]) }
  const busy = new Transient({ reason: "nothing was sent, because the service's rate is used up; try again later" })
  return runtime.turns.take((turn) =>
    Effect.flatMap(
      attemptOnce(() => Effect.andThen(turn, ready), TEST_WAIT_MS),
      (late) =>
        late === null ? attemptOnce(() => deliverOne(runtime, event, delivery), timeoutMs) : Effect.succeed(busy),
    ),
  )
}

export const makeSender = (sink: string, context: Context.Context<OwnedNetwork>): Sender => {
  const clock = Context.get(context, Clock.Clock)
  const owned = Context.get(context, OwnedNetwork)
  const { network, owner, lease, storage, metrics, sinkHandle, onGone } = owned
  const handle = sinkHandle(sink)
  const receipts = new SinkReceipts(owned, sink)
  const offering = { owned, receipts }
  /** Keeps a refresh apart from this network's attempts, if the sink has no turns for all networks. */
  const ownTurns = new Turns()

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

  /** Shows in the sink's `error` that it is blocked, and logs when that begins and ends. */
  const showBlocked = <A>(runtime: SinkRuntime, reason: string | null, result: A): Effect.Effect<A> => {
    const before = handle.blocked
    if (handle.runtime === runtime) handle.blocked = reason
    if ((before === null) === (handle.blocked === null)) return Effect.succeed(result)
    const log =
      reason === null
        ? Effect.logInfo(`sink ${sink} delivers again`)
        : Effect.logError(`sink ${sink} cannot deliver: ${reason}`)
    return Effect.as(Effect.annotateLogs(log, { sink }), result)
  }

  /** Makes one attempt with a prepared offer. */
  const deliver = (
    { offer, size, attempt }: Call,
    runtime: SinkRuntime,
    { nonce, parents, progress }: Partial<SendOptions>,
  ): Effect.Effect<Delivered | DeliveryError> => {
    const { event } = offer.envelopes[0]!
    const delivery = offer.begin(attempt, nonce ?? null)
    const start = clock.currentTimeMillisUnsafe()
    let count = 1
    const call = () => {
      const sending =
        size === 1
          ? deliverOne(runtime, event, delivery)
          : runtime.sink.deliverMany!(offer.backlog(delivery, size)).pipe(
              Effect.flatMap((taken) => checkCount(taken, size)),
              Effect.map((taken) => void (count = taken)),
            )
      return Effect.onExit(sending, (exit) => {
        runtime.metrics.record(exit, clock.currentTimeMillisUnsafe() - start)
        return Effect.void
      })
    }
    if (progress !== undefined) {
      progress.attempts++
      progress.since = start
    }
    const { secret } = runtime
    const once = attemptOnce(call, runtime.sink.timeoutMs)
    const observed = secret === undefined ? once : Effect.map(once, (failure) => secret.observe(failure))
    const traced = inAttemptSpan(observed, () => spanOf(event, delivery, parents))
    return Effect.flatMap(traced, (failure): Effect.Effect<Delivered | DeliveryError> => {
      if (progress !== undefined) progress.since = null
      if (failure !== null) {
        return isBlocked(failure) ? showBlocked(runtime, failure.reason, failure) : Effect.succeed(failure)
      }
      for (let i = 0; i < count; i++) {
        const { type } = offer.envelopes[i]!.event
        if (type === "digest") metrics.count("digests", 1, { sink })
      }
      return showBlocked(runtime, null, { _tag: "Delivered", count, receipts: offer.accept(count) })
    })
  }

  const turnsOf = ({ sink, turns }: SinkRuntime): Turns | null =>
    sink.ready !== undefined ? turns : sink.refresh !== undefined ? ownTurns : null

  /**
   * Runs an attempt when it is this network's turn and the sink is ready. A defect in `ready` is returned as a failure.
   * @param orElse ends the wait
   */
  const inTurn = <A, E, B = never>(
    runtime: SinkRuntime,
    attempt: Effect.Effect<A, E>,
    orElse: Effect.Effect<B> = Effect.never,
  ): Effect.Effect<A | B | DeliveryError, E> => {
    const { ready = Effect.void } = runtime.sink
    const use = (turn: Effect.Effect<void>) => {
      const isReady = Effect.flatMap(turn, () => attemptOnce(() => ready, Number.POSITIVE_INFINITY))
      const next: Effect.Effect<Effect.Effect<A | B | DeliveryError, E>> = Effect.raceFirst(
        Effect.map(isReady, (failure) => (failure === null ? attempt : Effect.succeed(failure))),
        Effect.map(orElse, Effect.succeed),
      )
      return Effect.flatten(next)
    }
    return turnsOf(runtime)?.take(use) ?? attempt
  }

  /** How many of the first envelopes may go together. No match may overtake a failed retraction of its own id. */
  const sizeBeforeHeldBack = ({ envelopes }: Offer, size: number, options: SendOptions): number => {
    const areStored = (options.untilFailuresStored?.() ?? null) === null
    if (size === 1 || (areStored && resender.isClear())) return size
    // `resendBefore` has run only if the first is a match.
    const isHeldBack = envelopes[0]!.event.type === "retracted" ? () => true : resender.heldBack()
    const held = envelopes.findIndex(
      ({ rows }, i) => i > 0 && rows.some(({ kind, matchId }) => kind === "match" && isHeldBack(matchId)),
    )
    return held === -1 ? size : Math.min(size, held)
  }

  /** Collects and prepares an offer, and makes the attempt once the lease allows it. */
  const collectAndDeliver = Effect.fnUntraced(function* (
    { offer, attempt }: Call,
    runtime: SinkRuntime,
    options: SendOptions,
  ): Effect.fn.Return<Answer, NetworkFault> {
    const { collector, progress, draining } = options
    const { timeoutMs } = runtime.sink
    progress.isWaiting = false
    const collected = collector === undefined ? 1 : yield* collector.collect
    if (collected === 0) return GIVEN_UP
    yield* offer.prepare()
    if (replaysAlert(offer, options)) yield* readEnded(owned, offer.envelopes[0]!)
    // An attempt that outlasts the lease could overlap with the next owner's.
    if (!lease.covers(timeoutMs)) {
      yield* Effect.raceFirst(lease.untilCovers(timeoutMs), draining.begun)
      if (!lease.covers(timeoutMs)) return GIVEN_UP
    }
    // The caller is about to interrupt this.
    if (handle.runtime !== runtime || handle.paused !== null) return yield* Effect.never
    const size = sizeBeforeHeldBack(offer, collected, options)
    collector?.began(size)
    const answer = yield* deliver({ offer, size, attempt }, runtime, options)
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
    const hasTurns = turnsOf(runtime) !== null
    const isImmediate =
      !hasTurns && options.collector === undefined && call.offer.isPrepared() && !replaysAlert(call.offer, options)
    if (isImmediate && lease.covers(runtime.sink.timeoutMs)) return deliver(call, runtime, options)
    options.progress.isWaiting = hasTurns
    return inTurn(runtime, collectAndDeliver(call, runtime, options), Effect.as(options.draining.begun, GIVEN_UP))
  }

  /** Resends failed retractions before an attempt to deliver matches; null if there is nothing to do. */
  const resendBefore = (rows: ReadonlyArray<Row>, runtime: SinkRuntime, isLast: boolean, options: SendOptions) => {
    if (rows[0]!.kind === "retracted") return null
    const stored = options.untilFailuresStored?.() ?? null
    if (stored === null && resender.isClear()) return null
    return Effect.andThen(stored ?? Effect.void, resender.before(rows, runtime, isLast))
  }

  const send: Sender["send"] = Effect.fnUntraced(function* (rows, runtime, options) {
    const { retry, earlier, draining } = options
    const offer = options.collector?.offer ?? new Offer(offering, [envelopeOf(rows)])
    let made = 0
    let secretDueAt: number | null = null
    for (let attempt = earlier + 1; ; attempt++) {
      // If a retraction holds the matches back, that uses up a retry, but is not an attempt.
      const first = resendBefore(rows, runtime, attempt >= retry.maxAttempts, options)
      let failure = first === null ? null : yield* Effect.raceFirst(Effect.as(draining.begun, null), first)
      if (first !== null && draining.isBegun) return GIVEN_UP
      while (failure === null) {
        const answer = yield* attemptWhenAllowed({ offer, size: 1, attempt: earlier + made + 1 }, runtime, options)
        if (answer._tag === "Fewer") continue
        if (answer._tag === "GivenUp") return answer
        if (answer._tag === "Delivered") {
          if (rows[0]!.kind === "match") resender.matchDelivered()
          return answer
        }
        made++
        failure = answer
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
      yield* beforeRetry(dead.reason, attempt, waitMs, options, isBlocked(failure))
      if (draining.isBegun) return GIVEN_UP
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

  const reset: Sender["reset"] = Effect.fnUntraced(function* (event, attempt) {
    const { runtime, paused, error } = handle
    if (paused !== null) return new Transient({ reason: "the sink is paused" })
    if (runtime?.sink.reset === undefined) return new Transient({ reason: error ?? "its plugin cannot send resets" })
    const { timeoutMs } = runtime.sink
    const delivery = { id: resetId(event, storage.generation), body: JSON.stringify(event), nonce: null, attempt }
    const once = attemptOnce(() => runtime.sink.reset!(event, delivery), timeoutMs)
    const traced = inAttemptSpan(once, () => spanOf(event, delivery))
    const changed = Effect.as(handle.changed, new Transient({ reason: "the sink was changed or paused" }))
    return yield* inTurn(runtime, Effect.andThen(lease.untilCovers(timeoutMs), traced), changed)
  })

  const refresh: Sender["refresh"] = Effect.fnUntraced(function* (runtime) {
    const { timeoutMs } = runtime.sink
    // Without firing alerts, it takes no turn.
    if ((yield* receipts.firing("", 1)).next === null) return null
    const place: { after: string | null } = { after: "" }
    const refreshPage = Effect.gen(function* () {
      // Read in the turn, so that no alert of the page ends before the call does.
      const { values, next } = yield* receipts.firing(place.after!, REFRESH_PAGE)
      place.after = next
      if (values.length === 0) return null
      yield* lease.untilCovers(timeoutMs)
      return yield* attemptOnce(
        () => runtime.sink.refresh!(values.map((value) => JSON.parse(value) as Json)),
        timeoutMs,
      )
    })
    let refusal: DeliveryError | null = null
    while (place.after !== null) {
      const failure = yield* inTurn(runtime, refreshPage)
      if (failure?._tag === "Transient" || failure?._tag === "RateLimited") return failure
      // One page that is refused must not let the alerts of the others expire.
      refusal ??= failure
    }
    return refusal
  })

  const settleLetter: Sender["settleLetter"] = Effect.fnUntraced(function* (kind, outcome) {
    // The outbox's event commits with the outcome.
    const { replayed } = sink === storage.outbox?.sink ? storage.outbox : storage
    const isWritten = yield* replayed(owner, outcome)
    if (outcome.receipt !== undefined) receipts.stored(outcome.receipt)
    if (isWritten) metrics.count("deliveries", 1, { sink, kind, outcome: outcome.state })
    return isWritten
  })

  const pauseIfGone: Sender["pauseIfGone"] = (dead, runtime) =>
    Effect.suspend(() =>
      isGone(dead) && handle.runtime === runtime ? onGone(sink, dead.failure!.reason) : Effect.void,
    )

  /** Reads the first retractions that are still to be resent. An operator may have discarded or offered one since it was loaded. */
  const readLetters = Effect.fnUntraced(function* (retractions: ReadonlyArray<DeadRetraction>) {
    const letters: Array<DeadLetterRow & Row> = []
    for (const { seq, payload } of retractions) {
      const letter = yield* storage.deadLetter(network, seq)
      if (letter?.cause !== "transient") break
      letters.push({ ...letter, payload })
    }
    return letters
  })

  const resend: Resend = Effect.fnUntraced(function* (retractions, runtime) {
    let offered: ReadonlyArray<DeadLetterRow> = []
    const attempt = Effect.gen(function* () {
      const letters = yield* readLetters(retractions)
      if (letters.length === 0) return null
      const offer = new Offer(
        offering,
        letters.map((letter) => envelopeOf([letter])),
      )
      yield* offer.prepare()
      yield* lease.untilCovers(runtime.sink.timeoutMs)
      // The caller is about to interrupt this.
      if (handle.runtime !== runtime || handle.paused !== null) return yield* Effect.never
      offered = letters
      return yield* deliver({ offer, size: letters.length, attempt: letters[0]!.attempts + 1 }, runtime, {})
    })
    const answer = yield* inTurn(runtime, attempt)
    if (answer === null) return 1
    if (answer._tag === "Delivered") {
      for (const { seq, attempts, matchId } of offered.slice(0, answer.count)) {
        yield* settleLetter("retracted", outcomeOf(seq, attempts + 1, answer))
        yield* Effect.annotateLogs(Effect.logInfo("a retraction that had failed is delivered"), {
          sink,
          match: matchId,
        })
      }
      return answer.count
    }
    const [first] = offered
    if (first === undefined) return answer
    if (offered.length > 1 && mayBlameAnother(answer)) {
      return yield* resend(retractions.slice(0, Math.ceil(offered.length / 2)), runtime)
    }
    const dead = deadOf(answer, runtime)
    const outcome = outcomeOf(first.seq, first.attempts + 1, dead)
    if (dead.cause === "transient") {
      yield* storage.replayed(owner, outcome)
      metrics.count("failedAttempts", 1, { sink })
      return answer
    }
    yield* settleLetter("retracted", outcome)
    yield* Effect.logError(
      `a resent retraction was refused: ${dead.reason}; fix the receiver, then call offerRetractions`,
    ).pipe(Effect.annotateLogs({ sink, match: first.matchId }))
    yield* pauseIfGone(dead, runtime)
    return 1
  })

  const resender = makeResender(sink, resend, context)

  return {
    send,
    newOffer: () => new Offer(offering, []),
    refresh,
    reset,
    settleLetter,
    pauseIfGone,
    resender,
    receipts,
  }
}
