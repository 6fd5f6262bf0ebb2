/*
 * Ends the loop of a delivery whose runs keep ending without a result, and without using an attempt. Once or twice that is
 * normal, as when another process has just credited the same payment. But a policy or trigger that hides the row of a run
 * fences off every run. Such ends then count as failed attempts, which back off, raise `action_failing`, and run out.
 */
import { type Batch, type Job, shownId } from "./job.ts"
import type { JobResult } from "./result.ts"

/**
 * How many ends in a row without progress split a batch, and how many make each further one of a lone delivery a failed
 * attempt. Ends in batches count only up to `split`, because they may be the fault of another delivery.
 */
const STALLS = { split: 4, attempt: 6 }

/** How long a count is kept, in ms. Another process may have finished its delivery. */
const FORGET_MS = 3_600_000

const FENCED_OFF =
  "the records of its delivery seemed to have changed; look for row-level security or a trigger on blockwatcher's tables"

const idOf = ({ store, claimed }: Job): string => shownId(store.name, claimed.pk)

/** Why a result leaves its deliveries as they were, if it does and no fault says so. */
const stallOf = (result: JobResult): string | undefined => {
  if (result.kind === "postponed") return result.isReported ? undefined : result.reason
  return result.kind === "overtaken" || result.kind === "lost" ? FENCED_OFF : undefined
}

/** Counts for each delivery how often in a row its runs in this process have ended without progress. */
export class Stalls {
  /** The counts by the ids of their deliveries, the one that has changed least recently first. */
  readonly #counts = new Map<string, { readonly stalls: number; readonly at: number }>()

  /** Notes the result of a batch. It returns that result, or a failure in its place if the batch has stalled too often. */
  judge(batch: Batch, result: JobResult, now: number): JobResult {
    const stall = stallOf(result)
    if (stall === undefined) {
      if (this.#counts.size > 0) for (const job of batch) this.#counts.delete(idOf(job))
      return result
    }
    this.#forgetBefore(now - FORGET_MS)
    const limit = batch.length === 1 ? STALLS.attempt : STALLS.split
    const counts = batch.map((job) => this.#count(idOf(job), limit, now))
    return counts.some((stalls) => stalls >= limit)
      ? { kind: "retry", reason: `its runs keep ending without progress: ${stall}` }
      : result
  }

  #count(id: string, limit: number, now: number): number {
    const before = this.#counts.get(id)?.stalls ?? 0
    const stalls = before < limit ? before + 1 : before
    this.#counts.delete(id)
    this.#counts.set(id, { stalls, at: now })
    return stalls
  }

  #forgetBefore(time: number): void {
    for (const [id, { at }] of this.#counts) {
      if (at >= time) return
      this.#counts.delete(id)
    }
  }
}
