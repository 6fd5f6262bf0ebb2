import { Effect, Latch } from "effect"

/** Runs effects one at a time, in the order in which they ask. A `Semaphore` lets one that asks again overtake. */
export class Turns {
  readonly #queue = new Set<Latch.Latch>()

  /** Joins the queue and runs `use`, passing it an effect that waits for its turn. The turn lasts until `use` ends. */
  take<A, E>(use: (turn: Effect.Effect<void>) => Effect.Effect<A, E>): Effect.Effect<A, E> {
    const join = Effect.sync(() => {
      const place = Latch.makeUnsafe(this.#queue.size === 0)
      this.#queue.add(place)
      return place
    })
    const leave = (place: Latch.Latch) =>
      Effect.suspend(() => {
        this.#queue.delete(place)
        const [first] = this.#queue
        return first?.open ?? Effect.void
      })
    return Effect.acquireUseRelease(join, (place) => use(place.await), leave)
  }
}
