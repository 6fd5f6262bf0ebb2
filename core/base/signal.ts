import { Deferred, Effect } from "effect"

/** Wakes all waiters. To avoid missing a notification, get `next` first, then check the state, then wait. */
export class Signal {
  #next = Deferred.makeUnsafe<void>()

  /** Succeeds at the first `notify` after this was read. */
  get next(): Effect.Effect<void> {
    return Deferred.await(this.#next)
  }

  notify(): void {
    const waiting = this.#next
    this.#next = Deferred.makeUnsafe<void>()
    Deferred.doneUnsafe(waiting, Effect.void)
  }
}
