/*
 * Runs an action's batches of new deliveries one at a time, so that the next one fills meanwhile, and so that they do not
 * wait for each other's rows.
 *
 * A claim takes about as long as a quick run. So while an action works through a backlog, the next batch is claimed during
 * the run, and then waits for its turn. Once a run has been slow, nothing is claimed early, because another process could
 * run the waiting batch sooner. The lease of a waiting batch is not renewed.
 */
import { Clock, Effect, Semaphore } from "effect"
import type { Action } from "../define/action.ts"

/** The longest that a batch may have taken if the next but one is to be claimed early. */
const QUICK_MS = 1_000

/** The batches of one action in this process. */
export class BatchTurns {
  readonly #action: Action
  readonly #mutex = Semaphore.makeUnsafe(1)
  /** The batches that run or wait. */
  #claimed = 0
  #wasQuick = false
  #isLastFull = false

  constructor(action: Action) {
    this.#action = action
  }

  /** Whether another batch may be claimed. With `oneAtATime`, an early one would find its keys held. */
  get hasRoom(): boolean {
    const claimsEarly = this.#wasQuick && this.#isLastFull && this.#action.oneAtATime === undefined
    return this.#claimed < (claimsEarly ? 2 : 1)
  }

  /** Counts a batch at once, and returns an effect that does its work in its turn. */
  add(size: number, work: Effect.Effect<void>): Effect.Effect<void> {
    this.#claimed++
    const isFull = size === this.#action.batch
    this.#isLastFull = isFull
    const timed = Effect.gen({ self: this }, function* () {
      const began = yield* Clock.currentTimeMillis
      yield* work
      this.#wasQuick = isFull && (yield* Clock.currentTimeMillis) - began < QUICK_MS
    })
    // `work` must run even after an interrupt, because it then releases the deliveries.
    return this.#mutex
      .withPermit(timed)
      .pipe(Effect.uninterruptible, Effect.ensuring(Effect.sync(() => this.#claimed--)))
  }
}
