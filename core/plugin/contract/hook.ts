/* The types with which authors write hooks. The runtime turns each form into an Effect or a Stream: see guard/. */
import type { Effect, Stream } from "effect"

/**
 * What a hook returns. A promise fails by rejecting with the error. The hooks of plugins may fail with any error, and one
 * that the contract does not name counts as a passing failure.
 */
export type HookResult<A, E = never, R = never> = Effect.Effect<A, E, R> | PromiseLike<A | Effect.Effect<A, E, R>>

/** A hook without arguments. */
export type HookValue<A, E = never, R = never> = Effect.Effect<A, E, R> | (() => HookResult<A, E, R>)

type Elements<A, E, R> = Stream.Stream<A, E, R> | AsyncIterable<A>

export type HookStream<A, E, R = never> = Elements<A, E, R> | PromiseLike<Elements<A, E, R> | ReadonlyArray<A>>

/** An Effect that an `async` hook can also `await`. */
export type Awaitable<A, E = never> = Effect.Effect<A, E> & PromiseLike<A>

type AwaitableMember<M> =
  M extends Effect.Effect<infer A, infer E>
    ? Awaitable<A, E>
    : M extends (...args: infer Args) => Effect.Effect<infer A, infer E>
      ? (...args: Args) => Awaitable<A, E>
      : M

/** `T`, whose Effects can also be awaited. */
export type WithAwaitables<T> = { readonly [K in keyof T]: AwaitableMember<T[K]> }

type WrittenMember<M, More> =
  M extends Effect.Effect<infer A, unknown, infer R>
    ? HookValue<A, unknown, R | More>
    : M extends (...args: infer Args) => Effect.Effect<infer A, unknown, infer R>
      ? (...args: Args) => HookResult<A, unknown, R | More>
      : M extends (...args: infer Args) => Stream.Stream<infer A, unknown>
        ? (...args: Args) => HookStream<A, unknown, More>
        : M

/** `T`, whose hooks may also be `async`, fail with any error, and use the services `R`. */
export type Written<T, R = never> = { readonly [K in keyof T]: WrittenMember<T[K], R> }

/** `T`, or `never` for `any` and `unknown`, so that untyped code requires no service. */
export type Known<T> = unknown extends T ? never : T

/** What a hook gives once it is called and awaited. */
type Returned<Hook> =
  Hook extends Effect.Effect<any, any, any>
    ? Known<Hook>
    : Known<Awaited<Hook extends (...args: never) => infer Result ? Result : Hook>>

type ServicesIn<Result> =
  Result extends Effect.Effect<any, any, infer R>
    ? Known<R>
    : Result extends Stream.Stream<any, any, infer R>
      ? Known<R>
      : never

type ValueIn<Result> = Result extends Effect.Effect<infer A, any, any> ? A : Result

/** The services that a hook uses, in whichever form it is written. */
export type HookServices<Hook> = ServicesIn<Returned<Hook>>

/** What a hook succeeds with. */
export type HookSuccess<Hook> = Known<ValueIn<Returned<Hook>>>
