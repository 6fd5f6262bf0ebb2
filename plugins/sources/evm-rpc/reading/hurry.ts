import { Effect, Option } from "effect"
import type { Unread } from "../selectors/reads/request.ts"
import { PATIENCE_MS } from "./aside.ts"
import type { Chain } from "./chain.ts"
import type { Draft } from "./details/draft.ts"
import type { Retrying } from "./details/retries.ts"
import type { BlockId } from "./state/node-reader.ts"

type OfInterest = (interest: string) => boolean

/**
 * Builds one batch without waiting for reads that fail or hang. A monitor with such a read *leaves* the batch with all
 * its events, which keeps them in order. They are collected here, to be read in the background.
 */
export class Hurry {
  /** In order for each monitor. */
  readonly drafts: Array<Draft> = []
  readonly samples: Array<{ readonly interest: string; readonly block: BlockId }> = []
  /** Whether a monitor gets one short attempt. Otherwise the batch waits for its retries. */
  readonly mayLeave: OfInterest
  readonly #isAside: OfInterest
  readonly #left = new Set<string>()

  /** @param isAside whether a monitor leaves without an attempt */
  constructor(isAside: OfInterest, mayLeave: OfInterest) {
    this.#isAside = isAside
    this.mayLeave = mayLeave
  }

  leave(interest: string): void {
    this.#left.add(interest)
  }

  /** Stays true for the rest of the batch. */
  hasLeft(interest: string): boolean {
    if (this.#isAside(interest)) this.leave(interest)
    return this.#left.has(interest)
  }

  /** The chain with which to read the batch's events. */
  applyTo(chain: Chain): Chain {
    return {
      ...chain,
      retrying: this.#once(chain.retrying),
      defers: (draft) => {
        const hasLeft = this.hasLeft(draft.interest.id)
        if (hasLeft) this.drafts.push(draft)
        return hasLeft
      },
    }
  }

  #once(retrying: Retrying): Retrying {
    return (field, drafts, attempt) =>
      Effect.gen({ self: this }, function* () {
        const present = drafts.filter(({ interest }) => !this.hasLeft(interest.id))
        const { short = [], long = [] } = Object.groupBy(present, ({ interest }) =>
          this.mayLeave(interest.id) ? "short" : "long",
        )
        if (short.length > 0) {
          const answered = Option.getOrNull(yield* Effect.timeoutOption(attempt(short), PATIENCE_MS))
          const gone = new Map<Draft, Unread>()
          for (const draft of short) {
            const why = answered?.get(draft)
            if (why?.isGone === true) gone.set(draft, why)
            else if (why !== undefined || answered === null) this.leave(draft.interest.id)
          }
          // This marks those that are gone, and notes that the reads of the others work.
          const stayed = short.filter((draft) => gone.has(draft) || !this.#left.has(draft.interest.id))
          yield* retrying(field, stayed, () => Effect.succeed(gone))
        }
        if (long.length > 0) yield* retrying(field, long, attempt)
      })
  }
}
