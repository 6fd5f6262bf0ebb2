/*
 * Makes the single calls of a sink's plugin: deliveries, resets, and refreshes of alerts that the receiver would
 * forget. A plugin may hang, fail or have a rate limit, so each call has a timeout and returns its failure as a value.
 * Retries are up to the caller.
 *
 * 1. `inTurn` waits for this network's turn and until the sink is ready, if the sink needs that.
 * 2. `attempt` passes one envelope to `deliver`, or several to `deliverMany`.
 * 3. It records the outcome, and shows the sink as blocked if the failure may affect every message.
 *
 * For example, `deliverMany` is offered 10 envelopes and returns 4, so only the first 4 count as delivered. If it
 * returns 0 or 11, the attempt is a transient failure. Tests and faults belong to no network: `sendDirectly` sends them
 * without the database, after waiting at most 20 seconds for a turn.
 */
import { Clock, Context, Effect, type Tracer } from "effect"
import type { Json } from "../../model/fields.ts"
import { type ResetEvent, resetId, type SinkEvent } from "../../model/sink-event.ts"
import type { NetworkFault } from "../ownership/owned-network.ts"
import { type DeliveryError, Permanent, Transient } from "../../plugin/contract/error.ts"
import { awaitable } from "../../plugin/guard/awaitable.ts"
import type { Delivery, DeliveryItem } from "../../plugin/contract/sink.ts"
import type { SpanOptions } from "../../plugin/tracing.ts"
import { generationsOf } from "../../storage/generation.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import { Turns } from "../sinks/turns.ts"
import { attemptOnce, type Delivered, inAttemptSpan, isBlocked, type Progress } from "./attempts.ts"
import { isResolving, type Row } from "./envelope.ts"
import { type AttemptBatch, type SenderContext, receiptText } from "./attempt-batch.ts"
import { keyOf } from "./receipts.ts"

/** One call of a sink: the first `size` envelopes of a batch, and the number of the attempt. */
export interface Call {
  readonly batch: AttemptBatch
  readonly size: number
  readonly attempt: number
}

export interface CallOptions {
  readonly progress?: Progress
  /** The nonce of a replay. Other deliveries have none. */
  readonly nonce?: string
  /** The spans that committed the rows. Defaults to the current span. */
  readonly parents?: () => ReadonlyArray<Tracer.AnySpan>
}

/** The calls that a sender makes of its sink, each with its timeout. Retries are up to the sender. */
export interface SinkCalls {
  /** Makes one attempt with a prepared batch. The caller waits for its turn and for the lease. */
  readonly attempt: (call: Call, runtime: SinkRuntime, options: CallOptions) => Effect.Effect<Delivered | DeliveryError>
  /** Whether attempts need `inTurn`. */
  readonly hasTurns: (runtime: SinkRuntime) => boolean
  /**
   * Runs an attempt when it is this network's turn and the sink is ready. A defect in `ready` is returned as a failure.
   * @param orElse ends the wait
   */
  readonly inTurn: <A, E, B = never>(
    runtime: SinkRuntime,
    attempt: Effect.Effect<A, E>,
    orElse?: Effect.Effect<B>,
  ) => Effect.Effect<A | B | DeliveryError, E>
  /** Gives the sink the receipts of the firing alerts and of the matches that last, in pages. Returns null on success. */
  readonly refresh: (runtime: SinkRuntime) => Effect.Effect<DeliveryError | null, NetworkFault>
  /** Makes one attempt to deliver a reset. Returns null on success. */
  readonly reset: (event: ResetEvent, attempt: number) => Effect.Effect<DeliveryError | null>
}

/** Receipts per call of `refresh`. */
const REFRESH_PAGE = 200

const checkCount = (count: number, size: number): Effect.Effect<number, DeliveryError> =>
  Number.isInteger(count) && count >= 1 && count <= size
    ? Effect.succeed(count)
    : new Transient({ reason: `defect in the sink: deliverMany must return a whole number from 1 to ${size}` })

/** Whether the receiver refuses a message for good. Core tries a backlog or a large digest again in parts. */
const isRefusal = ({ _tag }: DeliveryError, { batch, size }: Pick<Call, "batch" | "size">): boolean =>
  size === 1 && (_tag === "Permanent" || (_tag === "TooLarge" && batch.envelopes[0]!.rows.length === 1))

/** Adds to the reason of a refusal which incident stays open, because the refused rows would have ended it. */
const namingIncident = (failure: DeliveryError, rows: ReadonlyArray<Row>): DeliveryError => {
  if (failure._tag !== "Permanent") return failure
  const endings = rows.filter((row) => (row.kind === "retracted") !== isResolving(row))
  const named = (reason: string, id?: string) => {
    const row = endings.find(({ matchId }) => matchId === (id ?? matchId))
    return row === undefined ? reason : `${reason}; the incident ${keyOf(row)} of monitor ${row.monitor} stays open`
  }
  const { reason, matches, gone, unauthorized } = failure
  return new Permanent({
    reason: named(reason),
    ...(matches && { matches: matches.map(({ id, reason }) => ({ id, reason: named(reason, id) })) }),
    ...(gone && { gone }),
    ...(unauthorized && { unauthorized }),
  })
}

const deliverOne = ({ sink }: SinkRuntime, event: SinkEvent, delivery: Delivery) => sink.deliver(event, delivery)

/** How long a call that belongs to no network waits for its turn and for the sink's rate. */
const DIRECT_WAIT_MS = 20_000

const callDirectly = ({ sink, turns }: SinkRuntime, call: () => Effect.Effect<void, DeliveryError>) => {
  const busy = new Transient({ reason: "nothing was sent, because the service's rate is used up; try again later" })
  return turns.take((turn) =>
    Effect.flatMap(
      attemptOnce(() => Effect.andThen(turn, sink.ready ?? Effect.void), DIRECT_WAIT_MS),
      (late) => (late === null ? attemptOnce(call, sink.timeoutMs) : Effect.succeed(busy)),
    ),
  )
}

/** Makes one attempt for a message that belongs to no network: a test or a fault. It needs no database. */
export const sendDirectly = Effect.fnUntraced(function* (
  runtime: SinkRuntime,
  item: Omit<DeliveryItem, "keep">,
  attempt = 1,
): Effect.fn.Return<{ readonly _tag: "Sent"; readonly receipt: Json | undefined } | DeliveryError> {
  const clock = yield* Clock.Clock
  const event = { type: "match", ...item.matches[0]! } as const
  let { receipt } = item
  const keep = (kept: Json) =>
    awaitable(
      Effect.map(receiptText(kept), (text) => void (receipt = text === null ? receipt : JSON.parse(text))),
      Context.empty(),
    )
  const items = awaitable(Effect.succeed([{ ...item, keep }]), Context.empty())
  const delivery = { id: event.id, body: JSON.stringify(event), attempt, nonce: null, receipt, keep, items }
  const failure = yield* callDirectly(runtime, () => {
    const start = clock.currentTimeMillisUnsafe()
    const endsIncident = runtime.receivers !== undefined && item.message.status === "resolved"
    const sending = Effect.mapError(deliverOne(runtime, event, delivery), (error) =>
      endsIncident && error._tag === "Permanent"
        ? new Permanent({ reason: `${error.reason}; the incident ${item.key} stays open` })
        : error,
    )
    // A test tells its caller. Any other failure must become a fault, which the other destinations get.
    return Effect.onExit(sending, (exit) =>
      Effect.sync(() => item.message.test || runtime.metrics.record(exit, clock.currentTimeMillisUnsafe() - start)),
    )
  })
  return failure ?? { _tag: "Sent", receipt }
})

/** Renews alerts that belong to no network, if the sink's receiver forgets them. Returns null on success. */
export const refreshDirectly = (
  runtime: SinkRuntime,
  receipts: ReadonlyArray<Json>,
): Effect.Effect<DeliveryError | null> =>
  runtime.sink.refresh === undefined
    ? Effect.succeed(null)
    : callDirectly(runtime, () => runtime.sink.refresh!(receipts))

export const makeSinkCalls = (sink: string, { owned, receipts }: SenderContext, clock: Clock.Clock): SinkCalls => {
  const { network, lease, storage, metrics, status } = owned
  const handle = owned.sinkHandle(sink)
  /** Keeps a refresh, or the closing of an incident, apart from this network's attempts, if the sink has no turns for all networks. */
  const ownTurns = new Turns()

  const spanOf = (
    { type }: SinkEvent | ResetEvent,
    { id, attempt }: Delivery,
    parents?: CallOptions["parents"],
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

  const deliver = (
    { batch, size, attempt }: Call,
    runtime: SinkRuntime,
    { nonce, parents, progress }: CallOptions,
  ): Effect.Effect<Delivered | DeliveryError> => {
    const { event, rows } = batch.envelopes[0]!
    const delivery = batch.begin(attempt, nonce ?? null)
    const start = clock.currentTimeMillisUnsafe()
    let count = 1
    const call = () => {
      const sending =
        size === 1
          ? deliverOne(runtime, event, delivery)
          : runtime.sink.deliverMany!(batch.backlog(delivery, size)).pipe(
              Effect.flatMap((taken) => checkCount(taken, size)),
              Effect.map((taken) => void (count = taken)),
            )
      const named =
        runtime.receivers && size === 1 ? Effect.mapError(sending, (failure) => namingIncident(failure, rows)) : sending
      return Effect.onExit(named, (exit) => {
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
        status.sinkNotes.failed(sink, clock.currentTimeMillisUnsafe(), failure.reason)
        // An error that the plugin does not know may be about the sink, and refuse every message.
        const isShown = isBlocked(failure) || (runtime.isDestination && isRefusal(failure, { batch, size }))
        return isShown ? showBlocked(runtime, failure.reason, failure) : Effect.succeed(failure)
      }
      status.sinkNotes.delivered(sink, clock.currentTimeMillisUnsafe())
      for (let i = 0; i < count; i++) {
        const { type } = batch.envelopes[i]!.event
        if (type === "digest") metrics.count("digests", 1, { sink })
      }
      return showBlocked(runtime, null, { _tag: "Delivered", count, receipts: batch.accept(count, runtime, start) })
    })
  }

  const turnsOf = ({ sink, turns }: SinkRuntime): Turns | null =>
    sink.ready !== undefined ? turns : (sink.refresh ?? sink.closeIncident) !== undefined ? ownTurns : null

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

  const reset: SinkCalls["reset"] = Effect.fnUntraced(function* (event, attempt) {
    const { runtime, paused, error } = handle
    if (paused !== null) return new Transient({ reason: "the sink is paused" })
    if (runtime?.sink.reset === undefined) return new Transient({ reason: error ?? "its plugin cannot send resets" })
    const { timeoutMs } = runtime.sink
    const { generation } = generationsOf(storage)
    const delivery = { id: resetId(event, generation), body: JSON.stringify(event), nonce: null, attempt }
    Object.defineProperty(delivery, "generation", { value: generation })
    const once = attemptOnce(() => runtime.sink.reset!(event, delivery), timeoutMs)
    const traced = inAttemptSpan(once, () => spanOf(event, delivery))
    const changed = Effect.as(handle.changed, new Transient({ reason: "the sink was changed or paused" }))
    return yield* inTurn(runtime, Effect.andThen(lease.untilCovers(timeoutMs), traced), changed)
  })

  const refreshAll = Effect.fnUntraced(function* (
    runtime: SinkRuntime,
    kind: "firing" | "lasting",
  ): Effect.fn.Return<DeliveryError | null, NetworkFault> {
    const { timeoutMs } = runtime.sink
    // Without such receipts, it takes no turn.
    if ((yield* receipts[kind]("", 1)).next === null) return null
    const place: { after: string | null } = { after: "" }
    const refreshPage = Effect.gen(function* () {
      // Read in the turn, so that no alert of the page ends before the call does.
      const { values, next } = yield* receipts[kind](place.after!, REFRESH_PAGE)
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

  const refresh: SinkCalls["refresh"] = Effect.fnUntraced(function* (runtime) {
    const ofAlerts = yield* refreshAll(runtime, "firing")
    const ofMatches = runtime.sink.refreshMatchesMs === undefined ? null : yield* refreshAll(runtime, "lasting")
    return ofAlerts ?? ofMatches
  })

  return { attempt: deliver, hasTurns: (runtime) => turnsOf(runtime) !== null, inTurn, refresh, reset }
}
