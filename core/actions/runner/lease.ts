import { Clock, Effect } from "effect"
import { LEASE_MARGIN_MS } from "../store/claim.ts"
import { extend } from "../store/deliveries.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Batch, Job } from "./job.ts"

/** How much of the lease margin earlier runs may use up before the next one extends the lease, in ms. */
const EXTEND_AFTER_MS = 5_000

/** The lease on a claimed batch, which covers one run. It is extended for all deliveries that have no result yet. */
export class Lease {
  readonly #first: Job
  readonly #timeoutMs: number
  readonly #open: Map<number, Job>
  #since: number

  constructor(batch: Batch, timeoutMs: number, claimedAt: number) {
    this.#first = batch[0]
    this.#timeoutMs = timeoutMs
    this.#open = new Map(batch.map((job) => [job.claimed.pk, job]))
    this.#since = claimedAt
  }

  /** Whether the lease still covers a run that begins now. */
  isFresh(now: number): boolean {
    return now - this.#since < EXTEND_AFTER_MS
  }

  /** The deliveries that have no result yet, and are not known to be lost. */
  get open(): ReadonlyArray<Job> {
    return [...this.#open.values()]
  }

  isOpen({ claimed }: Job): boolean {
    return this.#open.has(claimed.pk)
  }

  /** Notes that deliveries have their result. */
  end(batch: Batch): void {
    for (const { claimed } of batch) this.#open.delete(claimed.pk)
  }

  /** Extends the lease, and returns whether all of these deliveries are still held. */
  extendFor(batch: Batch): Effect.Effect<boolean, StoreFailed> {
    const { store, holder } = this.#first
    return Effect.flatMap(Clock.currentTimeMillis, (now) =>
      store
        .write("extend a lease", (session) =>
          extend(session, { pks: [...this.#open.keys()], holder }, now + this.#timeoutMs + LEASE_MARGIN_MS),
        )
        .pipe(
          Effect.map((held) => {
            this.#since = now
            for (const pk of this.#open.keys()) if (!held.has(pk)) this.#open.delete(pk)
            return batch.every((job) => this.isOpen(job))
          }),
        ),
    )
  }
}
