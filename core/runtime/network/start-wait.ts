import { type Effect, Latch } from "effect"

/** The wait until the start of a new network is fixed, which means that it no longer depends on the time. */
export class StartWait {
  readonly #fixed = Latch.makeUnsafe(false)
  #isLate = false
  #awaitedSince: number | null = null

  readonly markFixed: Effect.Effect<unknown> = this.#fixed.open
  readonly untilFixed: Effect.Effect<void> = this.#fixed.await

  /** Whether callers should still wait, because the start is neither fixed nor late. */
  get isPending(): boolean {
    return !this.#fixed.isOpen() && !this.#isLate
  }

  /** Whether fixing the start has failed or taken long. */
  get isLate(): boolean {
    return this.#isLate
  }

  /** When a caller began to wait for the start in vain, in ms. */
  get awaitedSince(): number | null {
    return this.#awaitedSince
  }

  /** Records that an attempt to fix the start has failed. */
  markLate(): void {
    this.#isLate = true
  }

  /** Records that a caller has stopped waiting, and when that wait began. */
  giveUp(awaitedSince: number): void {
    this.#isLate = true
    this.#awaitedSince = awaitedSince
  }
}
