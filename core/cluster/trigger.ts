import { Effect, Latch } from "effect"

/** Wakes a loop before its next turn. Calls that come while it works are merged into one more turn. */
export class Trigger {
  readonly #latch = Latch.makeUnsafe()

  readonly fire = (): void => void this.#latch.openUnsafe()

  wait(atMostMs = Infinity): Effect.Effect<void> {
    return Effect.asVoid(Effect.andThen(Effect.timeoutOption(this.#latch.await, atMostMs), this.#latch.close))
  }
}
