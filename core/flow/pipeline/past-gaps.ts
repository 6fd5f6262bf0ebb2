import { Clock, Effect } from "effect"
import { CAUSES } from "../../model/causes.ts"
import type { SkippedRange } from "../../storage/stored.ts"
import type { CompiledMonitor } from "./matcher.ts"
import { NetworkMonitors } from "./monitors.ts"
import { codeOf, makeSkippedReporter } from "./skipped.ts"
import { agedAt } from "./watch-start.ts"

/** How long a monitor works again before a gap in its samples is forgotten. Its warning is sent meanwhile. */
const FORGET_AFTER = "2 minutes"

/** Returns the function that notes after each batch which gaps are past, and ends those that need no repair. */
export const makePastGaps = Effect.gen(function* () {
  const { currentOf } = yield* NetworkMonitors
  const { store } = yield* makeSkippedReporter
  const scope = yield* Effect.scope
  const timed = new WeakSet<SkippedRange>()

  const forgetLater = Effect.fnUntraced(function* (monitor: CompiledMonitor, range: SkippedRange) {
    yield* Effect.sleep(FORGET_AFTER)
    // A range that has grown meanwhile is another object.
    if (currentOf(monitor.id) === monitor && monitor.skipped.narrow((one) => (one === range ? null : one)))
      yield* store([monitor])
  })

  return Effect.fnUntraced(function* (monitors: ReadonlyMap<string, CompiledMonitor>, upTo: number) {
    for (const monitor of monitors.values()) {
      const { skipped, samples } = monitor
      if (skipped.all.length === 0) continue
      const now = yield* Clock.currentTimeMillis
      if (skipped.all.some((range) => agedAt(range, now) !== range)) {
        skipped.narrow((range) => agedAt(range, now))
        yield* store([monitor])
      }
      if (skipped.ranges.length === 0) continue
      if (samples !== true) skipped.noteRead(upTo)
      for (const range of skipped.past) {
        if (timed.has(range) || CAUSES[codeOf(range, samples)].endsBy !== "time") continue
        timed.add(range)
        yield* Effect.forkIn(Effect.ignore(forgetLater(monitor, range)), scope)
      }
    }
  })
})
