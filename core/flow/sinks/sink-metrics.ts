import { Cause, Clock, Effect, Exit, Metric, Option, type Scope } from "effect"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import { makeTrouble, type TroubleCause } from "../../plugin/trouble.ts"

const SECONDS = [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30]

/** An attempt that succeeds after this long is slow. */
const SLOW_MS = 1_000

/** A receiver that limits the rate, and has taken nothing for this long, is down. */
const LIMITED_MS = 600_000

/** An attempt that is interrupted after this share of its timeout has timed out. Timers are not exact. */
const TIMED_OUT = 0.9

const errorOf = (exit: Exit.Exit<void, DeliveryError>): DeliveryError | undefined =>
  Exit.isSuccess(exit) ? undefined : Option.getOrUndefined(Cause.findErrorOption(exit.cause))

const troubleOf = (exit: Exit.Exit<void, DeliveryError>, ms: number, failingMs: number): TroubleCause | null => {
  if (Exit.isSuccess(exit)) return ms >= SLOW_MS ? "sink_slow" : null
  const error = errorOf(exit)
  if (error?._tag === "Permanent" || error?._tag === "TooLarge") return "sink_refusing"
  return error?._tag === "RateLimited" && failingMs < LIMITED_MS ? "sink_slow" : "sink_down"
}

/** Shows how long a sink's attempts take, and what was wrong with the last one. */
export interface SinkMetrics {
  readonly record: (exit: Exit.Exit<void, DeliveryError>, ms: number) => void
  /** Whether the last attempt has failed, or was slow. */
  readonly hasTrouble: () => boolean
  readonly clearTrouble: () => void
}

export const makeSinkMetrics = Effect.fnUntraced(function* (
  { id, module }: { readonly id: string; readonly module: string },
  timeoutMs: number,
): Effect.fn.Return<SinkMetrics, never, Scope.Scope> {
  const context = yield* Effect.context<never>()
  const clock = yield* Clock.Clock
  const setTrouble = yield* makeTrouble({ sink: id, module })
  const seconds = Metric.histogram("blockwatcher_sink_attempt_seconds", {
    description: "How long attempts to deliver take.",
    boundaries: SECONDS,
    attributes: { sink: id },
  })
  let failingSince: number | null = null
  let trouble: TroubleCause | null = null
  return {
    record: (exit, ms) => {
      seconds.updateUnsafe(Math.max(0, ms) / 1000, context)
      const isInterrupted = Exit.hasInterrupts(exit)
      // An attempt that a drain or a pause cuts short says nothing about the receiver.
      if (isInterrupted && ms < TIMED_OUT * timeoutMs) return
      const now = clock.currentTimeMillisUnsafe()
      failingSince = Exit.isSuccess(exit) ? null : (failingSince ?? now)
      const detail = isInterrupted ? `no outcome within ${timeoutMs} ms` : errorOf(exit)?.reason
      trouble = troubleOf(exit, ms, now - (failingSince ?? now))
      setTrouble(trouble, detail)
    },
    hasTrouble: () => trouble !== null,
    clearTrouble: () => {
      failingSince = null
      trouble = null
      setTrouble(null)
    },
  }
})
