import { Effect, FiberSet, type Scope } from "effect"
import type { ActionContext, AsyncActionContext, StandingContext } from "../context.ts"

/** Adapts an async function. Its calls belong to the run: they are interrupted with it, and awaited if it succeeds. */
export const fromAsync = (run: (context: AsyncActionContext<any, any>) => unknown) =>
  Effect.fnUntraced(function* (context: ActionContext<any, any>): Effect.fn.Return<void, unknown, Scope.Scope> {
    const fibers = yield* FiberSet.make()
    const start = yield* FiberSet.runtimePromise(fibers)<never>()
    const calls = Object.entries(context.calls as Record<string, (input: unknown) => Effect.Effect<unknown, unknown>>)
    const emitted: Array<Promise<void>> = []
    const asyncContext = (signal: AbortSignal): AsyncActionContext<any, any> => ({
      ...context,
      signal,
      emit: (type, payload, options) => {
        const staged = start(context.emit(type, payload, options))
        // An invalid event fails the run below, also if the action forgets to await it.
        staged.catch(() => {})
        emitted.push(staged)
        return staged
      },
      matches: { state: (matchId) => start(context.matches.state(matchId)) },
      calls: Object.fromEntries(calls.map(([name, call]) => [name, (input: unknown) => start(call(input))])),
    })
    yield* Effect.tryPromise({
      try: async (signal) => {
        await run(asyncContext(signal))
        await Promise.all(emitted)
      },
      catch: (error) => error,
    })
    yield* FiberSet.awaitEmpty(fibers)
  })

/** Runs a function that returns an Effect, a promise or nothing. Without an Effect, calling `emit` is enough to emit. */
export const runHandler = Effect.fnUntraced(function* (
  handler: (context: StandingContext<any>) => unknown,
  { event, em, emit }: StandingContext<any>,
): Effect.fn.Return<void, unknown> {
  const emits: Array<Effect.Effect<void, unknown>> = []
  const collect: typeof emit = (type, payload, options) => {
    const effect = emit(type, payload, options)
    emits.push(effect)
    return effect
  }
  const result = yield* Effect.try({ try: () => handler({ event, em, emit: collect }), catch: (error) => error })
  if (emits.length > 1 && emits.some((emitted) => emitted === result)) {
    return yield* Effect.die(
      new Error(
        "apply or revert called emit several times but returned only one; return nothing, or Effect.all of them",
      ),
    )
  }
  if (Effect.isEffect(result)) return yield* result as Effect.Effect<void, unknown>
  const value = yield* Effect.tryPromise({ try: async () => result, catch: (error) => error })
  if (Effect.isEffect(value) && !emits.some((emitted) => emitted === value)) {
    return yield* Effect.die(new Error("apply or revert returned a promise of an Effect; return the Effect itself"))
  }
  yield* Effect.all(emits, { discard: true })
})
