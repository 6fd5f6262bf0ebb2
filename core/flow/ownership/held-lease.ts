import { Effect, Latch } from "effect"
import { Signal } from "../../base/signal.ts"
import type { NotOwner, StorageError } from "../../storage/error.ts"
import { type Owner, Storage } from "../../storage/storage.ts"
import type { NetworkStatus } from "./status.ts"
import { untilStored } from "./until-stored.ts"

/** The shortest lease. Other processes wait this long for an owner that has disappeared. */
const MIN_LEASE_MS = 15_000

/** A lease with room for two of the longest attempts, in ms. */
export const leaseMs = (longestAttemptMs: number): number => Math.max(MIN_LEASE_MS, Math.ceil(2 * longestAttemptMs))

/**
 * Tells whether this server has a database session. In a cluster, the leases of a server without one may be ended
 * early. So a lease counts only while the session in which it was last claimed or renewed is known to be open.
 */
export interface Presence {
  /** Identifies the session; null if it is lost or has not answered lately. */
  readonly session: () => object | null
  /** Waits until there is such a session. */
  readonly confirmed: Effect.Effect<object>
}

const permanent = {}

/** The presence outside a cluster, where a lease depends on time alone. */
export const alwaysPresent: Presence = { session: () => permanent, confirmed: Effect.succeed(permanent) }

/**
 * Tracks the time left on a network's lease. An owner that was suspended or disconnected finds it expired, and sends
 * nothing until it is renewed. The renewal fails if another process has taken over.
 */
export class HeldLease {
  #ms: number
  #since: Instant
  #longestAttempt: number
  #session: object | null
  readonly #presence: Presence
  readonly #wanted = new Signal()
  readonly #renewed = Latch.makeUnsafe(false)

  /**
   * @param longestAttemptMs among the known sinks; a slower sink extends the lease later
   * @param since taken before the claim was sent, so that the time left is never overestimated
   */
  constructor(longestAttemptMs: number, since: Instant, presence: Presence) {
    this.#presence = presence
    this.#session = presence.session()
    this.#ms = leaseMs(longestAttemptMs)
    this.#longestAttempt = longestAttemptMs
    this.#since = since
  }

  /** Whether an attempt of this length would end within the lease. */
  covers(attemptMs: number): boolean {
    if (this.#session === null || this.#session !== this.#presence.session()) return false
    return this.#ms - elapsedMs(this.#since) > attemptMs
  }

  /** Requests a renewal, and waits until one is stored. */
  readonly renewNow: Effect.Effect<void> = Effect.suspend(() => {
    this.#renewed.closeUnsafe()
    this.#wanted.notify()
    return this.#renewed.await
  })

  /** Requests renewals until the lease covers an attempt of this length. */
  untilCovers(attemptMs: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.#longestAttempt = Math.max(this.#longestAttempt, attemptMs)
      if (this.covers(attemptMs)) return Effect.void
      return Effect.andThen(this.renewNow, this.untilCovers(attemptMs))
    })
  }

  /** Renews the lease until interrupted. Fails when another process has taken over. */
  keep(owner: Owner, status: NetworkStatus): Effect.Effect<never, StorageError | NotOwner, Storage> {
    return Effect.gen({ self: this }, function* () {
      const storage = yield* Storage
      yield* this.#wanted.wait(this.#ms / 3)
      const ms = leaseMs(this.#longestAttempt)
      yield* Effect.flatMap(this.#presence.confirmed, (session) => {
        // Measure from the start of the try that succeeds.
        const since = instant()
        return Effect.map(storage.renew(owner, ms), () => {
          this.#ms = ms
          this.#since = since
          this.#session = session
        })
      }).pipe(untilStored(status))
      this.#renewed.openUnsafe()
    }).pipe(Effect.forever)
  }
}

/** A time on two clocks: the monotonic clock may stop while the machine sleeps, and the wall clock may be set back. */
export interface Instant {
  readonly monotonic: number
  readonly wall: number
}

export const instant = (): Instant => ({ monotonic: performance.now(), wall: Date.now() })

export const elapsedMs = ({ monotonic, wall }: Instant): number =>
  Math.max(performance.now() - monotonic, Date.now() - wall)
