import { performance } from "node:perf_hooks"
import { Clock, Duration, Effect } from "effect"
import { type Egress, HttpFailure } from "../../core/plugin/egress.ts"

/**
 * A clock that ignores stalls. Its speeds apply while the event loop is idle and busy, as multiples of real time.
 *
 * @param longestGapMs more real time between two readings is a stall of the process, and counts only as this
 */
const makeClock = (idleSpeed: number, busySpeed: number, longestGapMs = 100): Clock.Clock => {
  const start = Date.now()
  let lastReal = performance.now()
  let lastIdle = performance.nodeTiming.idleTime
  let total = 0
  const elapsed = () => {
    const real = performance.now()
    const { idleTime } = performance.nodeTiming
    const gap = Math.min(real - lastReal, longestGapMs)
    const idle = Math.min(idleTime - lastIdle, gap)
    lastReal = real
    lastIdle = idleTime
    return (total += idle * idleSpeed + (gap - idle) * busySpeed)
  }
  const millis = () => Math.floor(start + elapsed())
  const nanos = () => BigInt(Math.floor(elapsed() * 1_000_000))
  return {
    currentTimeMillisUnsafe: millis,
    currentTimeMillis: Effect.sync(millis),
    currentTimeNanosUnsafe: () => BigInt(start) * 1_000_000n + nanos(),
    currentTimeNanos: Effect.sync(() => BigInt(start) * 1_000_000n + nanos()),
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    sleep: (duration) => {
      const ms = Duration.toMillis(duration)
      if (ms <= 0) return Effect.yieldNow
      if (!Number.isFinite(ms)) return Effect.never
      return Effect.callback((resume) => {
        const end = elapsed() + ms
        const wait = (left: number) => setTimeout(wake, Math.min(Math.ceil(left / idleSpeed), longestGapMs))
        const wake = (): void => {
          const left = end - elapsed()
          if (left > 0) timer = wait(left)
          else resume(Effect.void)
        }
        let timer = wait(ms)
        return Effect.sync(() => clearTimeout(timer))
      })
    },
  }
}

/** Runs fast all the time, so that timers often fire in the middle of other work. */
export const fastClock = (speed = 20): Clock.Clock => makeClock(speed, speed)

/** Runs fast only while the process is idle: waits are shorter, and work has as much time as usual. */
export const shortWaitsClock = (): Clock.Clock => makeClock(5, 1, 20)

/** Real time without stalls, for timeouts that must not fire because the process was frozen. */
export const steadyClock: Clock.Clock = makeClock(1, 1)

/** Gives requests a shorter timeout, in ms of the steady clock. */
export const withTimeout = (egress: Egress["Service"], timeoutMs: (url: URL) => number): Egress["Service"] => ({
  ...egress,
  request: (request) =>
    Effect.raceFirst(
      egress.request(request),
      Effect.flatMap(steadyClock.sleep(Duration.millis(timeoutMs(request.url))), () =>
        Effect.fail(new HttpFailure({ kind: "timeout", reason: "no response in time" })),
      ),
    ),
})
