import { Effect } from "effect"
import { errorText } from "../../base/error-text.ts"
import type { Sink } from "../contract/sink.ts"
import { callHook, memberOf } from "./call.ts"
import { asDefect, asDeliveryError } from "./failures.ts"
import {
  callable,
  checked,
  ignoreRejection,
  integer,
  oneOf,
  optional,
  problems,
  shape,
  struct,
  text,
  texts,
} from "./shape.ts"

/** The longest wait of a timer. The lease of every network depends on the largest timeout. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1

const isTimeout = (value: unknown) =>
  (typeof value === "number" || typeof value === "string") && Number.isFinite(Number(value)) && Number(value) >= 0

const builtSink = struct({
  deliver: callable,
  timeoutMs: shape("a number of ms, such as 10000", isTimeout),
  deliverMany: optional(callable),
  refresh: optional(callable),
  refreshMatchesMs: optional(integer),
  incidentsAt: optional(texts),
  closeIncident: optional(callable),
  reset: optional(callable),
  problems: optional(problems),
})

const sinkCheck = struct({ result: oneOf("GOOD", "REFUSED", "UNKNOWN"), reason: optional(text) })

const noteOf = (note: unknown): string => {
  ignoreRejection(note)
  return errorText(note)
}

/** A sink that keeps the contract, whatever the plugin's does. Throws if that is no sink. */
export const guardSink = (sink: Sink): Sink => {
  checked("the result of make", builtSink, sink)
  const sending =
    (hook: "deliver" | "reset" | "deliverMany" | "refresh" | "closeIncident") =>
    (...args: ReadonlyArray<unknown>) =>
      callHook(hook, () => Reflect.apply(sink[hook]!, sink, args), asDeliveryError)
  return {
    timeoutMs: Math.min(sink.timeoutMs, MAX_TIMEOUT_MS),
    deliver: sending("deliver"),
    ...(sink.reset && { reset: sending("reset") }),
    ...(sink.deliverMany && { deliverMany: sending("deliverMany") }),
    ...(sink.refresh && { refresh: sending("refresh") }),
    ...(sink.closeIncident && { closeIncident: sending("closeIncident") }),
    ...(sink.refreshMatchesMs && { refreshMatchesMs: Math.min(sink.refreshMatchesMs, MAX_TIMEOUT_MS) }),
    ...(sink.incidentsAt && { incidentsAt: [...sink.incidentsAt] }),
    // A failure of `ready` counts like that of an attempt.
    ...(sink.ready && { ready: callHook("ready", memberOf(sink, "ready"), asDeliveryError) as Effect.Effect<void> }),
    ...(sink.sendTest && {
      sendTest: Effect.map(callHook("sendTest", memberOf(sink, "sendTest"), asDeliveryError), String),
    }),
    ...(sink.check && {
      check: Effect.map(callHook("check", memberOf(sink, "check"), asDefect, sinkCheck), ({ result, reason }) => ({
        result,
        reason: reason || null,
      })),
    }),
    ...(sink.noDigests && { noDigests: noteOf(sink.noDigests) }),
    ...(sink.noAggregate && { noAggregate: noteOf(sink.noAggregate) }),
    problems: sink.problems || [],
    warnings: [sink.warnings || []].flat().map(noteOf),
  }
}
