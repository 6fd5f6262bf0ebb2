import { Effect, Exit, Fiber, Latch, Option, type Scope, Semaphore } from "effect"
import type { AttemptPolicy } from "../delivery/attempt-policy.ts"
import { deliverWithRetry, type DeliveryResult } from "../delivery/attempts.ts"
import { Draining } from "../delivery/draining.ts"
import { type NetworkFault, OwnedNetwork } from "../delivery/owned-network.ts"
import { Resenders } from "../delivery/senders.ts"
import type { DeliveryServices } from "../delivery/services.ts"
import type { SinkHandle } from "../delivery/sink-handle.ts"
import { untilStored } from "../ownership/until-stored.ts"
import { deliveryId, type Match, matchBody, type SinkEvent } from "../model/sink-event.ts"
import type { Sink } from "../plugin/sink.ts"
import { type DeadLetterRow, type NoReplay, noReplay } from "../storage/dead-letter.ts"
import { type Outbox, type Outcome, Storage } from "../storage/storage.ts"
import { sinkRefusal } from "./sink-refusal.ts"

export type Letter = Pick<DeadLetterRow, "seq" | "sink">

/** How the replay of a dead letter ended. */
export type Replayed =
  /** The dead letter is removed. */
  | { readonly _tag: "Delivered" }
  /** It is kept, with the new reason and all its attempts. */
  | { readonly _tag: "Dead" }
  /** There was no outcome, and it is unchanged. */
  | { readonly _tag: "Left"; readonly reason: string }
  /** It does not exist or cannot be replayed. */
  | { readonly _tag: "Refused"; readonly why: NoReplay | "NOT_FOUND" }

/**
 * The replays of a network that this process owns. A dead letter changes only when its replay has an outcome, so an
 * interruption or a crash leaves it as it was.
 */
export interface Replays {
  /**
   * Replays a dead letter, one at a time per sink. Waits while replays are suspended. The replay continues if the
   * caller is interrupted.
   */
  readonly send: (letter: Letter, policy: AttemptPolicy) => Effect.Effect<Replayed, NetworkFault>
  readonly isUnderWay: (seq: number) => boolean
  /**
   * Runs `take`, which removes dead letters, with those of `seqs` that are not being replayed. Their replays wait until
   * it ends.
   */
  readonly holding: <A, E>(
    seqs: ReadonlyArray<number>,
    take: (held: ReadonlyArray<number>) => Effect.Effect<A, E>,
  ) => Effect.Effect<A, E>
  /** Holds back new replays, and ends those that are waiting for a retry. */
  readonly suspend: () => void
  /** Suspends replays and waits for those in flight. Attempts are interrupted after `deadlineMs`. */
  readonly drain: (deadlineMs: number) => Effect.Effect<void>
  readonly resume: () => void
  /** Suspends replays permanently. Waiting ones return at once. */
  readonly end: () => void
}

const GIVEN_UP: DeliveryResult = { _tag: "GivenUp", attempts: 0 }

/** The time from one resume to the next. */
interface Period {
  readonly draining: Draining
  readonly givesUp: Latch.Latch
}

const newPeriod = (): Period => ({
  draining: new Draining(),
  givesUp: Latch.makeUnsafe(false),
})

const sinkDown = (sink: string): string =>
  `sink "${sink}" is down: earlier replays used up their attempts; replay the rest when it is back`

const retractionFirst = (sink: string): string =>
  `sink "${sink}" has an undelivered retraction of this match from an earlier reorganisation; replay it after that is sent`

const eventOf = (payload: string): SinkEvent => ({ type: "match", ...(JSON.parse(payload) as Match) })

export const makeReplays = Effect.fnUntraced(function* (): Effect.fn.Return<
  Replays,
  never,
  Scope.Scope | DeliveryServices
> {
  const storage = yield* Storage
  const { network, owner, lease, status, metrics, sinkHandle, onGone } = yield* OwnedNetwork
  const resenders = yield* Resenders
  const scope = yield* Effect.scope
  const turns = new Map<string, Semaphore.Semaphore>()
  const inFlight = new Set<number>()
  const holds = new Set<{ readonly seqs: ReadonlySet<number>; readonly over: Latch.Latch }>()
  const idle = Latch.makeUnsafe(true)
  const resumed = Latch.makeUnsafe(true)
  let isSuspended = false
  let isEnded = false
  let period = newPeriod()

  const turnAt = (sink: string): Semaphore.Semaphore => {
    const turn = turns.get(sink) ?? Semaphore.makeUnsafe(1)
    turns.set(sink, turn)
    return turn
  }

  const cutShort =
    `network "${network}" interrupted the replay for a stop, a rollback, or a change of sinks or monitors before ` +
    `the sink answered; the dead letter is kept as it was: replay it again`

  const stopped = `network "${network}" is stopping; unsent dead letters are kept: replay them when it runs again`

  const ended = `network "${network}" stopped or restarted during the replay; check its dead letters when it runs again`

  /** Makes the attempts of one replay. Starts over if the sink changes. */
  const attempts = Effect.fnUntraced(function* (
    letter: DeadLetterRow,
    payload: string,
    handle: SinkHandle,
    policy: AttemptPolicy,
    { draining }: Period,
  ): Effect.fn.Return<DeliveryResult, NetworkFault> {
    // Constant across attempts, so that the receiver can distinguish a retry from another replay.
    const nonce = crypto.randomUUID()
    const delivery = { id: deliveryId(letter.matchId, letter.life, letter.kind), body: matchBody(payload), nonce }
    const event = eventOf(payload)
    const trace = { network, sink: letter.sink }
    const resender = resenders.of(letter.sink)
    // The retraction of an earlier life may have failed a moment ago, or under another owner.
    if (letter.life > 1) resender.refresh()
    /** Attempts with every config that the sink has had. */
    let made = 0
    while (!draining.isBegun) {
      const { runtime, changed } = handle
      const retry = runtime === null || handle.paused !== null ? null : policy.next(runtime)
      if (runtime === null || retry === null) return GIVEN_UP
      const onRetry = (reason: string, attempt: number) => {
        metrics.count("failedAttempts", 1, { sink: letter.sink })
        return Effect.logWarning(`replay failed (attempt ${attempt} of ${retry.maxAttempts}): ${reason}`)
      }
      const counted: Sink = {
        timeoutMs: runtime.sink.timeoutMs,
        deliver: (...args) => {
          made++
          return runtime.sink.deliver(...args)
        },
      }
      const before = (isLast: boolean) => (resender.isClear() ? null : resender.before([letter], runtime, isLast))
      const end = yield* Effect.raceFirst(
        deliverWithRetry(counted, event, delivery, { trace, retry, earlier: 0, lease, draining, before, onRetry }),
        Effect.as(changed, "changed" as const),
      )
      if (end === "changed") continue
      // Pause before the write, which may take so long that the sink is replaced in the meantime.
      const failure = end._tag === "Dead" ? end.failure : null
      if (failure?._tag === "Permanent" && failure.gone === true && handle.runtime === runtime) {
        yield* onGone(letter.sink, failure.reason)
      }
      if (end._tag === "Delivered") resender.matchDelivered()
      return { ...end, attempts: made }
    }
    return GIVEN_UP
  })

  const write = (letter: DeadLetterRow, outcome: Omit<Outcome, "seq">, store: Outbox["replayed"] = storage.replayed) =>
    store(owner, { seq: letter.seq, ...outcome }).pipe(
      untilStored(status),
      Effect.tap((written) =>
        Effect.sync(() => {
          if (written) metrics.count("deliveries", 1, { sink: letter.sink, kind: letter.kind, outcome: outcome.state })
        }),
      ),
    )

  const notFound: Replayed = { _tag: "Refused", why: "NOT_FOUND" }

  /** Sends a dead letter and stores the outcome. */
  const deliver = Effect.fnUntraced(function* (
    letter: DeadLetterRow,
    payload: string,
    policy: AttemptPolicy,
    during: Period,
  ): Effect.fn.Return<Replayed, NetworkFault> {
    const { sink } = letter
    const handle = sinkHandle(sink)
    const given = Effect.as(during.givesUp.await, GIVEN_UP)
    const result = yield* Effect.raceFirst(attempts(letter, payload, handle, policy, during), given)
    policy.ended(result)
    if (result._tag === "GivenUp") return { _tag: "Left", reason: sinkRefusal(sink, handle) ?? cutShort }
    const tried = letter.attempts + result.attempts
    if (result._tag === "Delivered") {
      const written = yield* write(letter, { state: "delivered", attempts: tried, reason: null })
      if (!written) {
        yield* Effect.logWarning("a replay was delivered, but its dead letter had already been removed")
        return notFound
      }
      yield* Effect.logInfo("a dead letter was delivered by a replay")
      return { _tag: "Delivered" }
    }
    if (!(yield* write(letter, { state: "dead", attempts: tried, reason: result.reason }))) return notFound
    yield* Effect.logWarning(`a replay failed, the dead letter is kept: ${result.reason}`)
    return { _tag: "Dead" }
  })

  /** Replays a dead letter of the outbox sink. Its event commits with its outcome. */
  const emit = Effect.fnUntraced(function* (
    letter: DeadLetterRow,
    outbox: Outbox,
  ): Effect.fn.Return<Replayed, NetworkFault> {
    const { attempts: tried } = letter
    if (!(yield* write(letter, { state: "delivered", attempts: tried, reason: null }, outbox.replayed))) return notFound
    yield* Effect.logInfo("a dead letter was replayed to the program's actions")
    return { _tag: "Delivered" }
  })

  const replay = Effect.fnUntraced(function* (
    { seq, sink }: Letter,
    policy: AttemptPolicy,
    during: Period,
  ): Effect.fn.Return<Replayed, NetworkFault> {
    const handle = sinkHandle(sink)
    const refusal = sinkRefusal(sink, handle)
    if (refusal !== null) return { _tag: "Left", reason: refusal }
    if (policy.next(handle.runtime!) === null) return { _tag: "Left", reason: sinkDown(sink) }
    const letter = yield* storage.deadLetter(network, seq)
    if (letter === null) return notFound
    const why = noReplay(letter)
    if (why !== null) return { _tag: "Refused", why }
    // The pending retraction has the same match id, so it would undo the replayed match.
    if (letter.life > 1 && (yield* storage.isRetractionOwed(letter))) {
      return { _tag: "Left", reason: retractionFirst(sink) }
    }
    const { outbox } = storage
    const replaying = sink === outbox?.sink ? emit(letter, outbox) : deliver(letter, letter.payload!, policy, during)
    return yield* replaying.pipe(Effect.annotateLogs({ network, sink, monitor: letter.monitor, match: letter.matchId }))
  })

  const whenAllowed = (letter: Letter, policy: AttemptPolicy): Effect.Effect<Replayed, NetworkFault> =>
    Effect.suspend((): Effect.Effect<Replayed, NetworkFault> => {
      if (isEnded) return Effect.succeed({ _tag: "Left", reason: stopped })
      if (isSuspended) return Effect.andThen(resumed.await, whenAllowed(letter, policy))
      const { seq } = letter
      const hold = holds.values().find(({ seqs }) => seqs.has(seq))
      if (hold !== undefined) return Effect.andThen(hold.over.await, whenAllowed(letter, policy))
      inFlight.add(seq)
      idle.closeUnsafe()
      return Effect.ensuring(
        replay(letter, policy, period),
        Effect.sync(() => {
          inFlight.delete(seq)
          if (inFlight.size === 0) idle.openUnsafe()
        }),
      )
    })

  const suspend = () => {
    isSuspended = true
    resumed.closeUnsafe()
    period.draining.begin(null)
  }

  return {
    send: Effect.fnUntraced(function* (letter, policy) {
      const fiber = yield* Effect.forkIn(turnAt(letter.sink).withPermits(1)(whenAllowed(letter, policy)), scope)
      const exit = yield* Fiber.await(fiber)
      return Exit.hasInterrupts(exit) ? { _tag: "Left", reason: ended } : yield* exit
    }),
    isUnderWay: (seq) => inFlight.has(seq),
    holding: (seqs, take) =>
      Effect.suspend(() => {
        const held = seqs.filter((seq) => !inFlight.has(seq))
        const hold = { seqs: new Set(held), over: Latch.makeUnsafe(false) }
        holds.add(hold)
        return Effect.ensuring(
          take(held),
          Effect.sync(() => {
            holds.delete(hold)
            hold.over.openUnsafe()
          }),
        )
      }),
    suspend,
    drain: Effect.fnUntraced(function* (deadlineMs: number) {
      suspend()
      const { givesUp } = period
      const inTime = yield* Effect.timeoutOption(idle.await, deadlineMs)
      if (Option.isNone(inTime)) givesUp.openUnsafe()
      yield* idle.await
    }),
    resume: () => {
      if (!isSuspended || isEnded) return
      period = newPeriod()
      isSuspended = false
      resumed.openUnsafe()
    },
    end: () => {
      isEnded = true
      suspend()
      resumed.openUnsafe()
    },
  }
})
