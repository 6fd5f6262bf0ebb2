import { Clock, Effect } from "effect"

/** A real clock whose date can jump forward. */
export const jumpingClock = Effect.map(Clock.Clock, (real) => {
  let offset = 0
  const millis = () => real.currentTimeMillisUnsafe() + offset
  const clock: Clock.Clock = {
    currentTimeMillisUnsafe: millis,
    currentTimeMillis: Effect.sync(millis),
    currentTimeNanosUnsafe: () => real.currentTimeNanosUnsafe(),
    currentTimeNanos: real.currentTimeNanos,
    monotonicTimeNanosUnsafe: () => real.monotonicTimeNanosUnsafe(),
    monotonicTimeNanos: real.monotonicTimeNanos,
    sleep: (duration) => real.sleep(duration),
  }
  return { now: millis, jump: (ms: number) => void (offset += ms), use: Effect.provideService(Clock.Clock, clock) }
})
