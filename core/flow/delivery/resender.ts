import { Clock, Context, Effect, Latch, Random, Semaphore, Stream } from "effect"
import { retryDelayMs } from "../../model/policy.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import { type DeliveryError, RateLimited, Transient } from "../../plugin/contract/error.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import type { DeadRetraction } from "../../storage/dead-letter.ts"
import type { DeliveryRow } from "../../storage/storage.ts"
import { behindRetraction } from "../../storage/letter-reason.ts"
import { retryAfterOf } from "./attempts.ts"
import { deadRetractionsOf, isResendable } from "./dead-retractions.ts"
import type { Resend } from "./resend.ts"

/**
 * Sends a network's retractions to one sink again after they failed with a transient error. Each stays a dead letter until
 * the sink accepts it, so a restart or another owner continues from the rows.
 *
 * They are resent before the sink's next match, and at least every 15 s unless `Retry-After` asks for longer. Each failure
 * uses up one of that match's attempts. On its last attempt the match may go first, so that a receiver which fails only on
 * retractions still gets matches. A match never overtakes a retraction of its own id.
 */
export interface Resender {
  /** Whether there is nothing to resend, and no match to hold back. */
  readonly isClear: () => boolean
  /** Returns a test for the ids of the matches that must not be sent until `before` has run for them. */
  readonly heldBack: () => (matchId: string) => boolean
  /** Reports that the sink's dead retractions may have changed. */
  readonly refresh: () => void
  /**
   * Resends before an attempt to deliver matches. Returns the failure that holds them back, or null if they may be sent.
   * The caller interrupts it when the sink changes.
   */
  readonly before: (
    matches: ReadonlyArray<Pick<DeliveryRow, "matchId">>,
    runtime: SinkRuntime,
    isLastAttempt: boolean,
  ) => Effect.Effect<DeliveryError | null, NetworkFault>
  /** Holds back the matches with this id, and no others, during the replay of a retraction that would undo them. */
  readonly holdBackDuring: <A, E>(matchId: string, replay: Effect.Effect<A, E>) => Effect.Effect<A, E>
  /** Reports that the sink accepted a match. */
  readonly matchDelivered: () => void
  /** Resends on a timer, for when no match comes. */
  readonly run: Effect.Effect<never, NetworkFault>
}

/** The most retractions that `deliverMany` is offered at once. Each is read again for every attempt. */
const MAX_TOGETHER = 1_000

/** The timer's delays. They are independent of the sink's policy, so that its return is noticed well within a minute. */
export const RESEND_DELAYS = { initialBackoffMs: 2_000, maxBackoffMs: 15_000 }

/**
 * How long matches may pass a failed retraction, as a multiple of the time that its attempt took. If a sink accepts
 * only matches and a retraction times out after 5 s, matches go first for the next 50 s.
 */
const MATCH_TIME_FACTOR = 10

interface Failed {
  readonly died: number
  readonly error: DeliveryError
}

const heldBackBy = (error: DeliveryError): DeliveryError => {
  const reason = behindRetraction(error.reason)
  return error._tag === "RateLimited"
    ? new RateLimited({ reason, retryAfterMs: error.retryAfterMs })
    : new Transient({ reason })
}

export const makeResender = (sink: string, resend: Resend, context: Context.Context<OwnedNetwork>): Resender => {
  const { network, storage, sinkHandle } = Context.get(context, OwnedNetwork)
  const handle = sinkHandle(sink)
  const exclusively = Semaphore.makeUnsafe(1).withPermits(1)
  const refreshed = Latch.makeUnsafe(false)
  /** What is left to resend, by `seq`, oldest first. */
  let backlog = new Map<number, DeadRetraction>()
  let version = 0
  let loadedVersion = 0
  let lastFailed: Failed | null = null
  /** Whether the sink has accepted a match while retractions failed, and so is not down. */
  let acceptsMatches = false
  /** The time, in ms, until which such a sink gets matches without a retraction being tried first. */
  let skipUntil = 0
  /** The retraction that is being replayed. A sink has one replay at a time. */
  let replaying: { readonly matchId: string; readonly ended: Latch.Latch } | null = null

  const isClear = () => loadedVersion === version && backlog.size === 0 && replaying === null

  const load = Effect.gen(function* () {
    const loading = version
    const found = yield* deadRetractionsOf(storage, network, sink).pipe(Stream.filter(isResendable), Stream.runCollect)
    // New failures may be a new outage.
    if (found.some(({ seq, died }) => backlog.get(seq)?.died !== died)) acceptsMatches = false
    backlog = new Map(found.map((retraction) => [retraction.seq, retraction]))
    loadedVersion = loading
  })

  /** Resends the chosen retractions in order, up to the first that fails. */
  const resendAll = Effect.fnUntraced(function* (
    runtime: SinkRuntime,
    isChosen: (retraction: DeadRetraction) => boolean = () => true,
  ): Effect.fn.Return<Failed | null, NetworkFault> {
    const chosen = backlog.values().filter(isChosen).toArray()
    const together = runtime.sink.deliverMany === undefined ? 1 : MAX_TOGETHER
    for (let next = 0; next < chosen.length;) {
      const startedAt = yield* Clock.currentTimeMillis
      const resent = yield* resend(chosen.slice(next, next + together), runtime)
      if (typeof resent === "number") {
        for (const { seq } of chosen.slice(next, next + resent)) backlog.delete(seq)
        next += resent
        continue
      }
      const now = yield* Clock.currentTimeMillis
      skipUntil = acceptsMatches ? now + MATCH_TIME_FACTOR * (now - startedAt) : 0
      lastFailed = { died: chosen[next]!.died, error: resent }
      return lastFailed
    }
    lastFailed = null
    return null
  })

  const before: Resender["before"] = Effect.fnUntraced(function* (matches, runtime, isLastAttempt) {
    const ids = new Set(matches.map(({ matchId }) => matchId))
    if (replaying !== null && ids.has(replaying.matchId)) yield* replaying.ended.await
    const isOfSameMatch = ({ matchId }: DeadRetraction) => ids.has(matchId)
    const maySkip = acceptsMatches && (yield* Clock.currentTimeMillis) < skipUntil && loadedVersion === version
    if (maySkip && !backlog.values().some(isOfSameMatch)) return null
    const failedEarlier = lastFailed
    return yield* exclusively(
      Effect.gen(function* () {
        if (loadedVersion !== version) yield* load
        // Concurrent deliveries share the failure that they waited for.
        const failed = lastFailed !== null && lastFailed !== failedEarlier ? lastFailed : yield* resendAll(runtime)
        if (failed === null) return null
        // A receiver that fails on retractions alone must not lose all later matches.
        const mayOvertake = (isLastAttempt || acceptsMatches) && failed.error._tag !== "RateLimited"
        if (!mayOvertake) return heldBackBy(failed.error)
        // No match overtakes a retraction of its own id, which would undo it.
        const own = backlog.values().some(isOfSameMatch) ? yield* resendAll(runtime, isOfSameMatch) : null
        return own === null ? null : heldBackBy(own.error)
      }),
    )
  })

  /** Where the last round stopped among the retractions after the first. */
  let probed = 0

  const round = Effect.fnUntraced(function* (runtime: SinkRuntime) {
    yield* load
    const first = yield* resendAll(runtime)
    if (first === null || first.error._tag === "RateLimited") return
    // One that always fails must not block the others, so they take turns.
    const next = yield* resendAll(runtime, ({ died }) => died > Math.max(first.died, probed))
    probed = next?.died ?? 0
  }, exclusively)

  const runWith = Effect.fnUntraced(function* (runtime: SinkRuntime): Effect.fn.Return<never, NetworkFault> {
    while (true) {
      refreshed.closeUnsafe()
      if (loadedVersion !== version) yield* exclusively(load)
      for (let rounds = 1; backlog.size > 0; rounds++) {
        const retryAfter = lastFailed === null ? null : retryAfterOf(lastFailed.error)
        yield* Effect.sleep(retryDelayMs(RESEND_DELAYS, rounds, yield* Random.next, retryAfter))
        yield* round(runtime)
      }
      yield* refreshed.await
    }
  })

  return {
    isClear,
    heldBack: () => {
      const ids = new Set(backlog.values().map(({ matchId }) => matchId))
      return (matchId) => loadedVersion !== version || ids.has(matchId) || matchId === replaying?.matchId
    },
    refresh: () => {
      version++
      refreshed.openUnsafe()
    },
    before,
    holdBackDuring: (matchId, replay) =>
      Effect.acquireUseRelease(
        Effect.sync(() => (replaying = { matchId, ended: Latch.makeUnsafe(false) })),
        () => replay,
        ({ ended }) =>
          Effect.sync(() => {
            replaying = null
            ended.openUnsafe()
          }),
      ),
    matchDelivered: () => {
      acceptsMatches = backlog.size > 0
    },
    run: Effect.forever(
      Effect.suspend(() => {
        const { runtime, paused, changed } = handle
        return runtime === null || paused !== null ? changed : Effect.raceFirst(changed, runWith(runtime))
      }),
    ),
  }
}
