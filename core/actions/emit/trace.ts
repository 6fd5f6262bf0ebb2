import { Effect, Option, type Tracer } from "effect"
import * as Headers from "effect/http/Headers"
import * as HttpTraceContext from "effect/http/HttpTraceContext"
import { traceparentOf } from "../../plugin/tracing.ts"

/** The current trace context, or null. The event's context is propagated even if no spans are exported. */
export const currentTraceparent: Effect.Effect<string | null> = Effect.match(Effect.currentParentSpan, {
  onFailure: () => null,
  onSuccess: traceparentOf,
})

/** The span that a `traceparent` identifies, for use as a parent. */
export const spanOf = (traceparent: string | null): Tracer.ExternalSpan | undefined =>
  traceparent === null
    ? undefined
    : Option.getOrUndefined(HttpTraceContext.fromHeaders(Headers.fromRecordUnsafe({ traceparent })))
