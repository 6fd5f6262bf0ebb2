import { Effect, Option } from "effect"
import { isDirect, type StateRequest, type Unread } from "../selectors/reads/request.ts"
import { DEFER_AFTER_MS } from "./background-reads.ts"
import type { Chain } from "./chain.ts"
import type { Draft } from "./details/draft.ts"
import type { Retrying } from "./details/retries.ts"
import type { BlockId } from "./state/block-proof.ts"

type OfInterest = (interest: string) => boolean

/**
 * Builds one batch without waiting for reads that fail or hang. A monitor with such a read is deferred with all
 * its events, which keeps them in order. They are collected here, to be read in the background.
 */
export class BatchDeferrals {
  /** The deferred events, in order for each monitor. */
  readonly drafts: Array<Draft> = []
  readonly samples: Array<{ readonly interest: string; readonly block: BlockId }> = []
  /** Whether a monitor gets one short attempt. Otherwise the batch waits for its retries. */
  readonly mayDefer: OfInterest
  readonly #defersAtOnce: OfInterest
  readonly #deferred = new Set<string>()

  /** `defersAtOnce` says whether a monitor is deferred without an attempt. */
  constructor(defersAtOnce: OfInterest, mayDefer: OfInterest) {
    this.#defersAtOnce = defersAtOnce
    this.mayDefer = mayDefer
  }

  defer(interest: string): void {
    this.#deferred.add(interest)
  }

  /** Defers a monitor that reads another network or a plugin's function, for which the batch must not wait. */
  deferIfIndirect(interest: string, reads: ReadonlyArray<Pick<StateRequest, "network" | "plugin">> | null): void {
    if (reads?.every(isDirect) === false && this.mayDefer(interest)) this.defer(interest)
  }

  /** Whether a monitor is deferred. Once it is, it stays so for the rest of the batch. */
  isDeferred(interest: string): boolean {
    if (this.#defersAtOnce(interest)) this.defer(interest)
    return this.#deferred.has(interest)
  }

  /** The chain with which to read the batch's events. */
  applyTo(chain: Chain): Chain {
    return {
      ...chain,
      retrying: this.#once(chain.retrying),
      defers: (draft) => {
        this.deferIfIndirect(draft.interest.id, draft.interest.reads)
        const isDeferred = this.isDeferred(draft.interest.id)
        if (isDeferred) this.drafts.push(draft)
        return isDeferred
      },
    }
  }

  #once(retrying: Retrying): Retrying {
    return (field, drafts, attempt) =>
      Effect.gen({ self: this }, function* () {
        const present = drafts.filter(({ interest }) => !this.isDeferred(interest.id))
        const { deferrable = [], required = [] } = Object.groupBy(present, ({ interest }) =>
          this.mayDefer(interest.id) ? "deferrable" : "required",
        )
        if (deferrable.length > 0) {
          const answered = Option.getOrNull(yield* Effect.timeoutOption(attempt(deferrable), DEFER_AFTER_MS))
          const gone = new Map<Draft, Unread>()
          for (const draft of deferrable) {
            const why = answered?.get(draft)
            if (why?.isGone === true) gone.set(draft, why)
            else if (why !== undefined || answered === null) this.defer(draft.interest.id)
          }
          // This marks those that are gone, and notes that the reads of the others work.
          const stayed = deferrable.filter((draft) => gone.has(draft) || !this.#deferred.has(draft.interest.id))
          yield* retrying(field, stayed, () => Effect.succeed(gone))
        }
        if (required.length > 0) yield* retrying(field, required, attempt)
      })
  }
}
