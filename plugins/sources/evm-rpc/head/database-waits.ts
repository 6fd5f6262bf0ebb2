import { Effect } from "effect"
import type { Answers } from "../../../../core/plugin/index.ts"

/** Tracks a run's calls to the database, so that `HeadFirst` can tell an outage of the database from a slow node. */
export class DatabaseWaits {
  /** The run's stored answers, whose calls are tracked. */
  readonly answers: Answers
  /** The calls that have not returned, oldest first. */
  readonly #calls = new Set<symbol>()

  constructor(answers: Answers) {
    this.answers = {
      get: (keys, from, to) => this.#track(answers.get(keys, from, to)),
      before: (key, primary) => this.#track(answers.before(key, primary)),
      put: (stored) => this.#track(answers.put(stored)),
    }
  }

  /** Sleeps, and returns whether one call has waited for the database all that time. */
  hangsFor(ms: number): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      const [oldest] = this.#calls
      return Effect.map(Effect.sleep(ms), () => oldest !== undefined && this.#calls.has(oldest))
    })
  }

  #track<A>(call: Effect.Effect<A>): Effect.Effect<A> {
    const id = Symbol()
    return Effect.acquireUseRelease(
      Effect.sync(() => this.#calls.add(id)),
      () => call,
      () => Effect.sync(() => this.#calls.delete(id)),
    )
  }
}
