import { Cause, Clock, Effect, Exit, Metric, Option, type Scope } from "effect"
import type { DeliveryError } from "../plugin/error.ts"
import type { Sink } from "../plugin/sink.ts"
import { makeTrouble, type TroubleCause } from "../plugin/trouble.ts"

const SECONDS = [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30]

/** An attempt of this length is slow, whether it then succeeds or times out. */
const SLOW_MS = 1_000

const troubleOf = (exit: Exit.Exit<void, DeliveryError>, isSlow: boolean): TroubleCause | null => {
  if (Exit.isSuccess(exit)) return isSlow ? "sink_slow" : null
  const error = Option.getOrUndefined(Cause.findErrorOption(exit.cause))
  if (error?._tag === "Permanent" || error?._tag === "TooLarge") return "sink_refusing"
  return isSlow || error?._tag === "RateLimited" ? "sink_slow" : "sink_down"
}

/** Wraps a sink, so that metrics show how long its attempts take and what was wrong with the last one. */
export const withSinkMetrics = Effect.fnUntraced(function* (
  sink: Sink,
  { id, module }: { readonly id: string; readonly module: string },
): Effect.fn.Return<Sink & { readonly clearTrouble: () => void }, never, Scope.Scope> {
  const context = yield* Effect.context<never>()
  const clock = yield* Clock.Clock
  const setTrouble = yield* makeTrouble({ sink: id, module })
  const seconds = Metric.histogram("blockwatcher_sink_attempt_seconds", {
    description: "How long attempts to deliver take.",
    boundaries: SECONDS,
    attributes: { sink: id },
  })
  const deliver: Sink["deliver"] = (event, delivery) =>
    Effect.suspend(() => {
      const start = clock.currentTimeMillisUnsafe()
      return Effect.onExit(sink.deliver(event, delivery), (exit) => {
        const ms = Math.max(0, clock.currentTimeMillisUnsafe() - start)
        const isSlow = ms >= Math.min(SLOW_MS, sink.timeoutMs)
        seconds.updateUnsafe(ms / 1000, context)
        // An attempt that a drain or a pause cuts short says nothing about the receiver.
        if (isSlow || !Exit.hasInterrupts(exit)) setTrouble(troubleOf(exit, isSlow))
        return Effect.void
      })
    })
  // A plugin may return a class instance, whose getters and methods a spread leaves out.
  return {
    ...sink,
    timeoutMs: sink.timeoutMs,
    deliver,
    clearTrouble: () => setTrouble(null),
    ...(sink.reset && { reset: sink.reset.bind(sink) }),
  }
})
