import { Effect } from "effect"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { DeliveryError } from "../plugin/error.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import type { DeadLetterRow, DeadRetraction } from "../storage/dead-letter.ts"
import type { Outcome } from "../storage/storage.ts"
import { type Dead, deadOf, mayBlameAnother, outcomeOf } from "./attempts.ts"
import { envelopeOf, type Row } from "./envelope.ts"
import { Offer, type OfferContext } from "./offer.ts"
import type { SinkCalls } from "./sink-calls.ts"

/** How many of the first retractions are done with, or the error if the first is to be tried again. */
type Resent = number | DeliveryError

/** Sends the first retractions, as many as the sink takes in one attempt, and stores the results. */
export type Resend = (
  retractions: ReadonlyArray<DeadRetraction>,
  runtime: SinkRuntime,
) => Effect.Effect<Resent, NetworkFault>

export const makeResend = (sender: {
  readonly sink: string
  readonly offering: OfferContext
  readonly calls: SinkCalls
  readonly settleLetter: (kind: Row["kind"], outcome: Outcome) => Effect.Effect<boolean, NetworkFault>
  readonly pauseIfGone: (dead: Dead, runtime: SinkRuntime) => Effect.Effect<void>
}): Resend => {
  const { sink, offering, calls, settleLetter, pauseIfGone } = sender
  const { network, owner, lease, storage, metrics, sinkHandle } = offering.owned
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
      return yield* calls.attempt({ offer, size: letters.length, attempt: letters[0]!.attempts + 1 }, runtime, {})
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

  return resend
}
