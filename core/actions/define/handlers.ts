import { Context, Effect, Fiber, FiberSet, Record, Result, Scope } from "effect"
import type { Awaitable } from "../../plugin/contract/hook.ts"
import { awaitableBy } from "../../plugin/guard/awaitable.ts"
import { effectOf } from "../../plugin/guard/call.ts"
import { hookSignal, outsideHooks, type Warning } from "../../plugin/guard/hook-call.ts"
import { isThenable } from "../../plugin/guard/shape.ts"
import type { ActionContext, AsyncActionContext, AwaitableActionContext, StandingContext } from "./context.ts"

/** The calls of a run. They take no options, but pass on any that they get, so that those are refused. */
export type UntypedCalls = Record<string, (input: unknown, options?: unknown) => Effect.Effect<unknown, unknown>>

/**
 * Waits for a handler's result, and refuses a promise of an Effect. With that, it would be unclear whether a call of
 * `emit` is enough to emit.
 */
const settled = async (hook: string, result: unknown): Promise<void> => {
  if (Effect.isEffect(await result))
    throw new Error(`${hook} returned a promise of an Effect; await runEffect(…) instead`)
}

/** Adapts an async function. Its calls belong to the run: they are interrupted with it, and awaited if it succeeds. */
export const fromAsync = (run: (context: AsyncActionContext<any, any>) => unknown, warning: Warning) =>
  Effect.fnUntraced(function* (context: ActionContext<any, any>): Effect.fn.Return<void, unknown, Scope.Scope> {
    const fibers = yield* FiberSet.make()
    const fork = yield* FiberSet.runtimePromise(fibers)<never>()
    const start = <A>(effect: Effect.Effect<A, unknown>) => outsideHooks(() => fork(effect))
    const calls = Object.entries(context.calls as UntypedCalls)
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
      calls: Object.fromEntries(
        calls.map(([name, call]) => [name, (input: unknown, options?: unknown) => start(call(input, options))]),
      ),
    })
    const body = async () => {
      await run(asyncContext(hookSignal()))
      await Promise.all(emitted)
    }
    yield* effectOf("run", body, { warning })
    yield* FiberSet.awaitEmpty(fibers)
  })

/** An Effect of the context that a function has made. */
interface TrackedEffect {
  readonly exposed: Effect.Effect<unknown, unknown>
  state: "unused" | "awaited" | "run"
}

/** Tracks what a function does with an Effect, before it is known whether that function returns an Effect or a promise. */
const track = <A, E>(
  all: Array<TrackedEffect>,
  effect: Effect.Effect<A, E>,
  onAwait: () => Promise<A>,
): Awaitable<A, E> => {
  const running = Effect.suspend(() => {
    made.state = "run"
    return effect
  })
  const exposed = awaitableBy(running, () => {
    if (made.state === "unused") made.state = "awaited"
    return onAwait()
  })
  const made: TrackedEffect = { exposed, state: "unused" }
  all.push(made)
  return exposed
}

/**
 * Tracks a function's calls of `emit`. Events are only staged, so those of a promise can wait until its end. That keeps
 * them in order, awaited or not.
 */
const trackEmits = (emit: ActionContext["emit"]) => {
  const made: Array<TrackedEffect> = []
  return {
    made,
    emit: ((type, payload, options) => track(made, emit(type, payload, options), async () => {})) satisfies typeof emit,
    finish: (isEffect: boolean) =>
      Effect.forEach(
        made.filter(({ state }) => (isEffect ? state === "awaited" : state !== "run")),
        ({ exposed }) => exposed,
        { discard: true },
      ),
  }
}

/** Adapts a `run` that returns an Effect or a promise. */
export const fromEither = (run: (context: AwaitableActionContext<any, any>) => unknown) =>
  Effect.fnUntraced(function* (context: ActionContext<any, any>): Effect.fn.Return<unknown, unknown, Scope.Scope> {
    const services = yield* Effect.context<Scope.Scope>()
    const { emit, finish } = trackEmits(context.emit)
    const made: Array<TrackedEffect> = []
    const started: Array<Promise<unknown>> = []
    let hasEnded = false
    const start = async <A>(effect: Effect.Effect<A, unknown>) => {
      if (hasEnded) throw new Error("the run of this action has ended")
      const onFiberStart = Fiber.runIn(Context.get(services, Scope.Scope))
      return outsideHooks(() => Effect.runPromiseWith(services)(effect, { onFiberStart }))
    }
    const expose = <A, E>(effect: Effect.Effect<A, E>) => {
      let promise: Promise<A> | undefined
      return track(made, effect, () => {
        if (promise === undefined) started.push((promise = start(effect)))
        return promise
      })
    }
    const calls = Record.map(
      (context.calls ?? {}) as UntypedCalls,
      (call) => (input: unknown, options?: unknown) => expose(call(input, options)),
    )
    const matches = { state: (matchId: string) => expose(context.matches.state(matchId)) }
    let isEffect = false
    const running = effectOf("run", () => {
      const result = run({ ...context, emit, calls, matches })
      isEffect = Effect.isEffect(result)
      if (Effect.isEffect(result)) return Effect.map(result, (value) => [value])
      if (isThenable(result)) return settled("run", result).then(() => [])
      throw new TypeError("run must return an Effect or a promise; add a return, or make it async")
    })
    const [value] = yield* Effect.ensuring(
      running,
      Effect.sync(() => (hasEnded = true)),
    )
    if (started.length > 0) yield* Effect.promise(() => Promise.allSettled(started))
    if (!isEffect && made.some(({ state }) => state === "unused"))
      return yield* Effect.die(new Error("run did not await one of its calls, so that was not made; add await"))
    yield* finish(isEffect)
    return value
  })

/** Runs a function that returns an Effect, a promise or nothing. Without an Effect, calling `emit` is enough to emit. */
export const runHandler = Effect.fnUntraced(function* (
  handler: (context: StandingContext<any>) => unknown,
  context: StandingContext<any>,
  warning: Warning,
): Effect.fn.Return<void, unknown> {
  const hook = "apply or revert"
  const { emit, made, finish } = trackEmits(context.emit)
  let isEffect = false
  const body = () => {
    const called = Result.try(() => handler({ ...context, emit }))
    if (Result.isFailure(called)) return Effect.fail(called.failure)
    const result = called.success
    if (!Effect.isEffect(result)) return settled(hook, result)
    if (made.length > 1 && made.some(({ exposed }) => exposed === result))
      throw new Error(`${hook} called emit several times but returned only one; return nothing, or Effect.all of them`)
    isEffect = true
    return Effect.asVoid(result)
  }
  yield* effectOf(hook, body, { warning })
  yield* finish(isEffect)
})
