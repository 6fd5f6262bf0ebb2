import { Deferred, type Effect, Exit } from "effect"
import { type Cursor, isAfter } from "../../model/cursor.ts"

/** Signals to sink workers that a drain has begun, and which rows it skips. */
export class Draining {
  readonly #begun = Deferred.makeUnsafe<void>()
  #leaveAfter: Cursor | null = null

  /** Completes when the drain begins. */
  get begun(): Effect.Effect<void> {
    return Deferred.await(this.#begun)
  }

  get isBegun(): boolean {
    return Deferred.isDoneUnsafe(this.#begun)
  }

  /**
   * Begins the drain.
   * @param leaveAfter rows after this cursor are skipped unless their attempt has begun; null skips none
   */
  begin(leaveAfter: Cursor | null): void {
    this.#leaveAfter = leaveAfter
    Deferred.doneUnsafe(this.#begun, Exit.void)
  }

  /** Whether the drain skips a row at this cursor. */
  skips(cursor: Cursor): boolean {
    return this.#leaveAfter !== null && isAfter(cursor, this.#leaveAfter)
  }
}

/** A cursor before every row. As `leaveAfter`, it makes a drain skip every waiting row. */
export const beforeAll: Cursor = { primary: Number.NEGATIVE_INFINITY, secondary: 0 }
