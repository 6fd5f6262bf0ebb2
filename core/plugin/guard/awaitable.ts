import { type Context, Effect, Effectable } from "effect"
import type { Awaitable } from "../contract/hook.ts"
import { hookSignal, outsideHooks } from "./hook-call.ts"

/**
 * An Effect that `await` runs. Awaiting a plain Effect does nothing, so an `async` hook would skip its work without any
 * error.
 */
class AwaitableEffect<A, E> extends Effectable.Class<A, E> implements PromiseLike<A> {
  readonly #effect: Effect.Effect<A, E>
  readonly #run: () => Promise<A>

  constructor(effect: Effect.Effect<A, E>, run: () => Promise<A>) {
    super()
    this.#effect = effect
    this.#run = run
  }

  asEffect() {
    return this.#effect
  }

  // oxlint-disable-next-line unicorn/no-thenable
  then<B = A, C = never>(
    onValue?: ((value: A) => B | PromiseLike<B>) | null,
    onError?: ((error: unknown) => C | PromiseLike<C>) | null,
  ): Promise<B | C> {
    return this.#run().then(onValue, onError)
  }
}

/** Wraps an effect so that it can also be awaited. `await` then calls `run`. */
export const awaitableBy = <A, E>(effect: Effect.Effect<A, E>, run: () => Promise<A>): Awaitable<A, E> =>
  new AwaitableEffect(effect, run)

/** Wraps an effect so that `await` runs it with these services, until the calling hook is given up. */
export const awaitable = <A, E>(effect: Effect.Effect<A, E>, services: Context.Context<never>): Awaitable<A, E> =>
  awaitableBy(effect, async () => {
    const signal = hookSignal()
    signal.throwIfAborted()
    return outsideHooks(() => Effect.runPromiseWith(services)(effect, { signal }))
  })
