import { Clock, Effect } from "effect"

/** The longest that a loop works on after a pause. More would slow deliveries, which each need a turn of the event loop. */
const LONGEST_SHARE_MS = 10

/** @internal The milliseconds of the fiber's clock, for measuring how long something took. */
export const monotonicMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

/**
 * @internal Makes the pause that a loop takes between its steps, so that other fibers run. After a pause, the loop works
 * for as long as that pause took. So 100 steps of 1 ms beside neighbours that take 10 ms in each turn wait for 10 turns
 * instead of 100, and beside idle neighbours they still pause at every step. They also do so if the clock stands still.
 */
export const makePause = (): Effect.Effect<void> => {
  let worksUntil = Number.NEGATIVE_INFINITY
  return Effect.gen(function* () {
    const paused = yield* monotonicMs
    if (paused < worksUntil) return
    yield* Effect.yieldNow
    const resumed = yield* monotonicMs
    worksUntil = resumed + Math.min(resumed - paused, LONGEST_SHARE_MS)
  })
}
