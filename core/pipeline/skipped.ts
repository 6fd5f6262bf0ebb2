import { Effect } from "effect"
import type { NetworkMetrics } from "../delivery/metrics.ts"
import type { Skipped } from "../plugin/source.ts"

type Total = Pick<Skipped, "from" | "to" | "count">

/** Bounds the error's length if a source words its reason differently each time. */
const KEPT_REASONS = 4

export const skippedText = ({ from, to, count }: Total, reason: string): string =>
  `${from === to ? `block ${from} was` : `${count} blocks from ${from} to ${to} were`} skipped: ${reason}`

/** What the source skipped for a monitor revision. Later blocks do not clear it, because those events stay missing. */
export class SkippedStatus {
  readonly #totals = new Map<string, Total>()

  /** Returns a line for the log: for a new reason, and whenever its count passes a power of two. */
  note({ from, to, count, reason }: Skipped): string | null {
    const before = this.#totals.get(reason) ?? { from, to, count: 0 }
    const [first, last] = [Math.min(before.from, from), Math.max(before.to, to)]
    // After a rollback, the same blocks are skipped again.
    const total = { from: first, to: last, count: Math.min(before.count + count, last - first + 1) }
    this.#totals.set(reason, total)
    if (this.#totals.size > KEPT_REASONS) this.#totals.delete(this.#totals.keys().next().value!)
    return Math.clz32(total.count) < Math.clz32(before.count) ? skippedText(total, reason) : null
  }

  /** Forgets the ranges that a recheck has read completely. */
  forget(isChecked: (range: Total) => boolean): void {
    for (const [reason, total] of this.#totals) if (isChecked(total)) this.#totals.delete(reason)
  }

  get error(): string | null {
    return [...this.#totals].map(([reason, total]) => skippedText(total, reason)).join("; ") || null
  }
}

/** Counts what a batch skipped, and passes it to the monitors that it was read for. */
export const noteSkipped = Effect.fnUntraced(function* (
  monitors: ReadonlyMap<string, { readonly skipped: SkippedStatus }>,
  skipped: ReadonlyArray<Skipped>,
  metrics: NetworkMetrics,
) {
  for (const one of skipped) {
    const monitor = monitors.get(one.interest)
    if (monitor === undefined) continue
    metrics.count("skipped", one.count, { monitor: one.interest })
    const line = monitor.skipped.note(one)
    if (line !== null) yield* Effect.logWarning(`monitor "${one.interest}": ${line}`)
  }
})
