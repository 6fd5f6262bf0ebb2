import { Effect, Schedule, type Scope } from "effect"
import type { SinkRegistry } from "./sink-registry.ts"

/** Pauses and resumes sinks, for all networks and processes. */
export interface SinkPauses<E> {
  /** Stores a pause, or null to resume. An already paused sink keeps its reason. Call it within `exclusively`. */
  readonly set: (sink: string, paused: string | null) => Effect.Effect<void, E>
  /** Pauses a sink whose receiver is gone. This applies here immediately, and is stored as soon as possible. */
  readonly gone: (sink: string, reason: string) => Effect.Effect<void>
  /** Applies a pause state that was read from the database. */
  readonly sync: (sink: string, paused: string | null) => void
}

/**
 * Makes the `SinkPauses` of a registry.
 *
 * @param store stores a pause
 * @param exclusively serialises changes
 * @param scope owns the fibers that store pauses in the background
 */
export const makeSinkPauses = <E, F extends Error>(
  sinks: SinkRegistry,
  store: (sink: string, paused: string | null) => Effect.Effect<void, E>,
  exclusively: (change: Effect.Effect<void, E>) => Effect.Effect<void, F>,
  scope: Scope.Scope,
): SinkPauses<E> => {
  /** Pauses that are in effect here but not stored yet. */
  const unstored = new Set<string>()

  const set = Effect.fnUntraced(function* (sink: string, paused: string | null) {
    const handle = sinks.handle(sink)
    const why = paused === null ? null : (handle.paused ?? paused)
    yield* store(sink, why)
    unstored.delete(sink)
    handle.pause(why)
  })

  /** Stores the pause, unless the sink was resumed or deleted meanwhile. */
  const storeGone = (sink: string, reason: string) =>
    exclusively(
      Effect.suspend(() => {
        if (unstored.has(sink) && sinks.get(sink) !== undefined && sinks.handle(sink).paused === reason) {
          return set(sink, reason)
        }
        unstored.delete(sink)
        return Effect.void
      }),
    )

  return {
    set,
    gone: Effect.fnUntraced(function* (sink, reason) {
      const handle = sinks.handle(sink)
      if (handle.paused !== null || sinks.get(sink) === undefined) return
      unstored.add(sink)
      handle.pause(reason)
      yield* Effect.logError(`sink ${sink} is paused, its receiver is gone: ${reason}; call resumeSink to resume it`)
      const stored = storeGone(sink, reason).pipe(
        Effect.catch((error) =>
          Effect.logWarning(`the pause of sink ${sink} is not stored yet: ${error.message}; retrying`).pipe(
            Effect.andThen(Effect.retry(storeGone(sink, reason), Schedule.spaced("1 second"))),
          ),
        ),
      )
      yield* Effect.forkIn(stored, scope)
      // Pausing interrupts the calling worker, but the pause must still be stored.
    }, Effect.uninterruptible),
    sync: (sink, paused) => {
      if (!unstored.has(sink)) sinks.handle(sink).pause(paused)
    },
  }
}
