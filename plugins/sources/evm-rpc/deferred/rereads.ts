import { Deferred, Effect, type Scope, Stream } from "effect"
import {
  type InterestSet,
  type SourceError,
  type SourceRecord,
  SourceUnavailable,
} from "../../../../core/plugin/index.ts"
import type { Deferrals } from "./deferrals.ts"
import { deferralOf, DEFERRED } from "./stored.ts"

/** A user may be waiting for the read. */
const LONGEST_WAIT = "1 minute"

interface Reread {
  readonly to: number
  readonly interests: InterestSet<unknown>
  readonly records?: ReadonlyArray<SourceRecord>
}

/**
 * Makes second reads of emitted blocks wait for the deferrals of their monitors. A gate ignores what is older than an event
 * that it has seen.
 */
export class Rereads {
  /** A second read may begin before the run does. */
  #ofRun = Deferred.makeUnsafe<Deferrals>()

  /** Sets the deferrals of a run, until its scope closes. */
  follow(deferrals: Deferrals): Effect.Effect<void, never, Scope.Scope> {
    return Effect.asVoid(
      Effect.acquireRelease(Deferred.succeed(this.#ofRun, deferrals), () =>
        Effect.sync(() => (this.#ofRun = Deferred.makeUnsafe())),
      ),
    )
  }

  afterDeferrals<A>({ to, interests, records = [] }: Reread, read: Stream.Stream<A, SourceError>) {
    const ids = new Set(interests.interests.map(({ id }) => id))
    const first = records
      .filter(({ key, cursor }) => key === DEFERRED && cursor.primary <= to)
      .map(deferralOf)
      .find(({ interest }) => ids.has(interest))
    if (first === undefined) return read
    const reason = `monitor "${first.interest}" still waits for its reads of a block up to ${to}; try again later, or add a node that answers them to urls`
    return Effect.suspend(() => Deferred.await(this.#ofRun)).pipe(
      Effect.flatMap((deferrals) => deferrals.passed(to, ids)),
      Effect.timeoutOrElse({ duration: LONGEST_WAIT, orElse: () => Effect.fail(new SourceUnavailable({ reason })) }),
      Effect.as(read),
      Stream.unwrap,
    )
  }
}
