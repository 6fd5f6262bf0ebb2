/*
 * Keeps the batches of an action small enough for its `timeoutMs`. After a batch of 1,000 has timed out, the next one has
 * 500 events. If that one succeeds with time to spare, the next has 625, then 782, and so on up to the action's `batch`.
 */
import type { Action } from "../define/action.ts"

/** By how much the size grows after a success. Doubling it would lead straight back to the size that has timed out. */
const GROWTH = 1.25

/** The share of `timeoutMs` above which a batch does not grow, because the larger one would be close to the timeout. */
const COMFORTABLE_SHARE = 2 / 3

/** The current size of each action's batches in this process. */
export class BatchSizes {
  /** The sizes that are below their action's `batch`, by its name. */
  readonly #reduced = new Map<string, number>()

  /** The most events that the next batch may have. Undefined for an action without `batch`. */
  of({ name, batch }: Action): number | undefined {
    return this.#reduced.get(name) ?? batch
  }

  isReduced({ name }: Action): boolean {
    return this.#reduced.has(name)
  }

  /** Notes that a run with several events has timed out. */
  noteTimeout(action: Action, events: number): void {
    this.#reduced.set(action.name, Math.min(this.of(action)!, Math.ceil(events / 2)))
  }

  /** Notes that a batch has committed without being split, after `ms`. */
  noteSuccess(action: Action, ms: number): void {
    if (ms > action.timeoutMs * COMFORTABLE_SHARE) return
    const grown = Math.ceil(this.of(action)! * GROWTH)
    if (grown < action.batch!) this.#reduced.set(action.name, grown)
    else this.#reduced.delete(action.name)
  }
}
