import { Clock, Effect, type Exit, FiberHandle, type Scope } from "effect"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { PluginRefused, SourceRefused, SourceUnavailable } from "../plugin/error.ts"
import type { SourceOutcome } from "../plugin/source.ts"
import { RestartDelay } from "./restart-delay.ts"

type RunError = PluginRefused | SourceRefused | SourceUnavailable | NetworkFault
type SourceExit = Exit.Exit<SourceOutcome, RunError>

/** Holds at most one run of a network's source. */
export interface SourceSlot {
  /** Interrupts the current run, if any, and starts another. */
  readonly start: Effect.Effect<void>
  /** Starts a run after the restart delay. */
  readonly startLater: Effect.Effect<void>
  readonly stop: Effect.Effect<void>
  /** How the current run ended; null while it runs, and after it was stopped or replaced. */
  readonly exit: () => SourceExit | null
}

/** @param onEnd runs when a run ends by itself */
export const makeSourceSlot = Effect.fnUntraced(function* <R>(
  run: Effect.Effect<SourceOutcome, RunError, R>,
  onEnd: Effect.Effect<void>,
): Effect.fn.Return<SourceSlot, never, Scope.Scope | R> {
  const context = yield* Effect.context<R>()
  const slot = yield* FiberHandle.make<void>()
  const delay = new RestartDelay()
  let exit: SourceExit | null = null

  const runOnce = Effect.gen(function* () {
    const startedAt = yield* Clock.currentTimeMillis
    exit = yield* Effect.exit(run)
    delay.ranFor((yield* Clock.currentTimeMillis) - startedAt)
    yield* onEnd
  }).pipe(Effect.provideContext(context))

  const stop = Effect.map(FiberHandle.clear(slot), () => {
    exit = null
  })
  const replaceWith = (next: Effect.Effect<void>) => Effect.andThen(stop, Effect.asVoid(FiberHandle.run(slot, next)))

  return {
    start: replaceWith(runOnce),
    startLater: Effect.suspend(() => replaceWith(Effect.delay(runOnce, delay.nextMs()))),
    stop,
    exit: () => exit,
  }
})
