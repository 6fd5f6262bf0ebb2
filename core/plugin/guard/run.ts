/* One run of a source: the callbacks that it gets, and what it passes to them. */
import { Cause, Deferred, Effect, FiberSet, Latch, Result, Scope } from "effect"
import { errorText } from "../../base/error-text.ts"
import type { Answers } from "../contract/answers.ts"
import type { SourceError } from "../contract/error.ts"
import type { Source, SourceOutcome, SourceRun } from "../contract/source.ts"
import { awaitableBy } from "./awaitable.ts"
import { callHook, effectOf } from "./call.ts"
import { asRunError } from "./failures.ts"
import { HookCall, outsideHooks } from "./hook-call.ts"
import { checked, ignoreRejection, isThenable, type Shape } from "./shape.ts"
import * as shapes from "./source-shapes.ts"

type Expose = <A>(effect: Effect.Effect<A>) => Effect.Effect<A>

export const reasonOf = (reason: unknown): string | null => {
  ignoreRejection(reason)
  return reason == null ? null : errorText(reason)
}

export const exposeAnswers = ({ get, before, put }: Answers, expose: Expose): Answers => ({
  get: (keys, from, to) => expose(get(keys, from, to)),
  before: (key, primary) => expose(before(key, primary)),
  put: (answers) => expose(Effect.suspend(() => put(checked("the argument of answers.put", shapes.answers, answers)))),
})

/** Ties the callbacks of an `async` run to the scope. Such a run cannot be interrupted, so afterwards they never return. */
const makeBridge = Effect.gen(function* () {
  const fibers = yield* FiberSet.make()
  const fork = yield* FiberSet.runtime(fibers)()
  const signal = yield* Effect.abortSignal
  const broken = yield* Deferred.make<never, SourceError>()
  /** Whether the run is `async`, which is unknown until `run` has returned. */
  let isAsync: boolean | undefined

  /** Ends the run, even if the plugin would catch the error. */
  const abort = (cause: Cause.Cause<unknown>) =>
    Effect.andThen(Deferred.complete(broken, asRunError(cause)), Effect.interruptible(Effect.never))

  const start = <A>(effect: Effect.Effect<A>) =>
    new Promise<A>((resolve) => {
      if (!signal.aborted) outsideHooks(() => fork(Effect.catchCause(Effect.map(effect, resolve), abort)))
    })

  /** Exposes an effect that can be read again and again. */
  const value: Expose = (effect) =>
    awaitableBy(
      Effect.suspend(() => (isAsync && signal.aborted ? Effect.never : effect)),
      () => start(effect),
    )

  /**
   * Exposes the call of a callback. An `async` run expects it to take effect even without `await`, as in an event
   * listener.
   */
  const call = <A>(effect: Effect.Effect<A>): Effect.Effect<A> => {
    if (isAsync !== false) HookCall.refuseAfterMistake()
    let isUsed = false
    let started: Promise<A> | undefined
    const once = () => (started ??= start(effect))
    if (isAsync !== false) queueMicrotask(() => isAsync && !isUsed && once())
    const asEffect = Effect.suspend(() => {
      const joins = started !== undefined && !isUsed
      isUsed = true
      return joins ? Effect.promise(once) : value(effect)
    })
    return awaitableBy(asEffect, once)
  }

  /** Completes after the last `emit`. Those that were not awaited must not overtake each other. */
  let previous: Effect.Effect<void> = Effect.void
  const inOrder = (emitting: Effect.Effect<void>) =>
    isAsync === false
      ? emitting
      : Effect.uninterruptibleMask((restore) => {
          const earlier = previous
          const done = Latch.makeUnsafe()
          previous = done.await
          return Effect.ensuring(restore(Effect.andThen(earlier, emitting)), done.open)
        })

  const begin = (result: unknown) => {
    isAsync = !Effect.isEffect(result) && isThenable(result)
    if (!isAsync) return result
    return Promise.resolve(result).then((resolved) => {
      isAsync = !Effect.isEffect(resolved)
      return resolved
    })
  }

  return { signal, broken, abort, value, call, inOrder, begin, finished: FiberSet.awaitEmpty(fibers) }
})

/** Runs a source. A wrong batch ends the run, so that the checkpoint never passes its events. */
export const guardRun = Effect.fnUntraced(function* (
  source: Source<unknown>,
  run: SourceRun<unknown>,
  openScope: Effect.Effect<Scope.Scope, never, Scope.Scope>,
): Effect.fn.Return<SourceOutcome, SourceError, Scope.Scope> {
  const scope = yield* openScope
  const { signal, broken, abort, value, call, inOrder, begin, finished } = yield* makeBridge

  const checking =
    <A, B>(
      name: string,
      expected: Shape,
      use: (given: A) => Effect.Effect<B>,
      orElse: (error: unknown) => Effect.Effect<B>,
    ) =>
    (given: A) =>
      Effect.suspend(() => {
        if (Deferred.isDoneUnsafe(broken)) return Effect.interruptible(Effect.never)
        const result = Result.try(() => checked(`the argument of ${name}`, expected, given))
        return Result.match(result, { onSuccess: use, onFailure: orElse })
      })
  const stop = (error: unknown) => abort(Cause.die(error))
  // A wrong report loses no event, so the run goes on.
  const show = (error: unknown) => run.trouble(errorText(error))
  const emit = checking("emit", shapes.batch, run.emit, stop)
  const late = checking("late", shapes.lateBatch, run.late, stop)
  const head = checking("head", shapes.cursor, run.head, show)

  const { awaited, answers, polled, waiting, report, offerRewind } = run
  const given = {
    ...run,
    signal,
    interests: value(run.interests),
    emit: (batch) => call(inOrder(emit(batch))),
    late: (batch) => call(late(batch)),
    head: (cursor) => call(head(cursor)),
    trouble: (reason) => call(run.trouble(reasonOf(reason))),
    ...(awaited && { awaited: value(awaited) }),
    ...(answers && { answers: exposeAnswers(answers, call) }),
    ...(polled && { polled: (poll) => call(checking("polled", shapes.poll, polled, show)(poll)) }),
    ...(waiting && { waiting: (reason) => call(waiting(reasonOf(reason))) }),
    ...(report && { report: (finding) => call(checking("report", shapes.finding, report, show)(finding)) }),
    ...(offerRewind && { offerRewind: (to) => call(checking("offerRewind", shapes.cursor, offerRewind, stop)(to)) }),
  } satisfies SourceRun<unknown> & { readonly signal: AbortSignal }

  const running = effectOf("run", () => begin(source.run(given)), { isEndless: true })
  const outcome: SourceOutcome = yield* Effect.raceFirst(
    callHook("run", () => running, asRunError, shapes.outcome).pipe(Effect.tap(finished), Scope.provide(scope)),
    Deferred.await(broken),
  )
  if (outcome._tag === "Completed") return outcome
  return { _tag: "Invalidated", from: outcome.from, cause: reasonOf(outcome.cause) ?? "the source gave no cause" }
})
