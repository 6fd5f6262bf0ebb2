import { Effect, Metric, type Scope } from "effect"

/** Registers a gauge until the scope closes. It is computed on each read. */
export const exposeGauge = (
  name: string,
  options: { readonly description: string; readonly attributes?: Readonly<Record<string, string>> },
  read: () => number,
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.map(Effect.context<never>(), (context) =>
      Metric.registerUnsafe(Metric.gauge(name, options), context, {
        get: () => ({ value: read() }),
        update: () => {},
        modify: () => {},
      }),
    ),
    (registration) => Effect.sync(() => registration.remove()),
  ).pipe(Effect.asVoid)
