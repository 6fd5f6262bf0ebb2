import { Effect, Latch } from "effect"
import type { NotOwner, StorageError } from "../storage/error.ts"
import { type Owner, Storage } from "../storage/storage.ts"
import type { NetworkStatus } from "./status.ts"
import { untilStored } from "./until-stored.ts"

/** The shortest lease. Other processes wait this long for an owner that has disappeared. */
const MIN_LEASE_MS = 15_000

/** A lease with room for two of the longest attempts, in ms. */
export const leaseMs = (longestAttemptMs: number): number => Math.max(MIN_LEASE_MS, 2 * longestAttemptMs)

/**
 * Tracks the time left on a network's lease. An owner that was suspended or disconnected finds it expired, and sends
 * nothing until it is renewed. The renewal fails if another process has taken over.
 */
export class HeldLease {
  #ms: number
  #since: Instant
  #longestAttempt: number
  readonly #wanted = Latch.makeUnsafe(false)
  readonly #renewed = Latch.makeUnsafe(false)

  /**
   * @param longestAttemptMs among the known sinks; a slower sink extends the lease later
   * @param since taken before the claim was sent, so that the time left is never overestimated
   */
  constructor(longestAttemptMs: number, since: Instant) {
    this.#ms = leaseMs(longestAttemptMs)
    this.#longestAttempt = longestAttemptMs
    this.#since = since
  }

  /** Whether an attempt of this length would end within the lease. */
  covers(attemptMs: number): boolean {
    return this.#ms - elapsedMs(this.#since) > attemptMs
  }

  /** Requests a renewal, and waits until one is stored. */
  readonly renewNow: Effect.Effect<void> = Effect.suspend(() => {
    this.#renewed.closeUnsafe()
    this.#wanted.openUnsafe()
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
      yield* Effect.timeoutOption(this.#wanted.await, this.#ms / 3)
      this.#wanted.closeUnsafe()
      const ms = leaseMs(this.#longestAttempt)
      yield* Effect.suspend(() => {
        // Measure from the start of the try that succeeds.
        const since = instant()
        return Effect.map(storage.renew(owner, ms), () => {
          this.#ms = ms
          this.#since = since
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

const elapsedMs = ({ monotonic, wall }: Instant): number => Math.max(performance.now() - monotonic, Date.now() - wall)
