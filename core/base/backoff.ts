import { Effect, Schedule } from "effect"

/**
 * The wait after so many consecutive failures: `first` after one, then longer by `factor` each time, up to `longest`.
 *
 * @internal
 */
export const backoff = (first: number, longest: number, failures: number, factor = 2): number =>
  Math.min(longest, first * factor ** Math.min(failures - 1, 64))

/** @internal Retries without end and without jitter, with the waits of `backoff`. */
export const backoffSchedule = (firstMs: number, longestMs: number): Schedule.Schedule<number> =>
  Schedule.modifyDelay(Schedule.forever, ({ attempt }) => Effect.succeed(backoff(firstMs, longestMs, attempt)))
