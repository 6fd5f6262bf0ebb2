import type { Effect } from "effect"
import type { NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import { remindedAt } from "../../storage/operations/alerts.ts"
import type { KeyState } from "../../storage/storage.ts"
import type { DueBlock, Fold, OpenSeries } from "./fold.ts"

/** What happens to the keys of a series when time passes: absences fire, or alerts get reminders. */
export interface Timer {
  readonly series: OpenSeries
  /** The field of the series that no `startOf` is below. */
  readonly oldest: "oldestSince" | "oldestReminded"
  /** A key is due in the first block that is more than `waitMs` after its start. */
  readonly startOf: (state: KeyState) => number
  readonly waitMs: number
  /** Reads the keys that are due first. */
  readonly next: (limit: number) => Effect.Effect<ReadonlyArray<KeyState>, NetworkFault>
  readonly fire: (state: KeyState, block: DueBlock) => void
}

/** No key is due in a block up to this time. */
export const deadlineOf = ({ series, oldest, waitMs }: Timer): number => series[oldest] + waitMs

export const timersOf = (
  { network, storage }: OwnedNetwork["Service"],
  fold: Fold,
  series: OpenSeries,
  repeatMs: number | null,
): ReadonlyArray<Timer> => {
  const timers: Array<Timer> = []
  if (series.gate.gate.type === "absence") {
    timers.push({
      series,
      oldest: "oldestSince",
      startOf: ({ since }) => since!,
      waitMs: series.gate.windowMs,
      next: (limit) => storage.waitingKeys(network, series.id, limit),
      fire: (state, block) => fold.expire(series, state, block),
    })
  }
  if (repeatMs !== null) {
    timers.push({
      series,
      oldest: "oldestReminded",
      startOf: ({ firing }) => remindedAt(firing!),
      // A reminder is due after exactly `repeat` too.
      waitMs: repeatMs - 1,
      next: (limit) => storage.remindedKeys(network, series.id, limit),
      fire: (state, block) => fold.remind(series, state, block),
    })
  }
  return timers
}
