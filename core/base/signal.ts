import { Deferred, Effect, Latch } from "effect"

/** Tells fibers that something has changed. Any number of them can wait for `next`, or a single loop can call `wait`. */
export class Signal {
  #next: Deferred.Deferred<void> | null = null
  readonly #notified = Latch.makeUnsafe()

  readonly notify = (): void => {
    this.#notified.openUnsafe()
    const waiting = this.#next
    this.#next = null
    if (waiting !== null) Deferred.doneUnsafe(waiting, Effect.void)
  }

  /** Succeeds at the first `notify` after this was read. To miss none, read it, then check the state, then wait. */
  get next(): Effect.Effect<void> {
    this.#next ??= Deferred.makeUnsafe()
    return Deferred.await(this.#next)
  }

  /** Waits for a loop's next turn. All notifications since the last wait ended give one turn, at once. */
  wait(atMostMs?: number): Effect.Effect<void> {
    const { await: notified, close } = this.#notified
    const waited = atMostMs === undefined ? notified : Effect.asVoid(Effect.timeoutOption(notified, atMostMs))
    return Effect.tap(waited, close)
  }
}
