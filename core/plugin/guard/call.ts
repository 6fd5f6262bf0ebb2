/* Calls a plugin's hooks, whatever they return, throw or leave behind. */
import { Cause, Effect, Exit, Fiber, Predicate, Scope, Stream } from "effect"
import { maskPluginSecrets } from "../secrets/known.ts"
import { placeOfBug, thrownText } from "./place.ts"
import { type CallOptions, HookCall } from "./hook-call.ts"
import { anything, checked, ignoreRejection, isThenable, type Shape, shape } from "./shape.ts"

/** Turns any failure of a hook into one that its caller knows. */
export type Classify<E> = (cause: Cause.Cause<unknown>) => Effect.Effect<never, E>

const awaited = (promise: PromiseLike<unknown>): Effect.Effect<any, unknown> =>
  Effect.callback((resume) => {
    Promise.resolve(promise).then(
      (value) => resume(Effect.suspend(() => (Effect.isEffect(value) ? completed(value) : Effect.succeed(value)))),
      (error) => resume(Effect.fail(error)),
    )
  })

/**
 * Waits for a value that is a promise, because the work of `Effect.sync(async () => …)` is not done when that Effect
 * succeeds.
 */
const awaitedIfPromised = (value: unknown) => (isThenable(value) ? awaited(value) : Effect.succeed(value))

const completed = (effect: unknown): Effect.Effect<any, unknown> =>
  Effect.flatMap(effect as Effect.Effect<unknown, unknown>, awaitedIfPromised)

const promised = shape("an Effect or a promise", isThenable)

const resultOf = (hook: string, result: any, call: HookCall): Effect.Effect<any, unknown> =>
  Effect.isEffect(result)
    ? completed(result)
    : Effect.onInterrupt(awaited(checked(`the result of ${hook}`, promised, result)), () =>
        Effect.sync(() => call.abort()),
      )

/**
 * The Effect for a function that returns an Effect or a promise. A plain value is no success: its author may have forgotten
 * a `return`.
 *
 * @param hook names the function in errors
 * @internal
 */
export const effectOf = (hook: string, body: () => unknown, options?: CallOptions): Effect.Effect<any, unknown> =>
  Effect.withFiber((fiber) => {
    const call = new HookCall(hook, fiber.context, options)
    return resultOf(hook, call.run(body), call)
  })

/** Turns a hook without arguments, which may be an Effect, a function or a promise, into a function. */
export const memberOf = <Owner>(owner: Owner, hook: keyof Owner): (() => unknown) => {
  ignoreRejection(owner[hook])
  return () => {
    const member = owner[hook]
    return typeof member === "function" && !Effect.isEffect(member) ? member.call(owner) : member
  }
}

/**
 * Runs a hook in a fiber of its own. A fiber that is given something other than an Effect ends without any handler or
 * finalizer.
 */
const inOwnFiber = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.flatMap(
    Effect.forkChild(effect, { startImmediately: true }),
    (fiber) => fiber.pollUnsafe() ?? Effect.onInterrupt(Fiber.join(fiber), () => Fiber.interrupt(fiber)),
  )

/** The hook and place of each bug that was logged. */
const loggedBugs = new Set<string>()

/** Logs a bug of a hook once, because the failure of a request is otherwise told only to its caller. */
const logBug = (hook: string, cause: Cause.Cause<unknown>): Effect.Effect<void> => {
  const error = Cause.squash(cause)
  const place = placeOfBug(error)
  if (place === undefined || loggedBugs.has(hook + place)) return Effect.void
  loggedBugs.add(hook + place)
  return Effect.logWarning(`a plugin's ${hook} threw an error: ${maskPluginSecrets(thrownText(error))}`)
}

/** Calls a hook, and checks its value. */
export const callHook = <E>(
  hook: string,
  call: () => unknown,
  classify: Classify<E>,
  expected: Shape = anything,
): Effect.Effect<any, E> => {
  const result = inOwnFiber(effectOf(hook, call))
  return Effect.catchCause(
    expected === anything ? result : Effect.map(result, (value) => checked(`the result of ${hook}`, expected, value)),
    (cause) => Effect.andThen(logBug(hook, cause), classify(cause)),
  )
}

const isStreamed = (value: unknown) => Stream.isStream(value) || Predicate.hasProperty(value, Symbol.asyncIterator)

const elements = shape("a Stream or an async iterable", (value) => isStreamed(value) || Array.isArray(value))

const streamOf = (value: any, call: HookCall): Stream.Stream<unknown, unknown> => {
  if (Stream.isStream(value)) return value as Stream.Stream<unknown, unknown>
  if (Array.isArray(value)) return Stream.fromIterable(value)
  const iterator: AsyncIterator<unknown> = value[Symbol.asyncIterator]()
  const next = () => call.run(() => iterator.next()) as Promise<IteratorResult<unknown>>
  // The end is not awaited, because a generator cannot return while it hangs in an `await`.
  return Stream.fromAsyncIterable({ [Symbol.asyncIterator]: () => ({ next }) }, (e) => e).pipe(
    Stream.ensuring(Effect.sync(() => ignoreRejection(iterator.return?.()))),
  )
}

/**
 * Calls a hook that returns a Stream, and checks each of its elements. `classify` turns any failure into one that the
 * caller knows.
 */
export const streamHook = <E>(
  hook: string,
  body: () => unknown,
  classify: Classify<E>,
  expected: Shape,
): Stream.Stream<any, E> =>
  Effect.gen(function* () {
    const call = new HookCall(hook, yield* Effect.context<never>())
    yield* Effect.addFinalizer(() => Effect.sync(() => call.abort()))
    const result = call.run(body)
    const open = (value: unknown) => streamOf(checked(`the result of ${hook}`, elements, value), call)
    if (!Effect.isEffect(result) && !isThenable(result)) return open(result)
    return open(yield* inOwnFiber(resultOf(hook, result, call)))
  }).pipe(
    Stream.unwrap,
    Stream.map((element) => checked(`an element of ${hook}`, expected, element)),
    Stream.catchCause((cause) => Stream.fromEffect(Effect.andThen(logBug(hook, cause), classify(cause)))),
  )

/** How long a plugin's finalizers may take, in ms. A change of the resources may be waiting for them. */
const CLOSE_MS = 10_000

/** A scope for a plugin, which closes with the current one. A finalizer that fails or hangs is only logged. */
export const pluginScope = (
  plugin: string,
  mask: (text: string) => string,
): Effect.Effect<Scope.Scope, never, Scope.Scope> =>
  Effect.acquireRelease(
    Scope.make(),
    Effect.fnUntraced(function* (scope, exit) {
      const options = { startImmediately: true, uninterruptible: true }
      const closing = yield* Effect.forkDetach(Scope.close(scope, exit), options)
      const closed =
        closing.pollUnsafe() ??
        (yield* Effect.timeoutOrElse(Fiber.await(closing), { duration: CLOSE_MS, orElse: () => Effect.succeed(null) }))
      if (closed === null) yield* Effect.logWarning(`plugin ${plugin} was not closed within ${CLOSE_MS} ms`)
      else if (Exit.isFailure(closed))
        yield* Effect.logWarning(`plugin ${plugin} failed to close: ${mask(thrownText(Cause.squash(closed.cause)))}`)
    }),
  )
