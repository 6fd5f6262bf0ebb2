import { Effect } from "effect"
import type { BlockTime } from "../../core/plugin/index.ts"

/** The number of blocks over which the pace is measured. Times are whole seconds, so a fast chain needs many. */
const MEASURED_BLOCKS = 100
const LEAST_AGE_MS = 60_000

/** The ms from one block or slot to the next, in the newest from `first` to `latest`. Null if the chain is too young to tell. */
export const measureBlockMs = Effect.fnUntraced(function* <E>(
  blockAt: (primary: number) => Effect.Effect<BlockTime, E>,
  first: number,
  latest: number,
) {
  // The time of block 0 is often 0.
  const span = Math.min(MEASURED_BLOCKS, latest - Math.max(1, first))
  if (span < 1) return null
  const [from, to] = yield* Effect.all([blockAt(latest - span), blockAt(latest)])
  const elapsed = from.time === null || to.time === null ? 0 : to.time - from.time
  return elapsed < (span < MEASURED_BLOCKS ? LEAST_AGE_MS : 1) ? null : elapsed / span
})
