import { Clock, Effect } from "effect"
import type { Answers, SourceRun } from "../../../../../core/plugin/index.ts"

/** A call that takes this long hangs. Shorter ones are part of the work of catching up. */
const HANGS_MS = 1000

/**
 * Tracks a run's calls to the database, and to the pipeline that leads there, so that `HeadFirst` can tell our own
 * waits from a slow node.
 */
export class DatabaseWaits {
  /** The calls that have not returned, oldest first. */
  readonly #calls = new Set<{ readonly since: number }>()
  /** For how long calls have hung in all, up to the time `until`. */
  #hung = { ms: 0, until: 0 }

  /** The time on a clock that leaves out the hangs. After a database was locked for 40 s, it is 40 s behind. */
  readonly now: Effect.Effect<number> = Effect.map(Clock.currentTimeMillis, (now) => {
    const [{ since } = { since: now }] = this.#calls
    const { ms, until } = this.#hung
    if (now - since >= HANGS_MS) this.#hung = { ms: ms + now - Math.max(since, until), until: now }
    return now - this.#hung.ms
  })

  trackAnswers(answers: Answers): Answers {
    return {
      get: (keys, from, to) => this.#track(answers.get(keys, from, to)),
      before: (key, primary) => this.#track(answers.before(key, primary)),
      put: (stored) => this.#track(answers.put(stored)),
    }
  }

  trackRun<Selector>(run: SourceRun<Selector>): SourceRun<Selector> {
    return {
      ...run,
      emit: (batch) => this.#track(run.emit(batch)),
      late: (batch) => this.#track(run.late(batch)),
      ...(run.polled && { polled: (poll) => this.#track(run.polled!(poll)) }),
      ...(run.confirm && { confirm: (depth) => this.#track(run.confirm!(depth)) }),
      ...(run.storedAnchors && { storedAnchors: this.#track(run.storedAnchors) }),
    }
  }

  #track<A>(effect: Effect.Effect<A>): Effect.Effect<A> {
    return Effect.acquireUseRelease(
      Effect.map(Clock.currentTimeMillis, (since) => ({ since })),
      (call) => {
        this.#calls.add(call)
        return effect
      },
      // Reading the clock counts the rest of this call's hang.
      (call) => Effect.map(this.now, () => void this.#calls.delete(call)),
    )
  }
}
