import { Effect, Predicate, Scope, type Semaphore } from "effect"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import type { DeadLetterRow, DeadRetraction } from "../../storage/dead-letter.ts"
import type { DeliveryOutcome } from "../../storage/storage.ts"
import { type Dead, deadOf, isAboutReceiver, mayBlameAnother, outcomeOf, withAutoReplay } from "./attempts.ts"
import { envelopeOf, type Row } from "./envelope.ts"
import { AttemptBatch, type SenderContext } from "./attempt-batch.ts"
import type { SinkCalls } from "./sink-calls.ts"

/**
 * The result of a resend: how many of the first retractions are finished, or the error if the first must be tried
 * again.
 */
type Resent = number | DeliveryError

/** A failed attempt that is made again with only so many retractions, to find the one that the sink refuses. */
interface Fewer {
  readonly fewer: number
}

/** Sends the first retractions, as many as the sink takes in one attempt, and stores the results. */
export type Resend = (
  retractions: ReadonlyArray<DeadRetraction>,
  runtime: SinkRuntime,
) => Effect.Effect<Resent, NetworkFault>

export const makeResend = (sender: {
  readonly sink: string
  readonly senderContext: SenderContext
  readonly calls: SinkCalls
  /** The lock that is held from the read of the dead letters until their outcomes are stored. */
  readonly resending: Semaphore.Semaphore
  readonly settleLetter: (kind: Row["kind"], outcome: DeliveryOutcome) => Effect.Effect<boolean, NetworkFault>
  readonly pauseIfGone: (dead: Dead, runtime: SinkRuntime) => Effect.Effect<void>
}): Resend => {
  const { sink, senderContext, calls, resending, settleLetter, pauseIfGone } = sender
  const { network, owner, lease, storage, metrics, sinkHandle } = senderContext.owned
  const handle = sinkHandle(sink)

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

  const resendOnce = Effect.fnUntraced(function* (
    retractions: ReadonlyArray<DeadRetraction>,
    runtime: SinkRuntime,
  ): Effect.fn.Return<Resent | Fewer, NetworkFault, Scope.Scope> {
    const scope = yield* Effect.scope
    let offered: ReadonlyArray<DeadLetterRow & Row> = []
    const attempt = Effect.gen(function* () {
      // Only in its turn, so that no operator waits for the sink's rate.
      yield* Scope.provide(
        Effect.acquireRelease(resending.take(1), () => resending.release(1), { interruptible: true }),
        scope,
      )
      const letters = yield* readLetters(retractions)
      if (letters.length === 0) return null
      const batch = new AttemptBatch(
        senderContext,
        letters.map((letter) => envelopeOf([letter], storage)),
      )
      yield* batch.prepare()
      yield* lease.untilCovers(runtime.sink.timeoutMs)
      // The caller is about to interrupt this.
      if (handle.runtime !== runtime || handle.paused !== null) return yield* Effect.never
      offered = letters
      return yield* calls.attempt({ batch, size: letters.length, attempt: letters[0]!.attempts + 1 }, runtime, {})
    })
    const answer = yield* calls.inTurn(runtime, attempt)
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
    if (offered.length > 1 && mayBlameAnother(answer)) return { fewer: Math.ceil(offered.length / 2) }
    const dead = deadOf(answer, runtime)
    const death = isAboutReceiver(dead) ? withAutoReplay(dead, first, runtime) : dead
    const outcome = outcomeOf(first.seq, first.attempts + 1, death)
    if (dead.cause === "transient") {
      yield* storage.replayed(owner, outcome)
      metrics.count("failedAttempts", 1, { sink })
      return answer
    }
    yield* settleLetter("retracted", outcome)
    const remedy = death.autoReplay ? "fix the receiver" : "fix the receiver, then call offerRetractions"
    yield* Effect.logError(`a resent retraction was refused: ${dead.reason}; ${remedy}`).pipe(
      Effect.annotateLogs({ sink, match: first.matchId }),
    )
    yield* pauseIfGone(dead, runtime)
    return 1
  }, Effect.scoped)

  const resend: Resend = (retractions, runtime) =>
    Effect.flatMap(resendOnce(retractions, runtime), (resent) =>
      Predicate.hasProperty(resent, "fewer")
        ? resend(retractions.slice(0, resent.fewer), runtime)
        : Effect.succeed(resent),
    )

  return resend
}
