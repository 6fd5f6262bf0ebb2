import { Context, Effect, type Fiber, Tracer } from "effect"

type Attributes = Readonly<Record<string, string | number>>

export interface SpanOptions {
  /**
   * The spans that the new span follows from. The first is its parent, and the others become links. An empty list makes
   * a root span. By default, the parent is the current span.
   */
  readonly parents?: ReadonlyArray<Tracer.AnySpan>
  readonly kind?: Tracer.SpanKind
  readonly attributes: Attributes
}

/** The most links that a span gets. Collectors usually keep no more. */
const LINKS = 128

/** Whether tracing is on. Effect's default tracer exports nothing, so it does not count. */
export const isTraced = ({ cache: { tracer, tracerEnabled } }: Fiber.Fiber<unknown, unknown>): boolean =>
  tracer !== undefined && tracer !== Tracer.nativeTracer && tracerEnabled

const spanOptions = ({ parents, kind, attributes }: SpanOptions): Tracer.SpanOptionsNoTrace => ({
  attributes,
  ...(kind === undefined ? {} : { kind }),
  ...(parents === undefined ? {} : parents.length === 0 ? { root: true } : { parent: parents[0]! }),
  ...(parents === undefined || parents.length < 2
    ? {}
    : { links: parents.slice(1, LINKS + 1).map((span) => ({ span, attributes: {} })) }),
})

/**
 * Runs an effect in a new span. If tracing is off, `options` is not called and `run` receives null. A source's spans
 * and metrics are labelled with its network, and a batch that it emits inside a span is processed in that trace.
 *
 * @internal
 */
export const inSpan = <A, E, R>(
  name: string,
  options: () => SpanOptions,
  run: (span: Tracer.Span | null) => Effect.Effect<A, E, R>,
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) =>
    isTraced(fiber)
      ? Effect.useSpan(name, spanOptions(options()), (span) =>
          Effect.provideService(run(span), Tracer.ParentSpan, span),
        )
      : run(null),
  ) as Effect.Effect<A, E, R>

/** @internal Runs an effect under a span that started elsewhere and may have ended. Null changes nothing. */
export const within = <A, E, R>(span: Tracer.AnySpan | null, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  span === null ? effect : (Effect.provideService(effect, Tracer.ParentSpan, span) as Effect.Effect<A, E, R>)

/** Runs an effect without a parent span. */
export const withinNone = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.updateContext(
    effect,
    (context: Context.Context<R>) => Context.omit(Tracer.ParentSpan)(context) as Context.Context<R>,
  )

/** The current span; null if there is none or tracing is off. */
export const activeSpan: Effect.Effect<Tracer.AnySpan | null> = Effect.withFiber((fiber) =>
  Effect.succeed(isTraced(fiber) ? (fiber.cache.span ?? null) : null),
)

/** Formats a span as a W3C Trace Context `traceparent` header. */
export const traceparentOf = (span: Tracer.AnySpan | null): string | null =>
  span === null ? null : `00-${span.traceId.padStart(32, "0")}-${span.spanId}-${span.sampled ? "01" : "00"}`

/**
 * The `traceparent` header that lets a receiver continue the current trace; null if tracing is off. A sink runs inside the
 * span of its delivery attempt, so it can send this header with its own requests.
 */
export const presentTraceparent: Effect.Effect<string | null> = Effect.map(activeSpan, traceparentOf)
