import { Context, Effect, Exit, Scope } from "effect"
import type { Source, SourceOutcome } from "../../plugin/contract/source.ts"

/**
 * Keeps a `reusable` source from the run that found a reorg until the next run, so that it keeps its connections
 * and what it has learned. After any other end of a run, the source is closed.
 */
export class SourceCache extends Context.Service<
  SourceCache,
  {
    /** Runs the kept source if it was built under the same `key`, and otherwise a new one. One run at a time. */
    readonly run: <E, E2, R, R2>(
      key: string,
      build: Effect.Effect<Source<unknown>, E2, R2>,
      use: (source: Source<unknown>) => Effect.Effect<SourceOutcome, E, R>,
    ) => Effect.Effect<SourceOutcome, E | E2, R | Exclude<R2, Scope.Scope>>
    /** Closes the kept source, if there is one. */
    readonly clear: Effect.Effect<void>
  }
>()("blockwatcher/SourceCache") {}

interface Entry {
  readonly key: string
  readonly scope: Scope.Closeable
  /** Null until it is built. */
  source: Source<unknown> | null
}

export const makeSourceCache = Effect.gen(function* () {
  const parent = yield* Effect.scope
  let kept: Entry | null = null

  const clear = Effect.suspend(() => {
    const entry = kept
    kept = null
    return entry === null ? Effect.void : Scope.close(entry.scope, Exit.void)
  }).pipe(Effect.uninterruptible)

  const acquire = Effect.fnUntraced(function* (key: string) {
    if (kept?.key !== key) yield* clear
    const entry: Entry = kept ?? { key, scope: yield* Scope.fork(parent), source: null }
    kept = null
    return entry
  })

  const release = (entry: Entry, exit: Exit.Exit<SourceOutcome, unknown>) => {
    const isReorganised = Exit.isSuccess(exit) && exit.value._tag === "Invalidated"
    if (!isReorganised || entry.source?.reusable !== true) return Scope.close(entry.scope, exit)
    kept = entry
    return Effect.void
  }

  return SourceCache.of({
    run: (key, build, use) =>
      Effect.acquireUseRelease(
        acquire(key),
        Effect.fnUntraced(function* (entry: Entry) {
          entry.source ??= yield* Scope.provide(build, entry.scope)
          return yield* use(entry.source)
        }),
        release,
      ),
    clear,
  })
})
